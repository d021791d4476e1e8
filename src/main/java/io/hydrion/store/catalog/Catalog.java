package io.hydrion.store.catalog;

import com.google.errorprone.annotations.concurrent.GuardedBy;
import io.hydrion.store.object.ModuleInput;
import it.unimi.dsi.fastutil.ints.Int2LongMap;
import it.unimi.dsi.fastutil.ints.Int2LongMaps;
import it.unimi.dsi.fastutil.ints.Int2LongOpenHashMap;
import java.io.IOException;
import java.util.Collections;
import java.util.IdentityHashMap;
import java.util.List;
import java.util.Map;
import java.util.Set;
import java.util.TreeSet;
import java.util.concurrent.CopyOnWriteArrayList;
import java.util.concurrent.atomic.AtomicLong;
import java.util.function.Consumer;
import org.jspecify.annotations.Nullable;

/**
 * The definitions that a server keeps in addition to its keys, such as search indexes. They are in
 * every snapshot, and therefore in the append log's base file, on replicas and in backups. A flush
 * removes those of its database. They count towards the memory of their store, and {@link #refusal}
 * has the limits on their number and memory. Thread-safe.
 *
 * <p>In a cluster they come from the topology instead: once {@link #follow} has been called,
 * nothing else changes them.
 */
public final class Catalog {
  /** Converts a Redis module's auxiliary RDB data into catalog entries. */
  @FunctionalInterface
  public interface AuxReader {
    /**
     * @return the catalog entries, or an empty list if the data belongs to another module, in which
     *     case it must be left unread
     * @throws IOException if the data is invalid
     */
    List<CatalogEntry> read(ModuleInput aux) throws IOException;
  }

  /** The most definitions of one database. Each change takes time in proportion to their number. */
  private static final int DATABASE_ENTRIES_MAX = 4096;

  private static final long DATABASE_BYTES_MAX = 64 << 20;

  /**
   * Eviction cannot free definitions, so they get only one in this many bytes of a memory limit.
   */
  private static final int SHARE = 4;

  /** The definitions of a server may take this much, however low its limit is. */
  private static final long SERVER_BYTES_MIN = 4 << 20;

  /** Catalog entries with their sizes in bytes. Immutable. */
  private record Sizes(Map<CatalogEntry, Long> byEntry, Int2LongMap byDatabase, long total) {
    /** Returns the sizes of other entries, and measures only those that are new. */
    Sizes of(List<CatalogEntry> entries) {
      Map<CatalogEntry, Long> sizes = new IdentityHashMap<>(entries.size());
      Int2LongOpenHashMap sums = new Int2LongOpenHashMap();
      long sum = 0;
      for (CatalogEntry entry : entries) {
        Long known = byEntry.get(entry);
        long bytes = known != null ? known : entry.bytes();
        sizes.put(entry, bytes);
        sums.addTo(entry.database(), bytes);
        sum += bytes;
      }
      return new Sizes(sizes, sums, sum);
    }
  }

  private final List<Consumer<List<CatalogEntry>>> listeners = new CopyOnWriteArrayList<>();
  private volatile List<CatalogEntry> entries = List.of();

  private volatile Sizes sizes = new Sizes(Map.of(), Int2LongMaps.EMPTY_MAP, 0);

  @GuardedBy("this")
  private boolean isShared;

  private final AtomicLong compoundChanges = new AtomicLong();
  private volatile long endedCompoundChanges;

  /**
   * Announces a change by a transaction or script, which keeps the locks of all shards until it
   * ends.
   */
  public void beginCompoundChange() {
    compoundChanges.incrementAndGet();
  }

  /** Records that no such change is in progress. The caller holds the lock of any shard. */
  public void endCompoundChanges() {
    endedCompoundChanges = compoundChanges.get();
  }

  /** How many changes transactions and scripts have begun. */
  public long compoundChanges() {
    return compoundChanges.get();
  }

  /** How many of the {@link #compoundChanges} are known to have ended. */
  public long endedCompoundChanges() {
    return endedCompoundChanges;
  }

  /** All catalog entries, sorted by database and then by name. */
  public List<CatalogEntry> entries() {
    return entries;
  }

  /**
   * Returns the entry with a database, a {@linkplain CatalogEntry#kind kind} and a name, or null.
   */
  public @Nullable CatalogEntry find(int database, String kind, String name) {
    List<CatalogEntry> all = entries;
    int at =
        Collections.binarySearch(
            all, new CatalogEntry(database, name, List.of(List.of(kind))), CatalogEntry.ORDER);
    return at < 0 ? null : all.get(at);
  }

  /** The estimated heap size of the catalog entries, in bytes. */
  public long bytes() {
    return sizes.total;
  }

  /** The estimated heap size of one database's catalog entries, in bytes. */
  public long bytes(int database) {
    return sizes.byDatabase.get(database);
  }

  /** Whether a database's definitions are within their share of a MAXMEMORY; 0 is no limit. */
  public boolean fits(int database, long maxmemory) {
    return fitsStore(bytes(database), maxmemory);
  }

  private static boolean fitsStore(long bytes, long maxmemory) {
    return maxmemory == 0 || bytes <= maxmemory / SHARE;
  }

  /**
   * Returns the error for a client's change of one database's definitions that exceeds a limit, or
   * null. A change that makes them no larger is never refused.
   *
   * @param storeLimit the MAXMEMORY of the database in bytes, or 0 if it has none
   * @param serverLimit the most bytes that the server's data may take
   */
  public @Nullable String refusal(
      List<CatalogEntry> next, int database, long storeLimit, long serverLimit) {
    Sizes after = sizes.of(next);
    long bytes = after.byDatabase.get(database);
    String these = "OOM indexes, dictionaries and views may take ";
    if (bytes <= bytes(database)) {
      return null;
    } else if (!fitsStore(bytes, storeLimit)) {
      return these + "a quarter of the MAXMEMORY of their store";
    } else if (bytes > DATABASE_BYTES_MAX) {
      return these + (DATABASE_BYTES_MAX >> 20) + " MB in each database";
    } else if (after.total > Math.max(SERVER_BYTES_MIN, serverLimit / SHARE)) {
      return these + "a quarter of the server's memory";
    }
    return count(next, database) > Math.max(DATABASE_ENTRIES_MAX, count(entries, database))
        ? "ERR a database may have " + DATABASE_ENTRIES_MAX + " indexes, dictionaries and views"
        : null;
  }

  private static long count(List<CatalogEntry> entries, int database) {
    return entries.stream().filter(entry -> entry.database() == database).count();
  }

  /**
   * Adds a listener that gets all entries after each change, one change at a time. Its thread may
   * hold the locks of any shards, so it must be quick, take no shard lock, and not fail.
   */
  public void addListener(Consumer<List<CatalogEntry>> listener) {
    listeners.add(listener);
  }

  /**
   * Replaces the catalog entries. No command may be running. If two entries have the same ID, the
   * last one wins.
   */
  public synchronized void replace(List<CatalogEntry> next) {
    if (!isShared) {
      set(next);
    }
  }

  /** Removes a database's catalog entries. No command may be running. */
  public synchronized void flush(int database) {
    replace(entries.stream().filter(entry -> entry.database() != database).toList());
  }

  /**
   * Adopts the catalog entries from the cluster topology, and ignores local changes from then on.
   */
  public synchronized void follow(List<CatalogEntry> shared) {
    isShared = true;
    set(shared);
  }

  private void set(List<CatalogEntry> next) {
    Set<CatalogEntry> sorted = new TreeSet<>(CatalogEntry.ORDER);
    sorted.addAll(next.reversed());
    List<CatalogEntry> unique = List.copyOf(sorted);
    if (!unique.equals(entries)) {
      entries = unique;
      sizes = sizes.of(unique);
      listeners.forEach(listener -> listener.accept(unique));
    }
  }
}
