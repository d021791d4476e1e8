package io.hydrion.module.event.store;

import com.google.errorprone.annotations.concurrent.GuardedBy;
import io.hydrion.memory.MemoryBudget;
import io.hydrion.memory.Reservation;
import io.hydrion.memory.WorkMemory;
import io.hydrion.module.event.AppendException;
import io.hydrion.module.event.AppendException.Reason;
import io.hydrion.module.event.segment.EventCopies;
import io.hydrion.module.event.segment.ReadLimitException;
import io.hydrion.util.FairQueue;
import java.io.IOException;
import java.util.ArrayList;
import java.util.List;
import java.util.concurrent.CountDownLatch;
import java.util.concurrent.TimeUnit;
import java.util.function.BooleanSupplier;
import org.jspecify.annotations.Nullable;

/**
 * Bounds the memory of events between the disk and a client's output: a read reserves its memory
 * first, and waits while other reads have it. Thread-safe.
 */
public final class ReadMemory {
  /*
   * The size of a read is not known in advance. It starts with a small limit; if that is too low,
   * it releases its memory and restarts with a higher one. So no read waits for memory while
   * holding some. Small and large reads wait in different queues. Reads forwarded to another node
   * have their own queues too, since that node's answer may itself need memory here. Each queue is
   * round-robin by user, then by client address, then by read size in powers of two.
   */

  /** An instance without a limit, for callers that manage their own memory. */
  static final ReadMemory UNLIMITED = new ReadMemory(0, null);

  /** The initial memory limit of a read, in bytes of records. */
  static final int SMALL_BYTES = 128 * 1024;

  /** How often a waiting read checks whether its client is still connected. */
  private static final long POLL_MILLIS = 250;

  /**
   * The client on whose behalf a read runs.
   *
   * @param flow its key in the {@link FairQueue}
   * @param isWanted whether the client is still waiting for the result
   */
  public record Reader(List<String> flow, BooleanSupplier isWanted) {
    /** The reader used for an embedding application or another cluster node. */
    static final Reader INTERNAL = new Reader(List.of(), () -> true);
  }

  /** The result of a read, whose memory is reserved until it is closed. */
  public record Held<T>(T value, Runnable release) implements AutoCloseable {
    @Override
    public void close() {
      release.run();
    }
  }

  /** A read that throws {@link ReadLimitException} if it needs more than {@code bytesMax}. */
  @FunctionalInterface
  interface Read<T> {
    T run(long bytesMax) throws IOException;
  }

  private record Queues(Permits small, Permits large) {
    Queues(int bytes) {
      this(new Permits(bytes), new Permits(bytes));
    }
  }

  /**
   * A semaphore that queues waiters fairly by client, and stops waiting when the client
   * disconnects.
   */
  private static final class Permits {
    private record Waiter(int permits, CountDownLatch granted) {}

    @GuardedBy("this")
    private final FairQueue<Waiter> waiters = new FairQueue<>();

    @GuardedBy("this")
    private int available;

    Permits(int permits) {
      available = permits;
    }

    /** Waits for permits; false, without any, when the reader has gone or is interrupted. */
    boolean acquire(Reader reader, long size, int permits) {
      List<Object> flow = new ArrayList<>(reader.flow);
      flow.add(Long.highestOneBit(size));
      Waiter waiter = new Waiter(permits, new CountDownLatch(1));
      synchronized (this) {
        waiters.add(flow, waiter);
        release(0);
      }
      try {
        while (reader.isWanted.getAsBoolean()) {
          if (waiter.granted.getCount() == 0) {
            return true;
          }
          waiter.granted.await(POLL_MILLIS, TimeUnit.MILLISECONDS);
        }
      } catch (InterruptedException e) {
        Thread.currentThread().interrupt();
      }
      synchronized (this) {
        waiters.remove(flow, waiter);
        release(waiter.granted.getCount() == 0 ? permits : 0);
      }
      return false;
    }

    synchronized void release(int permits) {
      available += permits;
      for (Waiter next; (next = waiters.peek()) != null && next.permits <= available; ) {
        waiters.poll();
        available -= next.permits;
        next.granted.countDown();
      }
    }
  }

  private final int queueBytes;
  private final Queues local;
  private final Queues forwarded;

  /** The work-memory reservation for large reads. */
  private final @Nullable Reservation large;

  /**
   * Creates a memory limiter for event reads. Each of its queues admits reads totalling an eighth
   * of work-memory, or a single larger read.
   */
  public ReadMemory(WorkMemory work) {
    this(work.limit() / 8, work.reservation(MemoryBudget.Part.WAITING));
  }

  ReadMemory(long bytesPerQueue, @Nullable Reservation large) {
    queueBytes = Math.clamp(bytesPerQueue, 0, Integer.MAX_VALUE);
    local = new Queues(queueBytes);
    forwarded = new Queues(queueBytes);
    this.large = large;
  }

  /**
   * Runs a read as soon as there is memory for it.
   *
   * @throws AppendException when the reader has gone, or the heap is full
   */
  <T> Held<T> read(boolean isForwarded, Reader reader, Read<T> read) throws IOException {
    if (queueBytes == 0) {
      return new Held<>(read.run(Long.MAX_VALUE), () -> {});
    }
    for (long limit = SMALL_BYTES; ; ) {
      try {
        return attempt(isForwarded ? forwarded : local, limit, reader, read);
      } catch (ReadLimitException e) {
        limit = Math.max(e.bytes(), limit + limit / 8);
      }
    }
  }

  private <T> Held<T> attempt(Queues queues, long limit, Reader reader, Read<T> read)
      throws IOException {
    boolean isLarge = limit > SMALL_BYTES;
    Permits queue = isLarge ? queues.large : queues.small;
    int permits =
        (int)
            Math.min(
                3 * limit /* events are in memory three times: read, encoded and sent */,
                queueBytes);
    // Reserve only for the read and encoded copies. The copy being sent counts as the client's
    // memory.
    long largeBytes = isLarge ? 2 * limit : 0;
    if (!queue.acquire(reader, limit, permits)) {
      throw new AppendException(Reason.CLOSED, "the client has gone", -1);
    }
    if (large != null && !large.tryGrow(largeBytes)) {
      queue.release(permits);
      throw EventCopies.noMemory();
    }
    Runnable release =
        () -> {
          if (large != null) {
            large.add(-largeBytes);
          }
          queue.release(permits);
        };
    try {
      return new Held<>(read.run(limit), release);
    } catch (IOException | RuntimeException | Error e) {
      release.run();
      throw e;
    }
  }
}
