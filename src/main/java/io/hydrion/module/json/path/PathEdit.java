package io.hydrion.module.json.path;

import io.hydrion.memory.Budget;
import io.hydrion.module.json.Json;
import io.hydrion.module.json.JsonBuilder;
import io.hydrion.module.json.JsonCursor;
import io.hydrion.module.json.PagedInts;
import it.unimi.dsi.fastutil.Arrays;
import java.util.Objects;
import java.util.function.Predicate;
import org.jspecify.annotations.Nullable;

/** Builds a copy of a JSON document in which the matches of a path are replaced, in one pass. */
public final class PathEdit {
  /** Computes the replacement for a value that a path has matched. */
  @FunctionalInterface
  public interface Change {
    /**
     * Returns the replacement for a matched value: the old value to keep it, or null to delete the
     * member.
     *
     * @param match the zero-based number of the match, in the order found
     */
    @Nullable Json apply(int match, Json value);
  }

  private record Pass(Change change, boolean changesAll) {}

  /**
   * Terminates the list of child indexes that locates a match. It is less than any index, so a
   * container sorts before the values inside it.
   */
  private static final int END = -1;

  private final Json document;
  private final Budget budget;

  /**
   * The locations of all path matches. Each consists of the match's number, the child indexes that
   * lead to it from the document root, and {@link #END}.
   */
  private final PagedInts locations;

  /** The offset of each path match in {@link #locations}, sorted in document order. */
  private final PagedInts targets;

  /**
   * Finds the matches of a path that pass a filter. Each match uses 12 bytes, plus 4 per nesting
   * level.
   */
  public PathEdit(Json document, JsonPath path, Budget budget, Predicate<PathMatch> filter) {
    this.document = document;
    this.budget = budget;
    locations = new PagedInts(budget);
    targets = new PagedInts(budget);
    path.forEach(
        document,
        budget,
        match -> {
          if (filter.test(match)) {
            add(match);
          }
        });
    Arrays.mergeSort(0, size(), this::compare, this::swap);
  }

  private void add(PathMatch match) {
    budget.spend(2L * Json.VISIT_STEPS + match.depth());
    targets.add(locations.size());
    locations.add(size() - 1);
    for (int index : match.location()) {
      locations.add(index);
    }
    locations.add(END);
  }

  private int numberOf(int target) {
    return locations.get(targets.get(target));
  }

  private int indexOf(int target, int depth) {
    return locations.get(targets.get(target) + 1 + depth);
  }

  private int compare(int a, int b) {
    int depth = 0;
    while (indexOf(a, depth) == indexOf(b, depth) && indexOf(a, depth) != END) {
      depth++;
    }
    return Integer.compare(indexOf(a, depth), indexOf(b, depth));
  }

  private void swap(int a, int b) {
    budget.spend(1);
    int old = targets.get(a);
    targets.set(a, targets.get(b));
    targets.set(b, old);
  }

  /** The number of matches. */
  public int size() {
    return targets.size();
  }

  /**
   * Applies a change to every match, nested matches first. A value that matched several times is
   * changed that many times.
   *
   * @return the new document, or the same instance if nothing has changed
   */
  public Json all(Change change) {
    return Objects.requireNonNull(edit(document, 0, 0, size(), new Pass(change, true)));
  }

  /**
   * Applies a change like {@link #all}, but only once per matched value, and skips matches nested
   * inside another match.
   */
  public Json outermost(Change change) {
    return Objects.requireNonNull(edit(document, 0, 0, size(), new Pass(change, false)));
  }

  /**
   * Applies the change to the matches numbered {@code from} to {@code to} in document order, each
   * of which is {@code value} itself or nested inside it.
   */
  private @Nullable Json edit(Json value, int depth, int from, int to, Pass pass) {
    int inner = from;
    while (inner < to && indexOf(inner, depth) == END) {
      inner++;
    }
    if (inner > from && !pass.changesAll) {
      return pass.change.apply(numberOf(from), value);
    }
    Json result = inner < to ? editMembers(value, depth, inner, to, pass) : value;
    for (int i = from; i < inner && result != null; i++) {
      result = pass.change.apply(numberOf(i), result);
    }
    return result;
  }

  private Json editMembers(Json container, int depth, int from, int to, Pass pass) {
    JsonBuilder result = new JsonBuilder(container.kind(), budget);
    JsonCursor member = new JsonCursor(container, budget);
    boolean hasChanged = false;
    for (int start = from, end = from; start < to; start = end) {
      int index = indexOf(start, depth);
      while (end < to && indexOf(end, depth) == index) {
        end++;
      }
      member.copyUntil(index, result);
      member.next();
      Json old = member.value();
      Json edited = edit(old, depth + 1, start, end, pass);
      hasChanged |= edited != old;
      if (edited != null) {
        member.copyWith(edited, result);
      }
    }
    member.copyRest(result);
    return hasChanged ? result.build() : container;
  }
}
