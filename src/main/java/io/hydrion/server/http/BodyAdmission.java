package io.hydrion.server.http;

import io.hydrion.execution.eviction.LargeRequests;
import io.hydrion.server.Backend;
import io.hydrion.session.Session;
import io.vertx.core.http.HttpServerRequest;

/**
 * Pauses a large HTTP/1 body while {@link LargeRequests} has no memory for it, as for RESP. Belongs
 * to the event loop of its connection.
 */
final class BodyAdmission {
  private final Backend backend;
  private final HttpClientConnection connection;
  private final HttpServerRequest request;
  private final Session account;
  private long expectedBytes;
  private boolean isWaiting;
  private boolean isExempt;
  private boolean hasEnded;

  BodyAdmission(Backend backend, HttpClientConnection connection, HttpServerRequest request) {
    this.backend = backend;
    this.connection = connection;
    this.request = request;
    account = connection.memory().account();
  }

  /** Whether the body's buffer may grow. If not, no more of it is delivered until it may. */
  boolean admits(long receivedBytes, long expectedBytes) {
    this.expectedBytes = expectedBytes;
    account.buffers().queryBytes = receivedBytes;
    if (isExempt
        || backend.reclaimer().largeRequests().admits(account, expectedBytes, this::resume)) {
      return true;
    }
    isWaiting = true;
    request.pause();
    connection.setReading(false); // Vert.x would first fill its queues
    connection.memory().countUndelivered(true);
    awaitProgress();
    return false;
  }

  /** Whether keys make room for it, whatever other requests hold. */
  boolean mayEvict() {
    return !isExempt && !isWaiting && expectedBytes < backend.context().budget().allowanceMax();
  }

  /** Gives the client more time, which does not count while it has to wait. */
  void awaitProgress() {
    if (isWaiting) {
      connection.bodyReceived();
    } else {
      connection.awaitBody();
    }
    long now = backend.context().clock().monotonicMillis();
    account.buffers().stallsAtMillis =
        isWaiting ? Long.MAX_VALUE : now + LargeRequests.PATIENCE_MILLIS;
  }

  /** For any thread. */
  private void resume(boolean exempts) {
    connection.executeLater(
        () -> {
          isWaiting = false;
          isExempt = exempts;
          connection.setReading(true);
          if (!hasEnded) {
            awaitProgress();
          }
          request.resume();
        });
  }

  /** Lets other requests have their turn. */
  void end() {
    if (!hasEnded) {
      hasEnded = true;
      account.buffers().queryBytes = 0;
      account.buffers().stallsAtMillis = Long.MAX_VALUE;
      connection.memory().countUndelivered(false);
      boolean unused = backend.reclaimer().largeRequests().leave(account);
    }
  }
}
