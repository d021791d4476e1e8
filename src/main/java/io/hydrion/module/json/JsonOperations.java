package io.hydrion.module.json;

import io.hydrion.memory.Budget;
import java.util.Arrays;
import java.util.HashMap;
import java.util.HashSet;
import java.util.LinkedHashMap;
import java.util.Map;
import java.util.Set;

/**
 * Operations on JSON values, such as concatenating, slicing and merging. They never modify their
 * inputs.
 */
public final class JsonOperations {
  /** The estimated heap size of a hash map entry for one object member, in bytes. */
  private static final int ENTRY_BYTES = 112;

  /**
   * A merge patch with at least this many members is applied in one pass instead of member by
   * member.
   */
  private static final int LARGE_PATCH = 16;

  private JsonOperations() {}

  /** An empty object, array or string. */
  public static Json empty(JsonKind kind) {
    return new FlatJson(LongJson.delimiters(kind));
  }

  /** Concatenates two strings or two arrays. */
  public static Json concat(Json first, Json second, Budget budget) {
    JsonBuilder result = new JsonBuilder(first.kind(), budget);
    result.addAll(first);
    result.addAll(second);
    return result.build();
  }

  /** Returns the array elements from index {@code from} (inclusive) to {@code to} (exclusive). */
  public static Json slice(Json array, int from, int to, Budget budget) {
    JsonBuilder result = new JsonBuilder(array.kind(), budget);
    JsonCursor elements = new JsonCursor(array, budget);
    elements.skipUntil(from);
    elements.copyUntil(to, result);
    return result.build();
  }

  /**
   * Returns a copy of an array or object in which a range of members is replaced by the members of
   * {@code inserted}.
   */
  public static Json splice(Json container, int from, int to, Json inserted, Budget budget) {
    JsonBuilder result = new JsonBuilder(container.kind(), budget);
    JsonCursor members = new JsonCursor(container, budget);
    members.copyUntil(from, result);
    result.addAll(inserted);
    members.skipUntil(to);
    members.copyRest(result);
    return result.build();
  }

  /**
   * Returns a copy of an object with one member added. The name must not exist in the object yet.
   */
  public static Json withMember(Json object, FlatJson name, Json value, Budget budget) {
    JsonBuilder result = new JsonBuilder(JsonKind.OBJECT, budget);
    result.addAll(object);
    result.add(name, value);
    return result.build();
  }

  /** Applies a merge patch (RFC 7396). */
  public static Json merge(Json target, Json patch, Budget budget) {
    if (patch.kind() != JsonKind.OBJECT) {
      return patch;
    }
    Json result = target.kind() == JsonKind.OBJECT ? target : empty(JsonKind.OBJECT);
    if (result instanceof FlatJson || patch.size(budget) >= LARGE_PATCH) {
      return mergeInOnePass(result, patch, budget);
    }
    for (JsonCursor change = new JsonCursor(patch, budget); change.next(); ) {
      JsonCursor old = new JsonCursor(result, budget);
      boolean exists = old.find(change.name());
      JsonBuilder member = new JsonBuilder(JsonKind.OBJECT, budget);
      addMerged(
          member, change.name(), exists ? old.value() : Json.ofNull(), change.value(), budget);
      int end = old.index() + 1;
      result = splice(result, exists ? end - 1 : end, end, member.build(), budget);
    }
    return result;
  }

  private static Json mergeInOnePass(Json target, Json patch, Budget budget) {
    Map<FlatJson, Json> changes = new LinkedHashMap<>();
    for (JsonCursor change = new JsonCursor(patch, budget); change.next(); ) {
      budget.spend(4 * Json.VISIT_STEPS);
      budget.reserve(ENTRY_BYTES);
      changes.put(change.name(), change.value());
    }
    long held = (long) ENTRY_BYTES * changes.size();
    JsonBuilder result = new JsonBuilder(JsonKind.OBJECT, budget);
    for (JsonCursor old = new JsonCursor(target, budget); old.next(); ) {
      Json change = changes.remove(old.name());
      if (change != null) {
        addMerged(result, old.name(), old.value(), change, budget);
      } else {
        result.add(old.name(), old.value());
      }
    }
    changes.forEach((name, change) -> addMerged(result, name, Json.ofNull(), change, budget));
    budget.release(held);
    return result.build();
  }

  private static void addMerged(
      JsonBuilder to, FlatJson name, Json old, Json change, Budget budget) {
    if (change.kind() != JsonKind.NULL) {
      to.add(name, merge(old, change, budget));
    }
  }

  /**
   * Removes duplicate names from a newly parsed object: each name keeps its first position and its
   * last value. Only names that a Bloom filter flags as possible duplicates are tracked, since a
   * set of all names would be larger than the object.
   */
  static Json withoutDuplicates(Json object, int size, Budget budget) {
    if (size < 2) {
      return object;
    }
    long filterBytes = (long) Long.BYTES * NameFilter.words(size);
    budget.reserve(filterBytes);
    long[] seen = new long[NameFilter.words(size)];
    Map<FlatJson, Json> suspects = new HashMap<>();
    for (JsonCursor member = new JsonCursor(object, budget); member.next(); ) {
      long hash = member.name().hash();
      if (NameFilter.mayContain(seen, hash)
          && suspects.put(member.name(), member.value()) == null) {
        budget.reserve(2 * ENTRY_BYTES);
      }
      NameFilter.add(seen, hash);
    }
    Json result = suspects.isEmpty() ? object : withLastValues(object, suspects, budget);
    budget.release(filterBytes + 2L * ENTRY_BYTES * suspects.size());
    return result;
  }

  private static Json withLastValues(Json object, Map<FlatJson, Json> last, Budget budget) {
    JsonBuilder result = new JsonBuilder(JsonKind.OBJECT, budget);
    JsonCursor kept = new JsonCursor(object, budget);
    Set<FlatJson> placed = new HashSet<>();
    for (JsonCursor member = new JsonCursor(object, budget); member.next(); ) {
      Json value = last.get(member.name());
      if (value != null) {
        boolean isFirst = placed.add(member.name());
        if (!isFirst || !value.equals(member.value())) {
          kept.copyUntil(member.index(), result);
          kept.skipUntil(member.index() + 1);
          if (isFirst) {
            result.add(member.name(), value);
          }
        }
      }
    }
    kept.copyRest(result);
    return result.build();
  }

  /**
   * Returns whether two JSON values are equal, ignoring the order of object members. 1 and 1.0 are
   * not equal.
   */
  public static boolean areEqual(Json a, Json b, Budget budget) {
    budget.spend(Json.VISIT_STEPS);
    JsonKind kind = a.kind();
    if (a.length() != b.length() || kind != b.kind()) {
      return false;
    } else if (kind == JsonKind.STRING) {
      return Arrays.equals(JsonStrings.content(a, budget), JsonStrings.content(b, budget));
    } else if (!kind.isContainer()) {
      return a.equals(b);
    }
    JsonCursor parallel = new JsonCursor(b, budget);
    for (JsonCursor member = new JsonCursor(a, budget); member.next(); ) {
      JsonCursor other = parallel;
      boolean exists = other.next();
      if (exists && kind == JsonKind.OBJECT && !member.name().equals(other.name())) {
        other = new JsonCursor(b, budget);
        exists = other.find(member.name());
      }
      if (!exists || !areEqual(member.value(), other.value(), budget)) {
        return false;
      }
    }
    return true; // both JSON texts have the same length, so the second value has no extra members
  }
}
