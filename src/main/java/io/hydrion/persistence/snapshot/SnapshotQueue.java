package io.hydrion.persistence.snapshot;

import io.hydrion.memory.BufferPool;
import io.hydrion.memory.SlabAllocator;
import java.util.ArrayDeque;
import java.util.Queue;
import java.util.concurrent.locks.Condition;
import java.util.concurrent.locks.ReentrantLock;
import org.jspecify.annotations.Nullable;

/**
 * Encoded keys on their way to the thread that writes the file. Thread-safe; there is a single
 * consumer.
 */
final class SnapshotQueue {
  /*
   * Pieces are copied into the last of a few chunks, which are reused. A chunk is written when it
   * is full, or earlier when the file's thread is idle. Chunks are large, so that the collector
   * does not copy them, and allocated in advance: fresh memory costs milliseconds where the kernel
   * has to get it from a hypervisor, and producers hold a shard's lock.
   */
  private static final int CHUNKS = 4;

  private static final int LARGE_CHUNK = (1 << 20) - SlabAllocator.ARRAY_HEADER;

  /**
   * The size of each buffer in the snapshot's write queue when the dataset is small or memory is
   * scarce.
   */
  private static final int SMALL_CHUNK = 64 * 1024;

  /** The maximum number of bytes in one call of {@link #put}. */
  static final int PIECE_MAX = SMALL_CHUNK / 2;

  /** A byte array and how much of it is filled. */
  static final class Chunk {
    final byte[] bytes;
    private int length;

    private Chunk(byte[] bytes) {
      this.bytes = bytes;
    }

    int length() {
      return length;
    }
  }

  private final ReentrantLock lock = new ReentrantLock();
  private final Condition hasBytes = lock.newCondition();
  private final Condition notFull = lock.newCondition();
  private final Queue<Chunk> full = new ArrayDeque<>();
  private final Queue<Chunk> spare = new ArrayDeque<>();
  private boolean isReleased;
  private Chunk last;
  private volatile long size;
  private boolean isEnded;
  private boolean isClosed;

  /** A queue for a snapshot of this many bytes. */
  SnapshotQueue(long dataBytes) {
    for (int i = 0; i < CHUNKS; i++) {
      byte[] large = dataBytes > 8L * CHUNKS * LARGE_CHUNK ? BufferPool.tryTake(LARGE_CHUNK) : null;
      spare.add(new Chunk(large != null ? large : new byte[SMALL_CHUNK]));
    }
    last = spare.remove();
  }

  /** How many bytes are queued or being written. */
  long size() {
    return size;
  }

  /**
   * Adds a piece of at most {@link #PIECE_MAX} bytes, which is not split; waits until there is
   * space.
   *
   * @return false when the queue is closed
   */
  boolean put(byte[] a, int length) {
    lock.lock();
    try {
      while (!isClosed && length > last.bytes.length - last.length && !reuseChunk()) {
        notFull.awaitUninterruptibly();
      }
      if (isClosed) {
        return false;
      }
      System.arraycopy(a, 0, last.bytes, last.length, length);
      last.length += length;
      size += length;
      hasBytes.signal();
      return true;
    } finally {
      lock.unlock();
    }
  }

  /** Waits for the next chunk; null at the end. Every chunk must be given back. */
  @Nullable Chunk take() {
    lock.lock();
    try {
      while (full.isEmpty() && last.length == 0 && !isEnded && !isClosed) {
        hasBytes.awaitUninterruptibly();
      }
      if (isClosed) {
        return null;
      }
      if (full.isEmpty() && last.length > 0) {
        boolean isReused = reuseChunk();
        assert isReused;
      }
      return full.poll();
    } finally {
      lock.unlock();
    }
  }

  /** Returns a written chunk to the queue for reuse. */
  void recycle(Chunk chunk) {
    lock.lock();
    try {
      size = isClosed ? 0 : size - chunk.length;
      chunk.length = 0;
      spare.add(chunk);
      notFull.signalAll();
    } finally {
      lock.unlock();
    }
  }

  /** Marks the end of the input. Data already in the queue can still be taken. */
  void end() {
    lock.lock();
    try {
      isEnded = true;
      hasBytes.signal();
    } finally {
      lock.unlock();
    }
  }

  /** Closes the queue: nobody waits for space, and nothing can be taken any more. */
  void close() {
    lock.lock();
    try {
      isClosed = true;
      size = 0;
      hasBytes.signal();
      notFull.signalAll();
    } finally {
      lock.unlock();
    }
  }

  /** Closes the queue and frees its memory; no chunk is in use any more. */
  void release() {
    close();
    if (isReleased) {
      return;
    }
    isReleased = true;
    full.add(last);
    full.addAll(spare);
    full.forEach(chunk -> BufferPool.release(chunk.bytes));
  }

  /**
   * Queues the current chunk for writing and starts filling a spare one. Returns false if there is
   * no spare chunk.
   */
  private boolean reuseChunk() {
    Chunk next = spare.poll();
    if (next == null) {
      return false;
    }
    full.add(last);
    last = next;
    return true;
  }
}
