package io.hydrion.server.http;

import io.hydrion.execution.eviction.LargeRequests;
import io.hydrion.server.Backend;
import io.hydrion.session.Session;
import io.vertx.core.http.HttpServerRequest;
import io.vertx.core.http.HttpVersion;
import java.util.List;
import java.util.stream.Stream;

/**
 * Holds a large body or gRPC message back while {@link LargeRequests} has no memory for it, as for
 * RESP. HTTP/1 is not read from then. An HTTP/2 stream gets no more flow-control window, so the
 * other streams of its connection go on. Belongs to the event loop of its connection.
 */
final class BodyAdmission implements LargeRequests.Sender {
  private final Backend backend;
  private final HttpClientConnection connection;
  private final HttpServerRequest request;
  private final List<String> flow;
  private final Runnable onResume;
  private volatile long heldBytes;
  private long expectedBytes;
  private long stallsAtMillis;
  private boolean isWaiting;
  private boolean isExempt;
  private boolean hasArrived;
  private boolean hasEnded;

  /**
   * @param onResume runs when the client may send again
   */
  BodyAdmission(
      Backend backend,
      HttpClientConnection connection,
      HttpServerRequest request,
      List<String> flow,
      Runnable onResume) {
    this.backend = backend;
    this.connection = connection;
    this.request = request;
    this.flow = flow;
    this.onResume = onResume;
    awaitProgressUntil(session().buffers().stallsAtMillis); // a new stream is no progress
  }

  @Override
  public Session session() {
    return connection.memory().account();
  }

  @Override
  public List<?> flow() {
    return Stream.concat(flow.stream(), Stream.of(connection)).toList(); // its streams share turns
  }

  @Override
  public long heldBytes() {
    return heldBytes;
  }

  /** Whether its buffer may grow. If not, only what is under way arrives until it may. */
  boolean admits(long bufferBytes, long expectedBytes) {
    heldBytes = bufferBytes;
    isExempt &= expectedBytes <= this.expectedBytes;
    this.expectedBytes = expectedBytes;
    if (!isWaiting
        && !isExempt
        && !backend.reclaimer().largeRequests().admits(this, expectedBytes)) {
      setWaiting(true);
    }
    return !isWaiting;
  }

  /** Whether it will exceed the clients' allowance, so that evictions for it would be in vain. */
  boolean isTooLarge() {
    return expectedBytes >= backend.context().budget().allowanceMax();
  }

  boolean isWaiting() {
    return isWaiting;
  }

  boolean hasArrived() {
    return hasArrived;
  }

  boolean holdsUpOthers() {
    return backend.reclaimer().largeRequests().waiting() > 0;
  }

  private void setWaiting(boolean value) {
    isWaiting = value;
    awaitProgress();
    if (value) {
      connection.bodyReceived(); // the wait is not the client's fault
      connection.memory().setWindow(request, 0);
    } else if (!hasEnded) {
      onResume.run();
    }
    if (request.version() == HttpVersion.HTTP_2) {
      return;
    }
    connection.setReading(!value); // Vert.x would first fill its queues
    if (value) {
      connection.memory().countUndelivered(true);
      request.pause();
    } else {
      request.resume();
    }
  }

  /** Gives the client more time, which does not count while it has to wait. */
  void awaitProgress() {
    awaitProgressUntil(Long.MAX_VALUE);
  }

  private void awaitProgressUntil(long latestMillis) {
    long now = backend.context().clock().monotonicMillis();
    stallsAtMillis = Math.min(latestMillis, now + LargeRequests.PATIENCE_MILLIS);
    connection.memory().setArriving(this, !isWaiting && !hasArrived);
  }

  void extendDeadline(long millis) {
    stallsAtMillis += millis;
  }

  long stallsAtMillis() {
    return stallsAtMillis;
  }

  /** All of it has arrived. It keeps its turn until it has been stored. */
  void arrived() {
    hasArrived = true;
    connection.memory().setArriving(this, false);
  }

  @Override
  public void resume(boolean exempts) {
    connection.executeLater(
        () -> {
          isExempt = exempts;
          setWaiting(false);
        });
  }

  /** Lets other requests have their turn; returns whether any has it now. */
  boolean end() {
    hasEnded = true;
    arrived();
    connection.memory().countUndelivered(false);
    return backend.reclaimer().largeRequests().leave(this);
  }
}
