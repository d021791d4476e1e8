package io.hydrion.module.event.http;

import io.hydrion.module.event.AppendException;
import io.hydrion.module.event.AppendResult;
import io.hydrion.module.event.client.AppendErrors;
import io.hydrion.module.event.proto.EventMessages;
import io.hydrion.module.event.proto.EventMessages.Append;
import io.hydrion.module.event.proto.Proto;
import io.hydrion.module.event.service.EventService;
import io.hydrion.module.event.store.EventStore;
import io.hydrion.security.audit.Actor;
import io.hydrion.security.limits.RateLimiter;
import io.hydrion.util.ThreadConfinement;
import io.vertx.ext.web.handler.HttpException;
import io.vertx.grpc.common.GrpcStatus;
import java.util.ArrayDeque;
import java.util.Arrays;
import java.util.Deque;
import java.util.List;
import java.util.concurrent.CompletableFuture;
import java.util.concurrent.atomic.AtomicInteger;
import java.util.function.BiConsumer;
import org.jspecify.annotations.Nullable;

/**
 * The gRPC call {@code AppendMany}: batches of events, each of which gets a response, in order. The
 * next ones are read while the store is busy with the last. Belongs to an event loop.
 */
final class AppendCall {
  /** How many batches may wait for the store, or for the client to read their responses. */
  private static final int PENDING_MAX = 16;

  /** About how much memory the result of an event takes. */
  private static final int RESULT_BYTES = 128;

  /** The results of a batch of appends, and how many are still outstanding. */
  private record Batch(
      List<Proto.AppendResult> results,
      AtomicInteger missing,
      BiConsumer<Batch, @Nullable Throwable> whenDone) {
    /** Records that one more result has arrived, or that all events are submitted. */
    void arrived() {
      if (missing.decrementAndGet() == 0) {
        whenDone.accept(this, null);
      }
    }
  }

  private final GrpcCall call;
  private final ThreadConfinement confinement = new ThreadConfinement();
  private final EventService events;
  private final Deque<Batch> pending = new ArrayDeque<>();
  private final BiConsumer<Batch, @Nullable Throwable> whenDone;

  /** Completes when the latest batch has been submitted; keeps the order while the store opens. */
  private CompletableFuture<?> submitted = CompletableFuture.completedFuture(null);

  private boolean hasEnded;

  AppendCall(GrpcCall call, EventService events) {
    this.call = call;
    this.events = events;
    whenDone = call.exchange.untilEnd((batch, none) -> respond());
    call.exchange.onEnd(this::dropPending);
  }

  void begin() {
    call.request.pause();
    call.receiveEach(
        message -> take(EventMessages.batch(message), message.size()),
        () -> {
          hasEnded = true;
          respond();
        });
    call.request.fetch(PENDING_MAX);
  }

  private void take(List<Append> appends, int messageBytes) {
    assert confinement.holds();
    int count = appends.size();
    Batch batch =
        new Batch(
            Arrays.asList(new Proto.AppendResult[count]), new AtomicInteger(count + 1), whenDone);
    pending.add(batch);
    call.exchange.hold((long) RESULT_BYTES * count);
    CompletableFuture<EventStore> opened = submitted.thenCompose(any -> events.whenOpen());
    submitted =
        opened.whenCompleteAsync(
            (store, failure) -> {
              // Stop counting the message as client memory, since the event store accounts for
              // submitted events itself.
              call.exchange.holdInput(-messageBytes);
              if (failure == null) {
                submit(store, appends, batch);
              } else {
                call.fail(failure);
                batch.missing.set(0);
                respond();
              }
            },
            call.exchange::execute);
  }

  private void submit(EventStore store, List<Append> appends, Batch batch) {
    assert confinement.holds();
    HttpException refusal =
        charge(appends.stream().mapToInt(append -> Math.max(1, append.events().size())).sum());
    for (int i = 0; i < appends.size(); i++) {
      int index = i;
      (refusal == null
              ? append(store, appends.get(i))
              : CompletableFuture.<AppendResult>failedFuture(refusal))
          .whenComplete(
              (where, failure) -> {
                batch.results.set(index, failure == null ? accepted(where) : refused(failure));
                batch.arrived();
              });
    }
    batch.arrived();
  }

  /** Charges a batch to the rate limits as a whole; returns why it is refused, or null. */
  private @Nullable HttpException charge(int events) {
    RateLimiter limiter = call.exchange.backend().controls().rateLimiter();
    if (!limiter.isOn()) {
      return null;
    }
    Actor client = call.exchange.actor();
    RateLimiter.Refusal refusal = limiter.tryAcquire(client.ip(), call.exchange.user(), events);
    if (refusal == null) {
      return null;
    }
    limiter.report(client, "event.append");
    return new HttpException(429, refusal.error());
  }

  private CompletableFuture<AppendResult> append(EventStore store, Append append) {
    try {
      EventPermission.APPEND.check(call.exchange, append.stream());
      return append.submitTo(store);
    } catch (IllegalArgumentException | HttpException e) {
      return CompletableFuture.failedFuture(e);
    }
  }

  /** Stops counting the batches whose responses can no longer be sent. */
  private void dropPending() {
    while (!pending.isEmpty()) {
      call.exchange.free((long) RESULT_BYTES * pending.remove().results.size());
    }
  }

  /** Sends the responses that are ready. Another batch is read for each one that has been sent. */
  private void respond() {
    assert confinement.holds();
    while (!pending.isEmpty() && pending.getFirst().missing.get() == 0) {
      List<Proto.AppendResult> results = pending.remove().results;
      long held = (long) RESULT_BYTES * results.size();
      if (call.isOver()) {
        sent(held);
      } else {
        call.write(Proto.AppendResults.newBuilder().addAllResults(results).build().toByteArray())
            .onComplete(any -> sent(held));
      }
      call.exchange.endAdmission();
    }
    if (hasEnded && pending.isEmpty()) {
      call.end();
    }
  }

  private void sent(long heldBytes) {
    call.exchange.free(heldBytes);
    call.request.fetch(1);
  }

  private static Proto.AppendResult accepted(AppendResult where) {
    return Proto.AppendResult.newBuilder()
        .setPosition(where.position())
        .setVersion(where.version())
        .setDuplicate(where.isDuplicate())
        .build();
  }

  private static Proto.AppendResult refused(String reason, String message, long currentVersion) {
    return Proto.AppendResult.newBuilder()
        .setRefusal(reason)
        .setMessage(message)
        .setCurrentVersion(currentVersion)
        .build();
  }

  private static Proto.AppendResult refused(Throwable thrown) {
    EventFailure failure = EventFailure.of(thrown);
    AppendException refusal = failure.refusal();
    if (refusal != null) {
      return refused(refusal.reason().name(), failure.text(), refusal.currentVersion());
    }
    GrpcStatus status = failure.grpcStatus();
    String reason = status == GrpcStatus.INVALID_ARGUMENT ? AppendErrors.INVALID : status.name();
    return refused(reason, failure.text(), -1);
  }
}
