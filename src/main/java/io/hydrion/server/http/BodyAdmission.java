package io.hydrion.server.http;

import io.hydrion.memory.MemoryBudget.Part;
import io.hydrion.memory.WorkMemory;
import io.hydrion.memory.WorkMemory.Decision;
import io.vertx.core.http.HttpServerRequest;
import io.vertx.core.http.HttpVersion;

/**
 * Applies backpressure to a large HTTP body or gRPC message while it waits for {@link WorkMemory},
 * as is done for RESP. An HTTP/1 connection stops reading. An HTTP/2 stream gets no more
 * flow-control window, so the connection's other streams continue. Confined to the connection's
 * event loop.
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
   * Returns whether the request body's buffer may grow now. If not, reading pauses, and only data
   * already in flight arrives.
   *
   * @throws HttpException if the memory is refused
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

  /**
   * Reduces the request body's memory reservation by the bytes just allocated for its buffer. The
   * buffer is charged as client memory, and must not be counted twice.
   */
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
    // Waiting for server memory must not count towards the client's timeout.
    connection.bodyReceived();
    connection.memory().setWindow(request, 0);
    if (request.version() != HttpVersion.HTTP_2) {
      // Stop reading the socket directly; with only pause(), Vert.x would first fill its queues.
      connection.setReading(false);
      connection.memory().countUndelivered(true);
      request.pause();
    }
  }

  /**
   * Called when the whole request body has arrived. The request keeps its permit to use {@code
   * work-memory} until {@link #end} is called.
   */
  void arrived() {
    hasArrived = true;
    connection.memory().setArriving(this, false);
  }

  /**
   * Releases the large request's permit to use {@code work-memory}, or cancels its wait for that
   * permit.
   */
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
