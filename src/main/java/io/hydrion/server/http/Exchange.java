package io.hydrion.server.http;

import static io.hydrion.config.Directives.HTTP_MAX_BODY_SIZE;
import static io.netty.handler.codec.http2.Http2CodecUtil.DEFAULT_WINDOW_SIZE;
import static java.util.Objects.requireNonNull;

import com.fasterxml.jackson.databind.JsonNode;
import com.google.errorprone.annotations.concurrent.GuardedBy;
import io.hydrion.execution.session.ClientMemory;
import io.hydrion.memory.BufferPool;
import io.hydrion.memory.MemoryBudget.Part;
import io.hydrion.memory.OwnedBytes;
import io.hydrion.memory.Reservation;
import io.hydrion.memory.WorkMemory;
import io.hydrion.security.acl.User;
import io.hydrion.security.audit.Actor;
import io.hydrion.security.audit.LogTags;
import io.hydrion.server.Backend;
import io.hydrion.server.LocalConnection;
import io.hydrion.server.vertx.VertxInternals;
import io.hydrion.util.ThreadConfinement;
import io.hydrion.util.io.OsErrors;
import io.vertx.core.Future;
import io.vertx.core.Handler;
import io.vertx.core.Promise;
import io.vertx.core.buffer.Buffer;
import io.vertx.core.http.HttpMethod;
import io.vertx.core.http.HttpServerRequest;
import io.vertx.core.http.HttpServerResponse;
import io.vertx.core.http.HttpVersion;
import io.vertx.ext.web.RoutingContext;
import io.vertx.ext.web.handler.HttpException;
import java.util.List;
import java.util.concurrent.atomic.AtomicReference;
import java.util.function.BiConsumer;
import java.util.function.Consumer;
import java.util.function.Function;
import org.jspecify.annotations.Nullable;

/**
 * An HTTP request and its response. The request's commands run in a session of their own, and
 * failures become error responses. Confined to the connection's event loop.
 */
public final class Exchange {

  /** The number of request body bytes that a client must send to restart its read timeout. */
  private static final int PROGRESS_BYTES = 64 * 1024;

  private static final int PIECE_BYTES = 256 * 1024;

  private final RoutingContext context;
  private final ThreadConfinement confinement = new ThreadConfinement();
  private final HttpClientConnection connection;
  private final ClientMemory clientMemory;
  private final LocalConnection session;
  private final int bodyMax;
  private final Backend backend;
  private final User user;
  private boolean isRunning;
  private boolean hasEnded;

  /** The request bytes charged to the client by {@link #holdInput}. */
  private long inputBytes;

  /**
   * The reader of the request body, or null if the body is not read. Its buffer counts as input
   * memory.
   */
  private @Nullable BodyReader reader;

  /** The part of {@link #inputBytes} for replies whose call is waiting. */
  private int waitingBytes;

  private long arrivedBytes;

  /** The admission control state of a large request body, or null if the body is small. */
  private @Nullable BodyAdmission admission;

  /** The bytes charged to the client by {@link #hold}. */
  @GuardedBy("this")
  private long heldBytes;

  @GuardedBy("this")
  private boolean isReleased;

  private Exchange(RoutingContext context, HttpGateway gateway) {
    this.context = context;
    backend = gateway.backend();
    user = HttpAuthenticator.userOf(context);
    clientMemory = backend.context().clientMemory();
    bodyMax = backend.settings().get(HTTP_MAX_BODY_SIZE);
    connection = HttpClientConnection.of(context.request());
    session = connection.acquire();
    RequestGuard.adopt(context, session.session(), gateway.backend().context().telemetry().users());
    context.addEndHandler(
        any -> {
          if (reader != null) {
            reader.close();
          }
          endAdmission();
          holdInput(-inputBytes);
          end();
        });
  }

  /** Creates the exchange that handles an HTTP request. */
  public static Exchange begin(RoutingContext context, HttpGateway gateway) {
    return new Exchange(context, gateway);
  }

  private synchronized void end() {
    hasEnded = true;
    if (isReleased || heldBytes > 0) {
      return;
    }
    isReleased = true;
    // Do not reuse the session if its command is still running, as when a client disconnects during
    // a blocking command.
    connection.release(session, !isRunning);
  }

  /**
   * Counts bytes as the client's memory until {@link #free} is called. If all clients together hold
   * too much, the largest are closed. Any thread may call it.
   */
  public void hold(long bytes) {
    synchronized (this) {
      if (isReleased) {
        return;
      }
      heldBytes += bytes;
      session.setHeldBytes(heldBytes);
    }
    // Update the client memory accounting outside this object's lock, because the update may close
    // other clients.
    clientMemory.update(session.session());
  }

  /** Stops counting bytes that have been sent or dropped. */
  public void free(long bytes) {
    hold(-bytes);
    if (hasEnded) {
      end();
    }
  }

  /**
   * Adjusts the request bytes that are charged to the client until the response ends. The amount
   * may be negative.
   */
  public void holdInput(long bytes) {
    if (!hasEnded) {
      inputBytes += bytes;
      connection.memory().addInput(bytes);
    }
  }

  /**
   * Like {@link #holdInput}, but charges the bytes for as long as Vert.x keeps the request object,
   * which a client can prolong.
   */
  public void holdWithRequest(long bytes) {
    connection.memory().addToRequest(context.request(), bytes);
  }

  /**
   * Reserves work-memory for a task on the event loop. The caller must close the reservation.
   *
   * @throws HttpException if not enough memory is free
   */
  public Reservation reserve(long bytes) {
    Reservation reservation = work().reservation(Part.HTTP);
    if (isClosing() || (bytes >= WorkMemory.LARGE_BYTES && !reservation.tryGrow(bytes))) {
      throw OutputBuffer.outOfMemory();
    }
    return reservation;
  }

  private void withReserved(long bytes, Runnable step) {
    Reservation reservation = reserve(bytes);
    try {
      step.run();
    } finally {
      reservation.close();
    }
  }

  private WorkMemory work() {
    return backend.context().budget().work();
  }

  /** Whether the client has gone or has been closed. Any thread may call it. */
  public boolean isClosing() {
    return session.isClosed() || connection.memory().isCutOff();
  }

  /** Runs a step on the client's event loop. Any thread may call it. */
  public void execute(Runnable step) {
    connection.execute(step);
  }

  /** Runs a step when the response has ended, or the client has gone. */
  public void onEnd(Runnable step) {
    context.addEndHandler(any -> step.run());
  }

  /** See {@link #untilEnd(RoutingContext, BiConsumer)}. */
  public <T> BiConsumer<T, @Nullable Throwable> untilEnd(BiConsumer<T, @Nullable Throwable> step) {
    return untilEnd(context, step);
  }

  /**
   * Returns a callback for the outcome of an operation, which runs a step on the client's event
   * loop. Once the response has ended, the callback does nothing and no longer refers to the
   * request: the operation may wait much longer, while the request's memory is no longer counted.
   */
  public static <T> BiConsumer<T, @Nullable Throwable> untilEnd(
      RoutingContext context, BiConsumer<T, @Nullable Throwable> step) {
    HttpClientConnection connection = HttpClientConnection.of(context.request());
    AtomicReference<BiConsumer<T, @Nullable Throwable>> target =
        new AtomicReference<>(
            (result, failure) -> connection.execute(() -> step.accept(result, failure)));
    context.addEndHandler(any -> target.set((result, failure) -> {}));
    return (result, failure) -> requireNonNull(target.get()).accept(result, failure);
  }

  public Backend backend() {
    return backend;
  }

  /** The number of the database in which the request's next command runs. */
  public int database() {
    return session.session().database();
  }

  public User user() {
    return user;
  }

  /**
   * Returns the client's user and address, which identify it for fair queuing. See {@link
   * io.hydrion.execution.session.AuthState#flow}.
   */
  public List<String> flow() {
    return session.session().auth().flow();
  }

  /** Returns the client's identity for the server log and the audit log. */
  public Actor actor() {
    return session.session().actor();
  }

  public HttpServerRequest request() {
    return context.request();
  }

  // ---- the request

  /**
   * Reads the request body and passes it to the consumer, with memory reserved for one more copy.
   * Rejects a body that is too large.
   */
  public void body(Consumer<byte[]> then) {
    appendBody(
        new OutputBuffer(0),
        body -> {
          byte[] bytes = body.toBytes();
          holdInput(bytes.length - body.array().length);
          body.release();
          withReserved(bytes.length, () -> then.accept(bytes));
        });
  }

  /** As {@link #body}, without a copy: the buffer is valid only until the consumer returns. */
  public void borrowBody(Consumer<OutputBuffer> then) {
    appendBody(
        new OutputBuffer(0),
        body -> {
          then.accept(body);
          body.release();
        });
  }

  /** Like {@link #borrowBody}, but parses the request body as a JSON object. */
  public void json(JsonBody kind, Consumer<JsonNode> then) {
    borrowBody(
        body -> withReserved(kind.memory(body.length()), () -> then.accept(kind.object(body))));
  }

  /**
   * Like {@link #body}, but avoids a copy by appending the request body to a buffer that already
   * holds the start of a command.
   */
  public void appendBody(OutputBuffer buffer, Consumer<OutputBuffer> then) {
    BodyReader body = new BodyReader(this, context, connection.memory(), buffer, bodyMax);
    reader = body;
    holdInput(buffer.array().length);
    awaitProgress();
    body.read(
        () -> {
          connection.bodyReceived();
          arrived();
          guard(() -> then.accept(buffer));
        });
  }

  /**
   * Offers the chunks of the request body to a sink, and closes the sink when the response ends.
   */
  public void divertBody(BodySink sink) {
    connection.memory().addReader(request(), sink);
    onEnd(
        () -> {
          connection.memory().removeReader(request(), sink);
          sink.close();
        });
  }

  private boolean isReceivingBody() {
    return reader != null && reader.isOpen();
  }

  /**
   * Whether there is memory for a request body or message of this length, in bytes. If not, applies
   * backpressure until there is, so that only data already in flight arrives.
   */
  public boolean isAdmitted(long expectedBytes) {
    if (hasEnded || expectedBytes < WorkMemory.LARGE_BYTES) {
      return true;
    } else if (!connection.memory().hasLoggedIn()) {
      // Refuse a large request from an unauthenticated client, so that it cannot make authenticated
      // clients wait for memory.
      throw OutputBuffer.outOfMemory();
    } else if (admission == null) {
      admission = new BodyAdmission(work(), connection, request(), this::awaitProgress);
    }
    return admission.admits(expectedBytes);
  }

  /** Records that more of the request has arrived. */
  public void progress(int chunkBytes) {
    arrivedBytes += chunkBytes;
    connection.memory().received(chunkBytes);
    if (arrivedBytes / PROGRESS_BYTES != (arrivedBytes - chunkBytes) / PROGRESS_BYTES) {
      awaitProgress();
    }
  }

  private void awaitProgress() {
    if (admission != null && admission.isWaiting()) {
      return;
    }
    connection.memory().setWindow(request(), window());
    if (isReceivingBody() && !hasEnded) {
      connection.awaitBody();
    }
  }

  /**
   * Computes the HTTP/2 flow-control window. It grows as in TCP slow start, so that a request that
   * must wait for memory has little data in flight.
   */
  private int window() {
    if (admission != null && !isReceivingBody() && work().waiting() > 0) {
      // Other requests are waiting for memory. Shrink the flow-control window, so that the client
      // cannot send much of its next gRPC message before memory is granted for it.
      return admission.hasArrived() ? 0 : DEFAULT_WINDOW_SIZE;
    }
    return Math.clamp(
        Long.highestOneBit(arrivedBytes), DEFAULT_WINDOW_SIZE, EventLoopServer.WINDOW);
  }

  /** Records that the body, or the last message so far, is complete. */
  public void arrived() {
    if (admission != null) {
      admission.arrived();
    }
  }

  /**
   * Releases the request's admission permit, or stops waiting for it, once the body or message has
   * been stored or abandoned.
   */
  public void endAdmission() {
    if (admission != null) {
      admission.end();
      admission = null;
      connection
          .memory()
          .setWindow(request(), work().waiting() > 0 ? DEFAULT_WINDOW_SIZE : window());
    }
  }

  /** Records that the buffer of the admitted body or message has grown by this many bytes. */
  public void allocated(long bytes) {
    if (admission != null) {
      admission.allocated(bytes);
    }
  }

  // ---- commands

  /**
   * Runs commands, taking ownership of their buffer. The replies are valid until the consumer
   * returns.
   */
  public void run(OutputBuffer commands, Consumer<OutputBuffer> then) {
    run(commands, true, then);
  }

  /**
   * Runs commands, taking ownership of their buffer. The replies are valid until the consumer
   * returns.
   *
   * @param isConverted whether to reserve memory for a converted copy of the replies
   */
  public void run(OutputBuffer commands, boolean isConverted, Consumer<OutputBuffer> then) {
    holdInput(reader != null && reader.fills(commands) ? 0 : commands.array().length);
    isRunning = true;
    session
        .call(commands.array(), commands.length(), this::holdWaitingReplies)
        .whenComplete(
            (replies, failure) ->
                connection.execute(() -> finish(commands, replies, failure, isConverted, then)));
  }

  private void holdWaitingReplies(int bytes) {
    if (bytes != waitingBytes) {
      holdInput(Math.max(bytes - waitingBytes, -inputBytes));
      waitingBytes = bytes;
    }
  }

  private void finish(
      OutputBuffer commands,
      @Nullable OwnedBytes result,
      @Nullable Throwable failure,
      boolean isConverted,
      Consumer<OutputBuffer> then) {
    assert confinement.holds();
    isRunning = false;
    holdWaitingReplies(0);
    if (context.response().closed()) {
      return;
    }
    if (result == null && session.session().isClosing()) {
      connection.closed(); // an error would suggest that the commands have not run
      return;
    }
    guard(
        () -> {
          if (result == null) {
            String cause = failure == null ? "" : OsErrors.withoutClasses(failure);
            throw new HttpException(503, "ERR the commands were aborted: " + cause);
          }
          commands.release();
          OutputBuffer replies = new OutputBuffer(result.array(), result.length());
          // Count large RESP replies as the client's memory while they are converted to an HTTP
          // response. The charge ends when the response is sent or the conversion returns,
          // whichever comes first.
          int counted = replies.length() > PROGRESS_BYTES ? replies.length() : 0;
          holdInput(counted);
          try (Reservation converted = work().reservation(Part.HTTP)) {
            // Reserve memory for the converted copy of the replies even if that exceeds the limit.
            // The commands have already run, so failing now could lose popped elements.
            converted.add(isConverted ? counted : 0);
            then.accept(replies);
          } catch (HttpException e) {
            if (e != OutputBuffer.outOfMemory()) {
              throw e;
            }
            clientMemory.evict(session.session(), "there is no memory for its response");
          } finally {
            replies.release();
            holdInput(-Math.min(counted, inputBytes));
          }
        });
  }

  private void guard(Runnable step) {
    try {
      LogTags.run(session.session(), step);
    } catch (RuntimeException | AssertionError e) {
      context.fail(e);
    }
  }

  // ---- the response

  public void respond(int status, String contentType, Buffer body) {
    head(status, contentType);
    send(body, all -> Responses.end(request(), all));
  }

  /** Responds with a range of a buffer, taking ownership of the buffer. */
  public void respond(int status, String contentType, OutputBuffer body, int offset, int length) {
    byte[] array = body.detach();
    Buffer bytes = VertxInternals.wrap(array, offset, length);
    if (array.length < BufferPool.POOLED_MIN) {
      respond(status, contentType, bytes);
      return;
    }
    HttpServerResponse response = head(status, contentType);
    boolean isKept = request().version() == HttpVersion.HTTP_2;
    if (!isKept && length > 4 * PIECE_BYTES && request().method() != HttpMethod.HEAD) {
      response.putHeader("content-length", Integer.toString(length));
      Promise<Void> sent = Promise.promise();
      sent.future().onSuccess(any -> BufferPool.release(array));
      send(bytes, array.length, all -> sendFrom(0, all, sent));
      return;
    }
    Handler<Void> recycle = OutputBuffer.recycler(array);
    send(
        bytes,
        isKept ? array.length : length,
        all -> Responses.end(request(), all).onSuccess(recycle));
  }

  /**
   * Sends a response body in chunks, so that Netty never holds an off-heap copy of the whole body.
   */
  private Future<Void> sendFrom(int from, Buffer body, Promise<Void> sent) {
    HttpServerResponse response = context.response();
    int to = from + PIECE_BYTES;
    if (to >= body.length()) {
      response.end(body.slice(from, body.length())).onComplete(sent);
    } else {
      response
          .write(body.slice(from, to))
          .onSuccess(any -> connection.executeLater(() -> sendFrom(to, body, sent)))
          .onFailure(sent::fail);
    }
    return sent.future();
  }

  private HttpServerResponse head(int status, String contentType) {
    return context.response().setStatusCode(status).putHeader("content-type", contentType);
  }

  /** Sends bytes, which count as the client's memory until they have been sent. */
  public void send(Buffer bytes, Function<Buffer, Future<Void>> sender) {
    assert confinement.holds();
    send(bytes, bytes.length(), sender);
  }

  /**
   * Sends a buffer and takes ownership of it. It counts as the client's memory until it has been
   * sent.
   */
  public void send(OutputBuffer bytes, Function<Buffer, Future<Void>> sender) {
    assert confinement.holds();
    send(bytes.toBuffer(), bytesWhileUnsent(bytes), all -> bytes.sendWith(sender));
  }

  /**
   * Returns the memory that a buffer occupies until it is sent. HTTP/2 retains the whole backing
   * array, which may be longer than the content. Thread-safe.
   */
  public int bytesWhileUnsent(OutputBuffer bytes) {
    return request().version() == HttpVersion.HTTP_2 ? bytes.array().length : bytes.length();
  }

  private void send(Buffer bytes, int length, Function<Buffer, Future<Void>> sender) {
    assert confinement.holds();
    ConnectionMemory memory = connection.memory();
    endAdmission();
    holdInput(-inputBytes);
    if (length > PROGRESS_BYTES) {
      // Charge a large response to the client before sending it, so that a client over the memory
      // limit is closed before Netty copies the bytes.
      memory.addOutput(length);
      if (!memory.isCutOff()) {
        sender.apply(bytes).onComplete(any -> memory.addOutput(-length));
      }
      return;
    }
    Future<Void> sent = sender.apply(bytes);
    if (!sent.isComplete()) {
      memory.addOutput(length);
      sent.onComplete(any -> memory.addOutput(-length));
    }
  }

  /** Sends an empty success response. */
  public void respondEmpty() {
    context.response().setStatusCode(204).end();
  }

  public void respondJson(int status, OutputBuffer body) {
    respond(status, "application/json", body, 0, body.length());
  }
}
