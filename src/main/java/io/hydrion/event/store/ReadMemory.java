package io.hydrion.event.store;

import io.hydrion.event.AppendException;
import io.hydrion.event.AppendException.Reason;
import io.hydrion.event.segment.ReadLimitException;
import java.io.IOException;
import java.util.concurrent.Semaphore;
import java.util.concurrent.atomic.AtomicLong;
import java.util.function.BooleanSupplier;
import java.util.function.LongPredicate;

/**
 * Bounds the memory of events between the disk and a client's output: a read reserves its memory
 * first, and waits while other reads have it. Thread-safe.
 */
public final class ReadMemory {
  /*
   * The size of a read is not known in advance. It begins with a small limit; if that is too low,
   * it gives its memory back and begins again with more. So nobody waits for memory while holding
   * some. Small and large reads wait in different queues. So do those that ask another node, whose
   * answer may need memory here in turn.
   */

  /** For callers that answer for their own memory. */
  static final ReadMemory UNLIMITED = new ReadMemory(0, bytes -> true);

  /** The first limit of a read, in bytes of records. */
  static final int SMALL_BYTES = 128 * 1024;

  /** An event is in memory as it was read, as it is encoded, and as it is sent. */
  private static final int COPIES = 3;

  /** Each queue admits this fraction (one nth) of the heap, or one read that is larger. */
  private static final int SHARE = 32;

  /** The result of a read, whose memory is reserved until it is closed. */
  public record Held<T>(T value, Runnable release) implements AutoCloseable {
    @Override
    public void close() {
      release.run();
    }
  }

  /** Reads, or throws a {@link ReadLimitException}. */
  @FunctionalInterface
  interface Read<T> {
    T run(long bytesMax) throws IOException;
  }

  private record Queues(Semaphore small, Semaphore large) {
    Queues(int bytes) {
      this(new Semaphore(bytes, true), new Semaphore(bytes, true));
    }
  }

  private final int queueBytes;
  private final Queues local;
  private final Queues forwarded;
  private final LongPredicate makeRoom;

  /** What large reads have reserved. */
  private final AtomicLong large = new AtomicLong();

  /**
   * @param makeRoom makes room for so many bytes on the heap; false when there is none
   */
  public ReadMemory(long heapBytes, LongPredicate makeRoom) {
    queueBytes = Math.clamp(heapBytes / SHARE, 0, Integer.MAX_VALUE);
    local = new Queues(queueBytes);
    forwarded = new Queues(queueBytes);
    this.makeRoom = makeRoom;
  }

  /**
   * Runs a read as soon as there is memory for it.
   *
   * @param isWanted whether the reader is still there when its turn has come
   * @throws AppendException when it is not, or the heap has no room
   */
  <T> Held<T> read(boolean isForwarded, BooleanSupplier isWanted, Read<T> read) throws IOException {
    if (queueBytes == 0) {
      return new Held<>(read.run(Long.MAX_VALUE), () -> {});
    }
    for (long limit = SMALL_BYTES; ; ) {
      try {
        return attempt(isForwarded ? forwarded : local, limit, isWanted, read);
      } catch (ReadLimitException e) {
        limit = Math.max(e.bytes(), limit + limit / 8);
      }
    }
  }

  private <T> Held<T> attempt(Queues queues, long limit, BooleanSupplier isWanted, Read<T> read)
      throws IOException {
    boolean isLarge = limit > SMALL_BYTES;
    Semaphore queue = isLarge ? queues.large : queues.small;
    int permits = (int) Math.min(COPIES * limit, queueBytes);
    long largeBytes = isLarge ? COPIES * limit : 0;
    queue.acquireUninterruptibly(permits);
    long reserved = large.addAndGet(largeBytes);
    Runnable release =
        () -> {
          large.addAndGet(-largeBytes);
          queue.release(permits);
        };
    try {
      if (!isWanted.getAsBoolean()) {
        throw new AppendException(Reason.CLOSED, "the client has gone", -1);
      }
      if (isLarge && !makeRoom.test(reserved)) {
        throw new AppendException(Reason.BUSY, "no memory for events of this size", -1);
      }
      return new Held<>(read.run(limit), release);
    } catch (IOException | RuntimeException | Error e) {
      release.run();
      throw e;
    }
  }
}
