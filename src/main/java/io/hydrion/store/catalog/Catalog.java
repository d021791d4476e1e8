package io.hydrion.store.catalog;

import com.google.errorprone.annotations.concurrent.GuardedBy;
import io.hydrion.store.object.ModuleInput;
import java.io.IOException;
import java.util.Collections;
import java.util.List;
import java.util.Set;
import java.util.TreeSet;
import java.util.concurrent.CopyOnWriteArrayList;
import java.util.function.Consumer;
import org.jspecify.annotations.Nullable;

/**
 * The definitions that a server keeps in addition to its keys, such as search indexes. They are in
 * every snapshot, and therefore in the append log's base file, on replicas and in backups. A flush
 * removes those of its database. Thread-safe.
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

  private final List<Consumer<List<CatalogEntry>>> listeners = new CopyOnWriteArrayList<>();
  private volatile List<CatalogEntry> entries = List.of();

  private volatile long bytes;

  @GuardedBy("this")
  private boolean isShared;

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
    return bytes;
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
      bytes = unique.stream().mapToLong(CatalogEntry::bytes).sum();
      listeners.forEach(listener -> listener.accept(unique));
    }
  }
}
