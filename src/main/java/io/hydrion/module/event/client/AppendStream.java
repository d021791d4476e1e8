package io.hydrion.module.event.client;

import io.hydrion.module.event.AppendResult;
import io.hydrion.module.event.Event;
import io.hydrion.module.event.NewEvent;
import io.hydrion.module.event.proto.EventMessages;
import io.hydrion.module.event.proto.Proto;
import io.hydrion.util.Bytes;
import io.vertx.core.Future;
import io.vertx.core.Promise;
import io.vertx.core.Vertx;
import io.vertx.core.buffer.Buffer;
import io.vertx.grpc.client.GrpcClientRequest;
import io.vertx.grpc.client.GrpcClientResponse;
import java.io.IOException;
import java.util.ArrayDeque;
import java.util.ArrayList;
import java.util.Deque;
import java.util.List;
import java.util.function.Supplier;
import org.jspecify.annotations.Nullable;

/**
 * Appends events in submission order over one long-lived gRPC call. Events submitted while the
 * event loop is busy share a message, so many cost little more than one. Confined to the client's
 * event loop.
 */
final class AppendStream {
  /**
   * The target size of a gRPC message. A batch is closed by the event that brings it to this size.
   */
  private static final int BATCH_BYTES = 128 * 1024;

  private final Vertx vertx;
  private final Supplier<Future<GrpcClientRequest<Buffer, Buffer>>> opener;

  /** The unsent events and their waiting callers. */
  private List<Proto.AppendRequest> events = new ArrayList<>();

  private List<Promise<AppendResult>> waiting = new ArrayList<>();
  private int bytes;
  private int count;
  private final Deque<Batch> full = new ArrayDeque<>();
  private boolean isSendingSoon;
  private @Nullable Call call;

  private record Batch(List<Proto.AppendRequest> events, List<Promise<AppendResult>> waiting) {
    void complete(List<Proto.AppendResult> results) {
      for (int i = 0; i < results.size(); i++) {
        Promise<AppendResult> promise = waiting.get(i);
        Proto.AppendResult result = results.get(i);
        if (result.getRefusal().isEmpty()) {
          promise.complete(
              new AppendResult(result.getPosition(), result.getVersion(), result.getDuplicate()));
        } else {
          promise.fail(
              AppendErrors.read(
                  result.getRefusal(),
                  Long.toString(result.getCurrentVersion()),
                  result.getMessage()));
        }
      }
    }

    void fail(Throwable failure) {
      waiting.forEach(promise -> promise.fail(failure));
    }
  }

  /**
   * @param opener opens the streaming gRPC call
   */
  AppendStream(Vertx vertx, Supplier<Future<GrpcClientRequest<Buffer, Buffer>>> opener) {
    this.vertx = vertx;
    this.opener = opener;
  }

  Future<AppendResult> append(String stream, List<NewEvent> all, long expectedVersion) {
    for (NewEvent event : all) {
      Bytes.requireUnicode(event.id());
      Bytes.requireUnicode(event.type());
      Bytes.requireUnicode(event.metadata());
    }
    Proto.AppendRequest append = EventMessages.of(stream, all, expectedVersion);
    int size = append.getSerializedSize();
    // Reject an oversized append here, because sending it would fail the gRPC call that other
    // appends share.
    if (size > EventMessages.MESSAGE_MAX - 2 * BATCH_BYTES) {
      throw new IllegalArgumentException("an event of more than " + Event.DATA_MAX + " bytes");
    }
    if (count + all.size() > EventMessages.EVENTS_MAX) {
      endBatch();
    }
    count += all.size();
    Promise<AppendResult> promise = Promise.promise();
    events.add(append);
    waiting.add(promise);
    bytes += size;
    if (bytes >= BATCH_BYTES) {
      endBatch();
    }
    if (!isSendingSoon) {
      isSendingSoon = true;
      // Defer sending, so that appends already queued on the event loop can join the batch.
      vertx.runOnContext(any -> send());
    }
    return promise.future();
  }

  private void endBatch() {
    if (!events.isEmpty()) {
      full.add(new Batch(events, waiting));
      events = new ArrayList<>();
      waiting = new ArrayList<>();
      bytes = 0;
      count = 0;
    }
  }

  private void send() {
    isSendingSoon = false;
    endBatch();
    Call open = call;
    if (open == null) {
      open = new Call();
      call = open;
      open.begin();
    }
    open.send();
  }

  /** One streaming gRPC call, from opening to completion. */
  private final class Call {
    private final Deque<Batch> sent = new ArrayDeque<>();
    private @Nullable GrpcClientRequest<Buffer, Buffer> request;

    /** The number of responses received on this gRPC call. */
    private long responses;

    private boolean isWatched;

    void begin() {
      Future.succeededFuture()
          .compose(none -> opener.get()) // a closed client throws
          .onSuccess(
              opened -> {
                request = opened;
                opened.exceptionHandler(this::end);
                opened.response().onSuccess(this::listen).onFailure(this::end);
                send();
              })
          .onFailure(
              failure -> {
                full.forEach(batch -> batch.fail(failure));
                full.clear();
                end(failure);
              });
    }

    private void listen(GrpcClientResponse<Buffer, Buffer> response) {
      response.handler(this::take);
      response.end().onComplete(ended -> end(reason(response)));
    }

    private static Throwable reason(GrpcClientResponse<?, ?> response) {
      Exception refusal = response.status() == null ? null : GrpcEventClient.refusal(response);
      return refusal == null ? new IOException("the server has ended the connection") : refusal;
    }

    void send() {
      GrpcClientRequest<Buffer, Buffer> to = request;
      while (to != null && !full.isEmpty()) {
        if (to.writeQueueFull()) {
          to.drainHandler(drained -> send());
          return;
        }
        Batch batch = full.remove();
        sent.add(batch);
        to.write(
                Buffer.buffer(
                    Proto.AppendBatch.newBuilder()
                        .addAllEvents(batch.events)
                        .build()
                        .toByteArray()))
            .onFailure(this::end);
        watch();
      }
    }

    private void take(Buffer response) {
      responses++;
      try {
        List<Proto.AppendResult> results =
            Proto.AppendResults.parseFrom(response.getBytes()).getResultsList();
        if (sent.isEmpty() || sent.getFirst().waiting.size() != results.size()) {
          throw new IOException("the server's response does not fit the request");
        }
        sent.remove().complete(results);
      } catch (IOException e) {
        end(e);
      }
    }

    /** Gives up on the server if it owes a response and stays silent. */
    private void watch() {
      if (!isWatched) {
        isWatched = true;
        long before = responses;
        vertx.setTimer(
            EventClient.TIMEOUT_MILLIS,
            any -> {
              isWatched = false;
              if (!sent.isEmpty()) {
                if (responses == before) {
                  end(new IOException("the server does not respond"));
                } else {
                  watch();
                }
              }
            });
      }
    }

    /** Ends the call; the outcome of the events already sent is unknown. */
    private void end(Throwable failure) {
      if (call != this) {
        return;
      }
      call = null;
      if (request != null) {
        request.cancel();
      }
      sent.forEach(batch -> batch.fail(failure));
      sent.clear();
      if (!full.isEmpty()) {
        AppendStream.this.send();
      }
    }
  }
}
