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

  /**
   * The key prefix of stores in the topology's shared map, followed by the database number. The
   * value is the store's definition, or empty once it has been dropped.
   */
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

  /** A token that is replaced on every change to the stores; empty if there has been no change. */
  public String revision() {
    return revision;
  }

  /**
   * Returns all stores, ordered by database number. The default store is included only once it has
   * been altered.
   */
  public Collection<StoreDefinition> all() {
    return Collections.unmodifiableCollection(byNumber.values());
  }

  public @Nullable StoreDefinition at(int number) {
    return byNumber.get(number);
  }

  public @Nullable StoreDefinition find(String name) {
    return byName.get(name);
  }

  /** Returns a database number above all numbers that stores have ever used. */
  public int unusedNumber() {
    return unusedNumber;
  }

  /** Whether this exact store has been dropped, judged by its ID rather than its name or number. */
  public boolean hasDropped(StoreDefinition store) {
    return tombstones.contains(Long.toString(store.id()));
  }

  /** Whether a different store already has the given store's name or database number. */
  public boolean conflictsWith(StoreDefinition store) {
    StoreDefinition named = find(store.name());
    return named == null ? at(store.number()) != null : named.number() != store.number();
  }

  /**
   * Whether the list of dropped stores' tombstones is full, so that the next {@link #drop} would
   * discard the oldest.
   */
  public boolean isFullOfTombstones() {
    return tombstones.size() >= TOMBSTONES_MAX;
  }

  /** Returns the shared topology entries that create a store or change its options. */
  public Map<String, String> put(StoreDefinition store) {
    return Map.of(STORE + store.number(), store.text());
  }

  /** Returns the shared topology entries that drop a store and record its tombstone. */
  public Map<String, String> drop(StoreDefinition store) {
    List<String> ids =
        new ArrayList<>(tombstones.subList(isFullOfTombstones() ? 1 : 0, tombstones.size()));
    ids.add(Long.toString(store.id()));
    return Map.of(STORE + store.number(), "", TOMBSTONES, String.join(" ", ids));
  }

  /**
   * Returns a topology change that sets the given store entries. It is refused if the stores have
   * changed since this revision.
   */
  public TopologyChange.Share change(Map<String, String> entries, String nextRevision) {
    Map<String, String> values = new HashMap<>(entries);
    values.put(REVISION, nextRevision);
    return new TopologyChange.Share(values, Map.of(REVISION, revision));
  }
}
