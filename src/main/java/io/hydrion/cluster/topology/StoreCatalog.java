package io.hydrion.cluster.topology;

import io.hydrion.config.value.StoreDefinition;
import java.util.ArrayList;
import java.util.Collection;
import java.util.Collections;
import java.util.HashMap;
import java.util.List;
import java.util.Map;
import java.util.TreeMap;
import org.jspecify.annotations.Nullable;

/**
 * The named stores of a cluster, and the ids of those that have been dropped, as entries of {@link
 * Topology#shared}. Immutable.
 */
public final class StoreCatalog {
  /** How many dropped stores are remembered. */
  public static final int TOMBSTONES_MAX = 1000;

  /** A number follows. The value is a definition, or empty once that store has been dropped. */
  private static final String STORE = "store ";

  private static final String TOMBSTONES = "dropped stores";
  private static final String REVISION = "revision of stores";

  private final Map<Integer, StoreDefinition> byNumber = new TreeMap<>();
  private final Map<String, StoreDefinition> byName = new HashMap<>();
  private final List<String> tombstones;
  private final String revision;
  private final int unusedNumber;

  StoreCatalog(Map<String, String> shared) {
    int unused = 0;
    for (Map.Entry<String, String> entry : shared.entrySet()) {
      if (entry.getKey().startsWith(STORE)) {
        unused = Math.max(unused, Integer.parseInt(entry.getKey().substring(STORE.length())) + 1);
        if (!entry.getValue().isEmpty()) {
          StoreDefinition store = StoreDefinition.of(entry.getValue());
          byNumber.put(store.number(), store);
          byName.put(store.name(), store);
        }
      }
    }
    unusedNumber = unused;
    revision = shared.getOrDefault(REVISION, "");
    String ids = shared.get(TOMBSTONES);
    tombstones = ids != null ? List.of(ids.split(" ", -1)) : List.of();
  }

  /** A token that each change replaces; empty if there has been none. */
  public String revision() {
    return revision;
  }

  /** In the order of their numbers. The default store is among them once it has been altered. */
  public Collection<StoreDefinition> all() {
    return Collections.unmodifiableCollection(byNumber.values());
  }

  public @Nullable StoreDefinition at(int number) {
    return byNumber.get(number);
  }

  public @Nullable StoreDefinition find(String name) {
    return byName.get(name);
  }

  /** No store has ever had this number, or a higher one. */
  public int unusedNumber() {
    return unusedNumber;
  }

  /** Whether STORE.DROP has ended this very store, not just one with its name or number. */
  public boolean hasDropped(StoreDefinition store) {
    return tombstones.contains(Long.toString(store.id()));
  }

  /** Whether another store has the name or the number of this one. */
  public boolean conflictsWith(StoreDefinition store) {
    StoreDefinition named = find(store.name());
    return named == null ? at(store.number()) != null : named.number() != store.number();
  }

  /** Whether {@link #drop} would forget the oldest of the dropped stores. */
  public boolean isFullOfTombstones() {
    return tombstones.size() >= TOMBSTONES_MAX;
  }

  /** The entries that create a store, or change its options. */
  public Map<String, String> put(StoreDefinition store) {
    return Map.of(STORE + store.number(), store.text());
  }

  /** The entries that drop a store. */
  public Map<String, String> drop(StoreDefinition store) {
    List<String> ids =
        new ArrayList<>(tombstones.subList(isFullOfTombstones() ? 1 : 0, tombstones.size()));
    ids.add(Long.toString(store.id()));
    return Map.of(STORE + store.number(), "", TOMBSTONES, String.join(" ", ids));
  }

  /** The change that sets such entries, unless the stores have changed since this catalog. */
  public TopologyChange change(Map<String, String> entries, String nextRevision) {
    Map<String, String> values = new HashMap<>(entries);
    values.put(REVISION, nextRevision);
    return new TopologyChange.Share(values, Map.of(REVISION, revision));
  }
}
