package io.hydrion.module.event.http;

import io.vertx.core.Vertx;
import java.util.LinkedHashSet;
import java.util.SequencedSet;
import java.util.function.LongSupplier;

/**
 * Queues gRPC calls that have compressed messages, and decompresses them in time slices so that
 * other clients are served. One socket read can contain seconds of decompression work. Belongs to
 * an event loop.
 */
final class DecompressionQueue {
  /**
   * The bytes to decompress in one time slice, before the event loop returns to its sockets. A
   * larger message is still decompressed whole.
   */
  private static final int QUANTUM_BYTES = 256 * 1024;

  /**
   * Decompression pauses while more than this many bytes wait to be written, since the event store
   * would soon refuse further appends.
   */
  private static final long BACKLOG_BYTES_MAX = 16 << 20;

  private final Vertx vertx;
  private final LongSupplier backlogBytes;

  /** The calls that are waiting for decompression, each at most once. */
  private final SequencedSet<GrpcCall> calls = new LinkedHashSet<>();

  private long spentBytes;
  private boolean isRunning;

  DecompressionQueue(Vertx vertx, LongSupplier backlogBytes) {
    this.backlogBytes = backlogBytes;
    this.vertx = vertx;
  }

  /**
   * Queues a call to have its next message decompressed. That happens immediately if the current
   * time slice is not used up.
   */
  void add(GrpcCall call) {
    calls.add(call);
    run();
  }

  void remove(GrpcCall call) {
    calls.remove(call);
  }

  private void run() {
    if (isRunning || spentBytes >= QUANTUM_BYTES) {
      return;
    }
    isRunning = true;
    try {
      while (spentBytes < QUANTUM_BYTES && !calls.isEmpty()) {
        boolean isBehind = backlogBytes.getAsLong() > BACKLOG_BYTES_MAX;
        spentBytes += isBehind ? QUANTUM_BYTES : calls.removeFirst().deliverNext();
      }
    } finally {
      isRunning = false;
    }
    if (spentBytes >= QUANTUM_BYTES) {
      vertx.setTimer(
          1,
          timer -> {
            spentBytes = 0;
            run();
          });
    }
  }
}
