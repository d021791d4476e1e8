package io.hydrion.persistence.rdb;

import io.hydrion.store.TypeRegistry;
import java.util.Map;
import java.util.TreeMap;
import java.util.stream.Collectors;

/** Counts the keys of a file whose module types we lack. */
final class UnknownTypes {
  /** Further types are counted together. */
  private static final int NAMED_MAX = 20;

  private final TypeRegistry known;
  private final Map<String, Long> counts = new TreeMap<>();

  UnknownTypes(TypeRegistry known) {
    this.known = known;
  }

  /** Counts a key unless its type is known, and returns whether it has. */
  boolean add(String module, int version) {
    if (known.objectType(module, version) != null) {
      return false;
    }
    String name = "'" + module + "' version " + version;
    counts.merge(
        counts.size() < NAMED_MAX || counts.containsKey(name) ? name : "other types",
        1L,
        Long::sum);
    return true;
  }

  boolean isEmpty() {
    return counts.isEmpty();
  }

  /** Names the types with their counts. */
  @Override
  public String toString() {
    return counts.entrySet().stream()
        .map(type -> type.getValue() + " of " + type.getKey())
        .collect(Collectors.joining(", ", "keys of module types that are not supported: ", ""));
  }
}
