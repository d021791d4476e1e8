package io.hydrion.server.http;

import io.hydrion.memory.MemoryBudget.Part;
import io.hydrion.memory.WorkMemory;
import io.hydrion.memory.WorkMemory.Decision;
import io.vertx.core.http.HttpServerRequest;
import io.vertx.core.http.HttpVersion;

/**
 * Holds a large body or gRPC message back while it waits for {@link WorkMemory}, as for RESP.
 * HTTP/1 is not read from then. An HTTP/2 stream gets no more flow-control window, so the other
 * streams of its connection go on. Belongs to the event loop of its connection.
 */
final class BodyAdmission {
  private final WorkMemory.Admission admission;
  private final HttpClientConnection connection;
  private final HttpServerRequest request;
  private final Runnable onResume;
  private long admittedBytes;
  private Decision decision = Decision.ADMITTED;
  private boolean hasArrived;
  private boolean hasEnded;

  /**
   * @param onResume runs when the client may send again
   */
  BodyAdmission(
      WorkMemory work,
      HttpClientConnection connection,
      HttpServerRequest request,
      Runnable onResume) {
    this.connection = connection;
    this.request = request;
    this.onResume = onResume;
    admission = work.admission(Part.HTTP, late -> connection.executeLater(() -> resume(late)));
  }

  /**
   * Whether its buffer may grow. If not, only what is under way arrives until it may.
   *
   * @throws HttpException when it never will
   */
  boolean admits(long expectedBytes) {
    if (decision == Decision.ADMITTED && expectedBytes > admittedBytes) {
      decision = admission.request(expectedBytes - admittedBytes, 0);
      admittedBytes = expectedBytes;
      setWaiting(isWaiting());
    }
    if (decision == Decision.REFUSED) {
      throw OutputBuffer.outOfMemory();
    }
    return !isWaiting();
  }

  /** So much more of what has been admitted is in use now, and counts as the client's memory. */
  void allocated(long bytes) {
    admission.granted().add(-Math.clamp(bytes, 0, admission.granted().bytes()));
  }

  boolean isWaiting() {
    return decision == Decision.WAITING;
  }

  boolean hasArrived() {
    return hasArrived;
  }

  private void resume(Decision late) {
    if (isWaiting()) {
      decision = late;
      setWaiting(false);
      if (!hasEnded) {
        onResume.run();
      }
      if (request.version() != HttpVersion.HTTP_2) {
        connection.setReading(true);
        request.resume();
      }
    }
  }

  private void setWaiting(boolean value) {
    connection.memory().setArriving(this, !value && !hasArrived);
    if (!value) {
      return;
    }
    connection.bodyReceived(); // the wait is not the client's fault
    connection.memory().setWindow(request, 0);
    if (request.version() != HttpVersion.HTTP_2) {
      connection.setReading(false); // Vert.x would first fill its queues
      connection.memory().countUndelivered(true);
      request.pause();
    }
  }

  /** All of it has arrived. It keeps its place until it has been stored. */
  void arrived() {
    hasArrived = true;
    connection.memory().setArriving(this, false);
  }

  /** Gives up its place, or its wait. */
  void end() {
    hasEnded = true;
    arrived();
    connection.memory().countUndelivered(false);
    admission.end();
    if (isWaiting()) {
      connection.executeLater(() -> resume(Decision.ADMITTED));
    }
  }
}
