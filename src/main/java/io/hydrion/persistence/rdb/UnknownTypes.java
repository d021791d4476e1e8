package io.hydrion.persistence.rdb;

import io.hydrion.store.TypeRegistry;
import java.util.Map;
import java.util.TreeMap;
import java.util.stream.Collectors;

/** Counts the keys in an RDB file that have unsupported module types. */
final class UnknownTypes {
  /**
   * The maximum number of unsupported types that are reported by name. Further types are counted
   * together.
   */
  private static final int NAMED_MAX = 20;

  private final TypeRegistry known;
  private final Map<String, Long> counts = new TreeMap<>();

  UnknownTypes(TypeRegistry known) {
    this.known = known;
  }

  /** Counts a key if its module type is unsupported, and returns whether it was counted. */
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

  /** Lists the unsupported module types with their key counts. */
  @Override
  public String toString() {
    return counts.entrySet().stream()
        .map(type -> type.getValue() + " of " + type.getKey())
        .collect(Collectors.joining(", ", "keys of module types that are not supported: ", ""));
  }
}
