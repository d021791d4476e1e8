package io.hydrion.table.service;

import com.google.errorprone.annotations.concurrent.GuardedBy;
import io.hydrion.memory.Heap;
import io.hydrion.memory.MemoryBudget;
import io.hydrion.memory.MemoryBudget.Part;
import io.hydrion.session.DatabaseKey;
import io.hydrion.table.TableVersion;
import io.hydrion.table.cpu.Query;
import io.hydrion.table.data.MemoryTracker;
import io.hydrion.table.data.TableException;
import io.hydrion.table.format.TableLog;
import io.hydrion.table.gpu.GpuEngine;
import io.hydrion.time.Clock;
import io.hydrion.util.Bytes;
import java.util.Arrays;
import java.util.Iterator;
import java.util.LinkedHashMap;
import java.util.Map;
import java.util.Objects;
import java.util.concurrent.ArrayBlockingQueue;
import java.util.concurrent.Callable;
import java.util.concurrent.ExecutionException;
import java.util.concurrent.Future;
import java.util.concurrent.RejectedExecutionException;
import java.util.concurrent.ThreadPoolExecutor;
import java.util.concurrent.TimeUnit;
import java.util.concurrent.locks.ReentrantLock;
import org.jspecify.annotations.Nullable;

/**
 * The tables that queries have parsed from string values, and the threads that run queries. Both
 * are created by the first query. Thread-safe.
 */
public final class TableService implements AutoCloseable {
  /*
   * A key's string is the only source of truth: it is what snapshots, logs and replicas store. A
   * parsed table is reused as long as the string still starts with the same bytes, which is checked
   * with a seal in the string; only the data appended since is then parsed. This class therefore
   * needs no notification when a key changes.
   */

  /** Smaller strings are copied without checking for free memory. */
  private static final int LARGE = 512 * 1024;

  private static final int WAITING_MAX = 1024;
  private static final int IDLE_SECONDS = 10;
  private static final long CLOSE_MILLIS_MAX = 1000;

  /** The maximum length of a chain of tables waiting to be read. */
  private static final int DEPTH_MAX = 100;

  /** Estimates for the objects around a table's values. */
  private static final int TABLE_BYTES = 1024;

  private static final int COLUMN_BYTES = 128;

  private static final long STALE_BYTES_MIN = 1 << 20;

  private final Clock clock;
  private final MemoryBudget budget;
  private final int threads = Runtime.getRuntime().availableProcessors();
  private final MemoryTracker memory;
  private final ThreadPoolExecutor pool;

  @GuardedBy("known")
  private final Map<DatabaseKey, Stored> known = new LinkedHashMap<>(16, 0.75f, true);

  @GuardedBy("known")
  private long knownBytes;

  /** The total length of the strings behind the known tables. */
  @GuardedBy("known")
  private long knownLength;

  @GuardedBy("known")
  private @Nullable GpuEngine gpu;

  public TableService(Clock clock, MemoryBudget budget) {
    this.budget = budget;
    memory = new MemoryTracker(() -> budget.allowance(Part.QUERIES));
    this.clock = clock;
    pool =
        new ThreadPoolExecutor(
            threads,
            threads,
            IDLE_SECONDS,
            TimeUnit.SECONDS,
            new ArrayBlockingQueue<>(WAITING_MAX),
            Thread.ofPlatform().daemon().name("hydrion-tables-", 0).factory());
    pool.allowCoreThreadTimeOut(true);
    budget.register(Part.QUERIES, memory::used);
    budget.register(Part.TABLES, this::trimCache);
  }

  /** Drops tables whose keys seem to be gone, and returns the size of the rest. */
  private long trimCache() {
    synchronized (known) {
      shrink();
      return knownBytes;
    }
  }

  /** A key's table as it was at one moment; it is read when it is first asked for. */
  public final class Stored {
    private final DatabaseKey key;
    private final int length;
    private final byte[] seal;
    private final int depth;
    private final ReentrantLock lock = new ReentrantLock();

    /** The unread data, and the table that it extends. */
    @GuardedBy("lock")
    private byte @Nullable [] rest;

    @GuardedBy("lock")
    private @Nullable Stored before;

    private volatile @Nullable TableVersion version;

    /** Its accounted size in the cache of known tables; guarded by that cache's lock. */
    private long bytes;

    private Stored(DatabaseKey key, @Nullable Stored before, byte[] a, int off, int length) {
      this.key = key;
      this.length = length;
      this.seal = TableLog.sealBefore(a, off + length);
      this.before = before;
      this.depth = before == null || before.version != null ? 0 : before.depth + 1;
      int from = before == null ? 0 : before.length;
      this.rest = Arrays.copyOfRange(a, off + from, off + length);
      this.bytes = overhead() + rest.length;
    }

    private long overhead() {
      return TABLE_BYTES + (long) key.key().bytes().length;
    }

    /** Whether a key's string still begins with this table. */
    public boolean begins(byte[] a, int off, int len) {
      return length <= len && Bytes.equal(a, off + length - seal.length, seal, 0, seal.length);
    }

    /** Whether it has been read completely. */
    public boolean isRead() {
      return version != null;
    }

    /** The length of the key's string. */
    public int length() {
      return length;
    }

    /** The table as it was when it was captured; reads any part that is still unread. */
    public TableVersion version(Query query) {
      TableVersion read = version;
      if (read != null) {
        return read;
      }
      lock.lock();
      try {
        byte[] more = rest;
        read = version;
        if (read != null || more == null) {
          return Objects.requireNonNull(read);
        }
        Stored first = before;
        read =
            first == null
                ? TableLog.read(more, query::check)
                : TableLog.read(more, 0, first.seal, first.version(query), query::check);
        version = read;
        rest = null;
        before = null;
        weigh(
            this,
            overhead() + (long) COLUMN_BYTES * read.schema().columns().size() + read.memoryBytes());
        return read;
      } finally {
        lock.unlock();
      }
    }
  }

  /**
   * Captures the current value of a key's string. The caller holds the key's lock.
   *
   * @throws TableException when there is no room for a copy
   */
  public Stored take(DatabaseKey key, byte[] a, int off, int len) {
    Stored last;
    synchronized (known) {
      last = known.get(key);
    }
    if (last != null && (!last.begins(a, off, len) || last.depth >= DEPTH_MAX)) {
      last = null;
    }
    if (last != null && last.length == len) {
      return last;
    }
    long more = len - (last == null ? 0L : last.length);
    if (more > LARGE && !Heap.hasRoomFor(2 * more)) {
      throw new TableException(TableException.Reason.MEMORY, "no room on the heap for the table");
    }
    Stored now = new Stored(key, last, a, off, len);
    synchronized (known) {
      Stored old = known.put(key, now);
      knownBytes += now.bytes - (old == null ? 0 : old.bytes);
      knownLength += len - (old == null ? 0 : old.length);
      shrink();
    }
    return now;
  }

  /** The memory that the cache holds for a key's string. The caller holds the key's lock. */
  public long cachedBytes(DatabaseKey key, byte[] a, int off, int len) {
    synchronized (known) {
      Stored table = known.get(key);
      return table != null && table.begins(a, off, len) ? table.bytes : 0;
    }
  }

  private void weigh(Stored table, long bytes) {
    synchronized (known) {
      if (known.get(table.key) == table) {
        knownBytes += bytes - table.bytes;
        table.bytes = bytes;
        shrink();
      }
    }
  }

  /**
   * Evicts the least recently used tables; the last one stays however large it is. If their strings
   * add up to much more than the whole store, most of their keys must have been deleted.
   */
  @GuardedBy("known")
  private void shrink() {
    Iterator<Stored> oldest = known.values().iterator();
    long lengthMax = 2 * budget.bytes(Part.KEYS) + STALE_BYTES_MIN;
    long knownMax = budget.allowance(Part.TABLES) / 2;
    while ((knownBytes > knownMax && known.size() > 1) || knownLength > lengthMax) {
      Stored table = oldest.next();
      knownBytes -= table.bytes;
      knownLength -= table.length;
      oldest.remove();
    }
  }

  /** Memory for data that outlives a query, taken from the budget shared by all queries. */
  public MemoryTracker memory() {
    return MemoryTracker.of(memory);
  }

  /** The engine that executes queries; it looks for a GPU when a query could first use one. */
  public GpuEngine gpu() {
    synchronized (known) {
      GpuEngine created = gpu == null ? new GpuEngine() : gpu;
      gpu = created;
      return created;
    }
  }

  /** Creates a query whose timeout starts now, and that shares its memory with all others. */
  public Query query(long timeoutMillis) {
    return query(timeoutMillis, threads);
  }

  /** The same on the caller's thread alone. */
  public Query queryOnOneThread(long timeoutMillis) {
    return query(timeoutMillis, 1);
  }

  private Query query(long timeoutMillis, int threadsMax) {
    long nanos = TimeUnit.MILLISECONDS.toNanos(timeoutMillis);
    return new Query(pool, threadsMax, MemoryTracker.of(memory), nanos, clock);
  }

  /**
   * Runs a task for a query on a thread for queries and waits for it; an interrupt ends the query.
   *
   * @throws TableException when the query fails, or too many wait
   */
  public <T> T run(Query query, Callable<T> task) {
    Future<T> result;
    try {
      result =
          pool.submit(
              () -> {
                try {
                  query.check();
                  return task.call();
                } finally {
                  query.memory().giveAll();
                }
              });
    } catch (RejectedExecutionException e) {
      throw new TableException(TableException.Reason.CANCELLED, "too many queries are waiting");
    }
    try {
      return result.get();
    } catch (InterruptedException e) {
      query.cancel();
      Thread.currentThread().interrupt();
      throw new TableException(TableException.Reason.CANCELLED, "the query was cancelled");
    } catch (ExecutionException e) {
      if (e.getCause() instanceof TableException refused) {
        throw refused;
      }
      if (e.getCause() instanceof OutOfMemoryError) {
        throw new TableException(TableException.Reason.MEMORY, "the heap is full");
      }
      throw new IllegalStateException(e);
    }
  }

  /** Ends the threads. Queries have been cancelled before, with the commands that wait for them. */
  @Override
  public void close() {
    pool.shutdownNow();
    try {
      boolean unused = pool.awaitTermination(CLOSE_MILLIS_MAX, TimeUnit.MILLISECONDS);
    } catch (InterruptedException e) {
      Thread.currentThread().interrupt();
    }
    synchronized (known) {
      if (gpu != null) {
        gpu.close();
      }
    }
  }
}
