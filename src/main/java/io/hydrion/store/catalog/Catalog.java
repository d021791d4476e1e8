package io.hydrion.store.catalog;

import com.google.errorprone.annotations.concurrent.GuardedBy;
import io.hydrion.store.object.ModuleInput;
import java.io.IOException;
import java.util.List;
import java.util.Set;
import java.util.TreeSet;
import java.util.concurrent.CopyOnWriteArrayList;
import java.util.function.Consumer;

/**
 * The definitions that a server keeps beside its keys. They are in every snapshot, and so in the
 * log's base, on replicas and in backups. A flush removes those of its database. Thread-safe.
 *
 * <p>In a cluster, the topology has them instead: after {@link #follow}, nothing else changes them.
 */
public final class Catalog {
  /** Translates what a module of Redis has saved beside the keys. */
  @FunctionalInterface
  public interface AuxReader {
    /**
     * @return nothing for the data of another module, which must be left unread
     * @throws IOException when the data is invalid
     */
    List<CatalogEntry> read(ModuleInput aux) throws IOException;
  }

  private final List<Consumer<List<CatalogEntry>>> listeners = new CopyOnWriteArrayList<>();
  private volatile List<CatalogEntry> entries = List.of();

  private volatile long bytes;

  @GuardedBy("this")
  private boolean isShared;

  /** By database, and then by name. */
  public List<CatalogEntry> entries() {
    return entries;
  }

  /** About the heap that the entries take. */
  public long bytes() {
    return bytes;
  }

  /**
   * Adds a listener that gets all entries after each change, one change at a time. Its thread may
   * hold the locks of any shards, so it must be quick, take none, and not fail.
   */
  public void addListener(Consumer<List<CatalogEntry>> listener) {
    listeners.add(listener);
  }

  /** Replaces the entries, while no command runs. Of two with the same name, the last counts. */
  public synchronized void replace(List<CatalogEntry> next) {
    if (!isShared) {
      set(next);
    }
  }

  /** Removes the entries of a database, while no command runs. */
  public synchronized void flush(int database) {
    replace(entries.stream().filter(entry -> entry.database() != database).toList());
  }

  /** Takes the entries of the cluster. */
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
