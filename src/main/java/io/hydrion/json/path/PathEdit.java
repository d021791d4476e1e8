package io.hydrion.json.path;

import io.hydrion.json.Json;
import io.hydrion.json.JsonBudget;
import io.hydrion.json.JsonBuilder;
import io.hydrion.json.JsonCursor;
import java.util.ArrayList;
import java.util.Arrays;
import java.util.List;
import java.util.Objects;
import org.jspecify.annotations.Nullable;

/** Makes the successor of a document, in which matches are replaced, in one pass. */
public final class PathEdit {
  /** What becomes of a match. */
  @FunctionalInterface
  public interface Change {
    /**
     * Returns the new value: the old one to keep it, or null to delete a member.
     *
     * @param match its index in the list of matches
     */
    @Nullable Json apply(int match, Json value);
  }

  private static final class Target {
    static final int OVERHEAD = 48;

    final int match;
    final int[] location;

    Target(int match, int[] location) {
      this.match = match;
      this.location = location;
    }
  }

  /** In the order of the document, so a value is followed by those within it. */
  private final List<Target> targets = new ArrayList<>();

  private final boolean changesAll;
  private final JsonBudget budget;
  private final Change change;

  private PathEdit(List<PathMatch> matches, boolean changesAll, JsonBudget budget, Change change) {
    this.changesAll = changesAll;
    this.budget = budget;
    this.change = change;
    for (PathMatch match : matches) {
      budget.spend(2L * JsonBudget.VISIT + match.depth());
      budget.hold(Target.OVERHEAD + (long) Integer.BYTES * match.depth());
      targets.add(new Target(targets.size(), match.location()));
    }
    targets.sort((a, b) -> Arrays.compare(a.location, b.location));
  }

  /**
   * Changes each match as often as it is listed, and after the matches within it.
   *
   * @return the same document if nothing has changed
   */
  public static Json all(Json document, List<PathMatch> matches, JsonBudget budget, Change change) {
    return new PathEdit(matches, true, budget, change).edit(document);
  }

  /** As {@link #all}, but changes each match once, and none that is within another. */
  public static Json outermost(
      Json document, List<PathMatch> matches, JsonBudget budget, Change change) {
    return new PathEdit(matches, false, budget, change).edit(document);
  }

  private Json edit(Json document) {
    return Objects.requireNonNull(edit(document, 0, 0, targets.size()));
  }

  /** Applies a range of the targets, which are this value or within it. */
  private @Nullable Json edit(Json value, int depth, int from, int to) {
    int inner = from;
    while (inner < to && targets.get(inner).location.length == depth) {
      inner++;
    }
    if (inner > from && !changesAll) {
      return change.apply(targets.get(from).match, value);
    }
    Json result = inner < to ? editMembers(value, depth, inner, to) : value;
    for (int i = from; i < inner && result != null; i++) {
      result = change.apply(targets.get(i).match, result);
    }
    return result;
  }

  @SuppressWarnings("ReferenceEquality")
  private Json editMembers(Json container, int depth, int from, int to) {
    JsonBuilder result = new JsonBuilder(container.kind(), budget);
    JsonCursor member = new JsonCursor(container, budget);
    boolean hasChanged = false;
    for (int start = from, end = from; start < to; start = end) {
      int index = targets.get(start).location[depth];
      while (end < to && targets.get(end).location[depth] == index) {
        end++;
      }
      member.copyUntil(index, result);
      member.next();
      Json old = member.value();
      Json edited = edit(old, depth + 1, start, end);
      hasChanged |= edited != old;
      if (edited != null) {
        member.copyWith(edited, result);
      }
    }
    member.copyRest(result);
    return hasChanged ? result.build() : container;
  }
}
