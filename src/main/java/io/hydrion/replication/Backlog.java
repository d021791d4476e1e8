package io.hydrion.replication;

import static java.util.Objects.requireNonNull;

import com.google.errorprone.annotations.concurrent.GuardedBy;
import io.hydrion.memory.BufferPool;
import io.hydrion.memory.Span;
import io.hydrion.persistence.log.Inserts;
import io.hydrion.persistence.log.Journal;
import io.hydrion.util.Uninterruptibles;
import java.io.IOException;
import java.nio.ByteBuffer;
import java.util.ArrayList;
import java.util.Arrays;
import java.util.HashMap;
import java.util.List;
import java.util.Map;
import java.util.function.LongSupplier;
import java.util.function.Supplier;
import org.jspecify.annotations.Nullable;
import org.slf4j.Logger;
import org.slf4j.LoggerFactory;

/**
 * The latest bytes of the replication stream, shared by all replicas. Thread-safe.
 *
 * <p>Keeps repl-backlog-size bytes in memory, and more while a replica still needs them: first in
 * memory, then on disk.
 */
final class Backlog implements Journal.Reader, AutoCloseable {
  /*
   * Writers only ever append to memory. When the backlog far exceeds repl-backlog-size, a dedicated
   * thread spills the oldest blocks to disk. It also reads them back, one block for each reader
   * that needs one. The thread exits when nothing on disk is needed.
   *
   * Replicas cannot be served from the append log instead: its bytes differ from the stream's, each
   * rewrite restarts it, and it is optional.
   */
  private static final Logger LOG = LoggerFactory.getLogger(Backlog.class);

  /** Bytes are kept in blocks of this size. */
  static final int BLOCK = 64 * 1024;

  /** How many bytes beyond repl-backlog-size stay in memory. */
  static final int SPARE = 64 * BLOCK;

  /**
   * How many bytes are kept that a replica was sent but has not acknowledged. They may still be in
   * socket buffers, and are lost with the connection.
   */
  static final int UNACKNOWLEDGED_MAX = 256 * BLOCK;

  /** The most that {@link #keepMargin} adds to the backlog, in bytes. */
  private static final int MARGIN_MAX = 256 * BLOCK;

  private static final long CLEAN_MILLIS = 1000;

  /** The point in the stream from which a replica still needs data. */
  static final class Position {
    private long offset;

    /**
     * The replication offset that the replica has acknowledged; Long.MAX_VALUE for a reader that
     * sends no acknowledgements.
     */
    private long acknowledged = Long.MAX_VALUE;

    /** The last backlog block that was read from disk for this reader, and its block number. */
    private @Nullable Block loaded;

    private long loadedBlock = -1;

    /** Whether this reader is waiting for its next block to be read from disk. */
    private boolean waits;

    private volatile boolean isLost;

    private Position(long offset) {
      this.offset = offset;
    }

    /**
     * Returns whether the reader fell so far behind that the backlog has discarded bytes it needs.
     */
    boolean isLost() {
      return isLost;
    }

    /** Returns the reader's offset in the replication stream. Only that reader may call this. */
    long offset() {
      return offset;
    }
  }

  /**
   * {@link #BLOCK} bytes of the replication stream.
   *
   * @param span the memory of the large command argument that holds the bytes, or null if they are
   *     in a pooled array
   */
  private record Block(ByteBuffer bytes, @Nullable Span span) {
    Block(byte[] array) {
      this(ByteBuffer.wrap(array), null);
    }
  }

  private final Runnable onBytes;

  /**
   * The in-memory blocks, keyed by the replication offset of their first byte divided by {@link
   * #BLOCK}.
   */
  @GuardedBy("this")
  private final Map<Long, Block> blocks = new HashMap<>();

  @GuardedBy("this")
  private final List<Position> positions = new ArrayList<>();

  @GuardedBy("this")
  private long first;

  @GuardedBy("this")
  private long end;

  /** The block that is being filled; null: the next byte starts one. */
  @GuardedBy("this")
  private byte @Nullable [] last;

  /**
   * The number of blocks that share memory with large command arguments instead of holding a copy.
   */
  @GuardedBy("this")
  private int sharedBlocks;

  /**
   * Backlog blocks with a number below this have been spilled to disk, if they are still retained.
   */
  @GuardedBy("this")
  private long onDisk;

  @GuardedBy("this")
  private boolean isWorking;

  @GuardedBy("this")
  private boolean isClosed;

  /** Whether the disk thread is to close its files, and end. */
  @GuardedBy("this")
  private boolean isPurging;

  /**
   * The length of the longest record added since the backlog last caught up with spilling to disk.
   * The backlog may exceed its memory limit by this much, because it cannot spill while a record is
   * being added.
   */
  @GuardedBy("this")
  private long burst;

  private final Supplier<BacklogSpill> newOverflow;
  private volatile LongSupplier wantedSize = () -> 0;
  private volatile LongSupplier share = () -> Long.MAX_VALUE;
  private volatile long size;
  private volatile long limit = Long.MAX_VALUE;
  private volatile long diskLimit;
  private volatile boolean hasMargin;

  /**
   * @param onBytes runs when there are more bytes to read; it must be quick
   * @param newOverflow creates storage for blocks that do not fit in memory
   */
  Backlog(Runnable onBytes, Supplier<BacklogSpill> newOverflow) {
    this.onBytes = onBytes;
    this.newOverflow = newOverflow;
  }

  /**
   * Sets the supplier of the backlog size: the bytes kept for disconnected replicas. It is queried
   * again for each new block.
   */
  synchronized void resize(LongSupplier value) {
    wantedSize = value;
    size = value.getAsLong();
    trim();
  }

  /** Sets how many bytes a replica may lag behind; 0 means limited only by memory. */
  void limit(long bytes) {
    limit = bytes == 0 ? Long.MAX_VALUE : bytes;
  }

  /** Sets how much memory the backlog may use beyond its configured size for lagging replicas. */
  void share(LongSupplier bytes) {
    share = bytes;
  }

  /** Empties the backlog and restarts it at the given offset, unless it already ends there. */
  @Override
  public void begin(long offset) {
    synchronized (this) {
      if (end == offset) {
        return;
      }
      dropReader(Long.MAX_VALUE);
      for (long number : List.copyOf(blocks.keySet())) {
        removeBlock(number);
      }
      last = null;
      first = offset;
      end = offset;
    }
    // Wake the readers, so that they notice that the backlog no longer has their data.
    onBytes.run();
  }

  /**
   * Sets how many bytes a replica may lag behind when the backlog spills to disk; 0 disables
   * spilling.
   */
  void diskLimit(long bytes) {
    diskLimit = bytes;
  }

  /**
   * Sets whether the backlog also keeps a margin before its end and before each reader. A node that
   * loses power returns without the last writes that it had acknowledged or sent.
   */
  void keepMargin(boolean value) {
    hasMargin = value;
  }

  private long margin() {
    return hasMargin ? Math.min(MARGIN_MAX, share.getAsLong() / 4) : 0;
  }

  @Override
  public void take(byte[] a, int off, int len, long offset) {
    synchronized (this) {
      beginRecord(len, offset);
      for (int done = 0; done < len; ) {
        int at = (int) (end % BLOCK);
        int n = Math.min(len - done, BLOCK - at);
        System.arraycopy(a, off + done, blockAt(at), at, n);
        done += n;
        end += n;
      }
    }
    onBytes.run();
  }

  @Override
  public void take(byte[] a, int off, int len, Inserts inserts, long offset) {
    synchronized (this) {
      beginRecord(len + inserts.length(), offset);
      inserts.forEachPiece(a, off, off + len, (piece, span) -> add(piece, span, offset));
    }
    onBytes.run();
  }

  /**
   * Appends bytes to the backlog. The part of a long record that exceeds the backlog size is
   * referenced rather than copied, because it is kept only until the replicas have read it.
   */
  private synchronized void add(ByteBuffer piece, @Nullable Span span, long recordEnd) {
    while (piece.hasRemaining()) {
      int at = (int) (end % BLOCK);
      int n = Math.min(piece.remaining(), BLOCK - at);
      if (span != null
          && at == 0
          && n == BLOCK
          && recordEnd - end - BLOCK >= Math.max(size, margin())
          && !isClosed) {
        addBlock(new Block(piece.slice(piece.position(), BLOCK), span.retain()));
        sharedBlocks++;
        piece.position(piece.position() + BLOCK);
      } else {
        piece.get(blockAt(at), at, n);
      }
      end += n;
    }
  }

  @GuardedBy("this")
  private void beginRecord(long length, long endOffset) {
    assert end == endOffset - length;
    burst = memory() - size > SPARE ? Math.max(burst, length) : length;
  }

  /**
   * Returns the block to append to, starting a new one if needed. {@code position} is the next
   * byte's index within the block.
   */
  @GuardedBy("this")
  private byte[] blockAt(int position) {
    byte[] block = last;
    if (block == null || position == 0) {
      block = BufferPool.take(BLOCK);
      last = block;
      addBlock(new Block(block));
    }
    return block;
  }

  /** Starts a block, and checks the limits: doing so for every record would slow writers down. */
  @GuardedBy("this")
  private void addBlock(Block block) {
    size = wantedSize.getAsLong();
    dropSlowReaders();
    trim();
    blocks.put(end / BLOCK, block);
    if (isTooLong()) {
      work();
    }
  }

  /**
   * Returns the byte array of an existing block. A block that shares a large argument's memory is
   * first copied to an array.
   */
  @GuardedBy("this")
  private byte[] arrayOf(long number) {
    Block block = requireNonNull(blocks.get(number));
    if (block.span == null) {
      return block.bytes.array();
    }
    byte[] copy = BufferPool.take(BLOCK);
    block.bytes.get(0, copy, 0, BLOCK);
    removeBlock(number);
    blocks.put(number, new Block(copy));
    return copy;
  }

  @GuardedBy("this")
  private void removeBlock(long number) {
    Block block = blocks.remove(number);
    if (block != null && block.span != null) {
      sharedBlocks--;
      block.span.release();
    } else if (block != null) {
      // Return the block's array to the pool. It has probably reached the JVM's old generation,
      // where discarded arrays would pile up between garbage collections.
      BufferPool.release(block.bytes.array());
    }
  }

  /**
   * Returns whether the backlog's memory limit allows another block. The limit is reached only if
   * spilling to disk is off or too slow.
   */
  @GuardedBy("this")
  private boolean hasSpace() {
    return memory() - size <= Math.max(share.getAsLong(), burst + 2L * SPARE)
        && (diskLimit == 0
            || memory() - size - burst <= Math.max(limit, 2L * SPARE + UNACKNOWLEDGED_MAX));
  }

  /** Whether blocks should move to disk: only when a reader is behind. */
  @GuardedBy("this")
  private boolean isTooLong() {
    return diskLimit > 0
        && memory() - size > SPARE
        && positions.stream().anyMatch(position -> behind(position) - size > SPARE);
  }

  /** Drops the backlog readers that lag beyond the limit; their replicas then need a full sync. */
  @GuardedBy("this")
  private void dropSlowReaders() {
    long allowed = diskLimit > 0 ? diskLimit : limit;
    boolean hasSpace = hasSpace();
    int before = positions.size();
    dropReader(end - Math.max(size, hasSpace ? allowed : 0));
    if (positions.size() < before) {
      LOG.warn(
          "A replica needs a full sync: {}.",
          hasSpace
              ? "it is more than " + allowed + " bytes behind"
              : "the backlog has no space for what it lacks");
    }
  }

  /** Drops the backlog readers whose offset is below {@code least}. */
  @GuardedBy("this")
  private void dropReader(long least) {
    positions.removeIf(
        position -> {
          position.isLost |= position.offset < least;
          return position.isLost;
        });
  }

  @GuardedBy("this")
  private void trim() {
    long needed = end - size;
    if (needed <= first) {
      return;
    }
    long margin = margin();
    needed = Math.min(needed, end - margin);
    for (Position position : positions) {
      long inFlight = Math.clamp(position.offset - position.acknowledged, 0, UNACKNOWLEDGED_MAX);
      needed = Math.min(needed, position.offset - (diskLimit > 0 ? inFlight : 0) - margin);
    }
    for (long block = first / BLOCK; block < needed / BLOCK; block++) {
      removeBlock(block);
    }
    first = Math.max(first, needed);
  }

  /**
   * Starts reading at an offset; the caller must call {@link #close}.
   *
   * @return null if the offset is not in the backlog
   */
  synchronized @Nullable Position open(long offset) {
    trim();
    if (offset < first || offset > end) {
      return null;
    }
    Position position = new Position(offset);
    positions.add(position);
    return position;
  }

  /** Begins reading at the first byte that is in memory; {@link #close} must follow. */
  synchronized Position openFirst() {
    trim();
    Position position = new Position(Math.max(first, onDisk * BLOCK));
    positions.add(position);
    return position;
  }

  /** Advances a reader to a later replication offset, skipping the bytes in between. */
  synchronized void skip(Position position, long offset) {
    assert offset <= end;
    position.offset = Math.max(position.offset, offset);
  }

  /** Records the replication offset that a reader's replica has acknowledged. */
  synchronized void acknowledge(Position position, long offset) {
    position.acknowledged = offset;
    trim();
  }

  synchronized void close(Position position) {
    positions.remove(position);
    trim();
  }

  /** Rewinds a position to where its replica may resume, as far as the data is retained. */
  synchronized void rewind(Position position, long offset) {
    if (position.isLost) {
      return;
    }
    position.offset = Math.clamp(offset, first, position.offset);
    position.loaded = null;
    position.loadedBlock = -1;
    position.waits = false;
  }

  /** Copies the next bytes and advances the position past them; null when there are none yet. */
  synchronized byte @Nullable [] read(Position position) {
    byte[] piece =
        new byte[(int) Math.clamp(end - position.offset, 0, BLOCK - position.offset % BLOCK)];
    return read(position, piece) == 0 ? null : piece;
  }

  /**
   * Copies a reader's next backlog bytes into an array of {@link #BLOCK} bytes, advances the
   * reader, and returns the byte count.
   */
  synchronized int read(Position position, byte[] into) {
    long from = position.offset;
    if (from == end || position.isLost) {
      return 0;
    }
    Block block = position.loadedBlock == from / BLOCK ? position.loaded : blocks.get(from / BLOCK);
    if (block == null) {
      position.waits = from / BLOCK < onDisk;
      work();
      return 0;
    }
    int at = (int) (from % BLOCK);
    int n = (int) Math.min(end - from, BLOCK - at);
    position.offset = from + n;
    block.bytes.get(at, into, 0, n);
    return n;
  }

  /** Returns how many bytes of the replication stream a reader has yet to read. */
  synchronized long behind(Position position) {
    return end - position.offset;
  }

  /** Returns the replication offset of the oldest byte in the backlog. */
  synchronized long first() {
    trim();
    return first;
  }

  /** Returns the number of bytes in the backlog. */
  synchronized long length() {
    return end - first();
  }

  /** The bytes of the blocks in memory. */
  synchronized long memory() {
    return (long) blocks.size() * BLOCK;
  }

  /**
   * Returns the backlog's memory use, excluding blocks shared with large arguments, which count as
   * dataset memory.
   */
  synchronized long ownMemory() {
    return memory() - (long) sharedBlocks * BLOCK;
  }

  // ---- spilling to disk

  /** Wakes the disk thread. */
  @GuardedBy("this")
  private void work() {
    if (isWorking) {
      notifyAll();
    } else if (!isClosed) {
      isWorking = true;
      Thread thread = new Thread(this::run, "hydrion-backlog");
      thread.setDaemon(true);
      thread.start();
    }
  }

  /** Returns whether part of the backlog is on disk or about to be spilled there. */
  synchronized boolean isWorking() {
    return isWorking;
  }

  /** Returns how many bytes of the backlog are on disk. */
  synchronized long diskBytes() {
    return Math.max(0, onDisk * BLOCK - first);
  }

  /** Makes the disk thread free its files soon. Readers that need bytes on disk are dropped. */
  synchronized void releaseDisk() {
    isPurging = isWorking;
    notifyAll();
  }

  /**
   * Discards the backlog before an offset, and waits until the spill files are closed. Readers that
   * need those bytes, or any bytes on disk, are dropped.
   */
  void purge(long offset) {
    synchronized (this) {
      long least = Math.clamp(offset, first, end);
      dropReader(least);
      for (long number = first / BLOCK; number < least / BLOCK; number++) {
        removeBlock(number);
      }
      first = least;
      // Zero the discarded bytes in the first remaining backlog block, so that they do not reach
      // the disk if that block is spilled later.
      if (blocks.containsKey(first / BLOCK)) {
        Arrays.fill(arrayOf(first / BLOCK), 0, (int) (first % BLOCK), (byte) 0);
      }
      releaseDisk();
    }
    Uninterruptibles.run(this::awaitPurged);
    onBytes.run(); // wake the readers, so that the dropped ones notice
  }

  private synchronized void awaitPurged() throws InterruptedException {
    while (isPurging) {
      wait();
    }
  }

  /**
   * Drops all backlog readers and frees the disk space. {@link #openFirst} can still read the bytes
   * in memory.
   */
  @Override
  public synchronized void close() {
    isClosed = true;
    dropReader(Long.MAX_VALUE);
    trim();
    for (long number : List.copyOf(blocks.keySet())) {
      // Copy to the heap any block that refers to a large argument's native memory, so that the
      // closed backlog does not retain that memory.
      arrayOf(number);
    }
    notifyAll();
  }

  private void run() {
    try (BacklogSpill overflow = newOverflow.get()) {
      while (serve(overflow)) {
        overflow.dropBefore(first() / BLOCK);
      }
    } catch (IOException | RuntimeException e) {
      LOG.warn("Replicas that are far behind need a full sync: {}", e.toString());
      diskLimit = 0;
    } catch (InterruptedException e) {
      Thread.currentThread().interrupt();
    }
    synchronized (this) {
      loseDisk();
    }
    onBytes.run(); // wake the readers, so that those whose data was on disk notice the loss
  }

  @GuardedBy("this")
  private void loseDisk() {
    isWorking = false;
    isPurging = false;
    notifyAll();
    dropReader(onDisk * BLOCK);
    first = Math.max(first, onDisk * BLOCK);
    // Check the replicas' lag again, because a lower limit may apply once the backlog no longer
    // spills to disk.
    dropSlowReaders();
    trim();
  }

  /**
   * Reads or writes one block, or waits a while for one.
   *
   * @return false when nothing on disk is needed any more
   */
  @SuppressWarnings("WaitNotInLoop") // the loop around wait() is in the caller
  private boolean serve(BacklogSpill overflow) throws IOException, InterruptedException {
    @Nullable Position reader;
    long number;
    byte @Nullable [] block;
    synchronized (this) {
      reader = positions.stream().filter(position -> position.waits).findFirst().orElse(null);
      number = reader == null ? Math.max(first / BLOCK, onDisk) : reader.offset / BLOCK;
      block =
          isTooLong() && number < end / BLOCK && blocks.containsKey(number)
              ? arrayOf(number)
              : null;
      if (isClosed || isPurging) {
        return false;
      }
      if (reader == null && block == null) {
        if (onDisk <= first / BLOCK) {
          return false;
        }
        wait(CLEAN_MILLIS);
        return true;
      }
    }
    if (reader != null) {
      load(reader, number, overflow.read(number));
    } else if (block != null) {
      // Writing the backlog block to disk without the lock is safe: its array can be recycled
      // meanwhile only if no reader needs the block any more.
      overflow.add(number, block);
      synchronized (this) {
        removeBlock(number);
        onDisk = number + 1;
      }
    }
    return true;
  }

  private void load(Position reader, long number, byte[] block) {
    synchronized (this) {
      if (reader.waits) {
        reader.loaded = new Block(block);
        reader.loadedBlock = number;
        reader.waits = false;
      }
    }
    onBytes.run();
  }
}
