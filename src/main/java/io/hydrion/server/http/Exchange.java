package io.hydrion.server.http;

import io.hydrion.audit.LogTags;
import io.hydrion.audit.Actor;
import static io.hydrion.config.Directives.HTTP_MAX_BODY_SIZE;

import com.google.errorprone.annotations.concurrent.GuardedBy;
import io.hydrion.acl.User;
import io.hydrion.server.Backend;
import io.hydrion.server.LocalConnection;
import io.hydrion.session.ClientMemory;
import io.vertx.core.Future;
import io.vertx.core.buffer.Buffer;
import io.vertx.core.http.HttpServerRequest;
import io.vertx.core.http.HttpServerResponse;
import io.vertx.ext.web.RoutingContext;
import io.vertx.ext.web.handler.HttpException;
import java.util.function.Consumer;
import java.util.function.Function;
import org.jspecify.annotations.Nullable;

/**
 * A request whose commands run in a session of their own, and the response to it. Belongs to the
 * event loop of its connection. Failures become error responses.
 */
public final class Exchange {
  /** Up to this size, bodies are not counted as the client's memory. */
  private static final int UNCOUNTED_MAX = 64 * 1024;

  private final RoutingContext context;
  private final HttpClientConnection connection;
  private final ClientMemory clientMemory;
  private final LocalConnection session;
  private final int bodyMax;
  private final Backend backend;
  private final User user;
  private boolean isRunning;
  private boolean hasEnded;

  /** What {@link #hold} has counted. */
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
    session.session().isHttp = true;
    RequestGuard.adopt(context, session.session());
    context.addEndHandler(any -> end());
  }

  /** Starts the exchange of a request. */
  public static Exchange begin(RoutingContext context, HttpGateway gateway) {
    return new Exchange(context, gateway);
  }

  private synchronized void end() {
    hasEnded = true;
    if (isReleased || heldBytes > 0) {
      return;
    }
    isReleased = true;
    connection.release(session, !isRunning); // a client that has gone may leave a blocked command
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
    clientMemory.update(session.session()); // without the lock, as it may close other clients
  }

  /** Stops counting bytes that have been sent or dropped. */
  public void free(long bytes) {
    hold(-bytes);
    if (hasEnded) {
      end();
    }
  }

  /** Whether the server has closed the client. Any thread may call it. */
  public boolean isClosing() {
    return session.session().isClosing();
  }

  /** Runs a step on the client's event loop. Any thread may call it. */
  public void execute(Runnable step) {
    connection.execute(step);
  }

  /** Runs a step when the response has ended, or the client has gone. */
  public void onEnd(Runnable step) {
    context.addEndHandler(any -> step.run());
  }

  public Backend backend() {
    return backend;
  }

  public User user() {
    return user;
  }

  /** The client as logs name it. */
  public Actor actor() {
    return session.session().actor();
  }

  public HttpServerRequest request() {
    return context.request();
  }

  // ---- the request

  /** Reads the body, and passes it on; refuses one that is too large. */
  public void body(Consumer<byte[]> then) {
    borrowBody(body -> then.accept(body.toBytes()));
  }

  /** As {@link #body}, without a copy: the body is valid only during the call. */
  public void borrowBody(Consumer<OutputBuffer> then) {
    HttpServerRequest request = context.request();
    OutputBuffer body = new OutputBuffer(0);
    connection.awaitBody();
    request.handler(
        chunk -> {
          try {
            if ((long) body.length() + chunk.length() > bodyMax) {
              throw new HttpException(413, "ERR the body exceeds http-max-body-size");
            }
            count(body.add(chunk).length(), chunk.length());
          } catch (HttpException refusal) {
            body.release();
            refuseBody(request, refusal);
          }
        });
    request.endHandler(
        end -> {
          connection.bodyReceived();
          guard(() -> then.accept(body));
          body.release();
        });
  }

  /** Reads and discards the rest of the body; otherwise the client might not see the response. */
  private void refuseBody(HttpServerRequest request, HttpException why) {
    request.handler(rest -> {});
    request.endHandler(end -> {});
    context.fail(why.getStatusCode(), why);
  }

  private void count(int length, int more) {
    if (length > UNCOUNTED_MAX) {
      session.session().buffers().queryCapacity = length;
      clientMemory.update(session.session());
      if (length / UNCOUNTED_MAX != (length - more) / UNCOUNTED_MAX) {
        connection.awaitBody(); // progress extends the client's timeout
      }
    }
  }

  // ---- commands

  /** Runs commands, and passes the replies on. */
  public void run(OutputBuffer commands, Consumer<byte[]> then) {
    isRunning = true;
    session
        .call(commands.array(), commands.length())
        .whenComplete(
            (replies, failure) -> connection.execute(() -> finish(replies, failure, then)));
  }

  private void finish(
      byte @Nullable [] replies, @Nullable Throwable failure, Consumer<byte[]> then) {
    isRunning = false;
    if (context.response().closed()) {
      return;
    }
    guard(
        () -> {
          if (replies == null) {
            throw closed(failure);
          }
          then.accept(replies);
        });
  }

  private HttpException closed(@Nullable Throwable failure) {
    return session.session().isCutOff()
        ? new HttpException(400, "ERR the replies exceed http-max-body-size")
        : new HttpException(
            503,
            "ERR the commands were given up: " + (failure == null ? "" : failure.getMessage()));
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
    HttpServerResponse response =
        context.response().setStatusCode(status).putHeader("content-type", contentType);
    send(body, response::end);
  }

  /** Sends bytes; if they are many, they count as the client's memory until they have been sent. */
  public void send(Buffer bytes, Function<Buffer, Future<Void>> sender) {
    int length = bytes.length();
    if (length <= UNCOUNTED_MAX) {
      var unused = sender.apply(bytes);
    } else {
      hold(length);
      sender.apply(bytes).onComplete(sent -> free(length));
    }
  }

  /** Sends an empty success response. */
  public void respondEmpty() {
    context.response().setStatusCode(204).end();
  }

  public void respondJson(int status, OutputBuffer body) {
    respond(status, "application/json", body.toBuffer());
  }
}
