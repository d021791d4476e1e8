package io.hydrion.json.path;

import io.hydrion.json.FlatJson;
import io.hydrion.json.Json;
import io.hydrion.json.JsonBudget;
import io.hydrion.json.JsonException;
import io.hydrion.json.JsonKind;
import io.hydrion.json.JsonOperations;
import java.util.ArrayList;
import java.util.List;
import java.util.function.Consumer;
import org.jspecify.annotations.Nullable;

/** A JSONPath, which begins with {@code $}, or a legacy path. Only the roots are thread-safe. */
public final class JsonPath {
  /** The maximum length of a path in bytes. */
  public static final int LENGTH_MAX = Json.NAME_MAX;

  public static final JsonPath LEGACY_ROOT = new JsonPath(".", List.of());
  private static final JsonPath ROOT = new JsonPath("$", List.of());

  /** The heap for a {@link PathMatch} with its value, and again for what a command makes of it. */
  private static final int MATCH_BYTES = 56;

  private final String text;
  private final List<PathSelector> steps;

  private JsonPath(String text, List<PathSelector> steps) {
    this.text = text;
    this.steps = steps;
  }

  /**
   * Parses a path.
   *
   * @throws JsonException when it is invalid
   */
  public static JsonPath parse(String text) {
    return switch (text) {
      case "$" -> ROOT;
      case "." -> LEGACY_ROOT;
      default -> new JsonPath(text, PathParser.parse(text, isLegacy(text)));
    };
  }

  /** Whether a text is no JSONPath. {@code $ref}, for one, is the name of a member. */
  public static boolean isLegacy(String text) {
    return !text.equals("$") && !text.startsWith("$.") && !text.startsWith("$[");
  }

  /** Whether commands reply for one match instead of all. */
  public boolean isLegacy() {
    return isLegacy(text);
  }

  public boolean isRoot() {
    return steps.isEmpty();
  }

  /** Passes on the matches in a document. */
  public void forEach(Json document, JsonBudget budget, Consumer<PathMatch> to) {
    new PathSelector.Search(document, budget).follow(steps, 0, PathMatch.root(document), to);
  }

  /** The matches in a document. */
  public List<PathMatch> find(Json document, JsonBudget budget) {
    List<PathMatch> matches = new ArrayList<>();
    forEach(
        document,
        budget,
        match -> {
          budget.hold(
              MATCH_BYTES * (1L + unshared(match, matches.isEmpty() ? null : matches.getLast())));
          matches.add(match);
        });
    return matches;
  }

  /** How many of a match and its ancestors are not held by the previous match. */
  @SuppressWarnings("ReferenceEquality")
  private static int unshared(PathMatch match, @Nullable PathMatch previous) {
    int count = 0;
    PathMatch held = previous;
    for (PathMatch own = match; own != null && own != held; ) {
      if (held != null && held.depth() > own.depth()) {
        held = held.parent();
      } else {
        own = own.parent();
        count++;
      }
    }
    return count;
  }

  /**
   * Adds a member to a document in which this path has no match.
   *
   * @return the new document; null if it has no object for the member
   * @throws JsonException unless the path has only names and indexes, and ends with a name
   */
  public @Nullable Json create(Json document, Json value, JsonBudget budget) {
    if (!isStatic()) {
      throw new JsonException("wrong static path");
    }
    if (!(steps.getLast() instanceof PathSelector.Name(FlatJson name))) {
      throw new JsonException("array index out of range");
    }
    List<PathMatch> parents = parentObjects(document, budget);
    if (parents.isEmpty()) {
      return null;
    }
    Json.checkDepth(steps.size() + value.depth());
    return PathEdit.outermost(
        document,
        parents,
        budget,
        (i, object) -> JsonOperations.withMember(object, name, value, budget));
  }

  /** Whether a value can be set here: there is a match, or {@link #create} would make one. */
  public boolean hasPlaceIn(Json document, JsonBudget budget) {
    return !find(document, budget).isEmpty()
        || (isStatic()
            && steps.getLast() instanceof PathSelector.Name
            && !parentObjects(document, budget).isEmpty());
  }

  private boolean isStatic() {
    return steps.stream()
        .allMatch(step -> step instanceof PathSelector.Name || step instanceof PathSelector.Index);
  }

  private List<PathMatch> parentObjects(Json document, JsonBudget budget) {
    List<PathMatch> parents =
        new JsonPath(text, steps.subList(0, steps.size() - 1)).find(document, budget);
    parents.removeIf(parent -> parent.value().kind() != JsonKind.OBJECT);
    return parents;
  }

  @Override
  public String toString() {
    return text;
  }
}
