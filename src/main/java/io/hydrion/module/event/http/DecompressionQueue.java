package io.hydrion.module.event.http;

import io.vertx.core.Vertx;
import java.util.LinkedHashSet;
import java.util.SequencedSet;
import java.util.function.LongSupplier;

/**
 * Queues calls with compressed messages, and pauses between them for the other clients: one read
 * from a socket can hold seconds of such work. Belongs to an event loop.
 */
final class DecompressionQueue {
  /** The loop serves its sockets once it has decompressed this much, or one larger message. */
  private static final int QUANTUM_BYTES = 256 * 1024;

  /** Nothing is decompressed while more waits to be written: the store would soon refuse it. */
  private static final long BACKLOG_BYTES_MAX = 16 << 20;

  private final Vertx vertx;
  private final LongSupplier backlogBytes;

  /** At most one entry for each open call. */
  private final SequencedSet<GrpcCall> calls = new LinkedHashSet<>();

  private long spentBytes;
  private boolean isRunning;

  DecompressionQueue(Vertx vertx, LongSupplier backlogBytes) {
    this.backlogBytes = backlogBytes;
    this.vertx = vertx;
  }

  /** Gives a call one turn: now, if the quantum is not used up. */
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
        spentBytes += isBehind ? QUANTUM_BYTES : calls.removeFirst().takeTurn();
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
