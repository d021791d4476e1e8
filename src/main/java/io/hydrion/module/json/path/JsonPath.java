package io.hydrion.module.json.path;

import io.hydrion.memory.Budget;
import io.hydrion.module.json.FlatJson;
import io.hydrion.module.json.Json;
import io.hydrion.module.json.JsonException;
import io.hydrion.module.json.JsonKind;
import io.hydrion.module.json.JsonOperations;
import java.util.List;
import java.util.function.Consumer;
import org.jspecify.annotations.Nullable;

/**
 * A JSONPath, which begins with {@code $}, or a path in RedisJSON's legacy syntax. Only the shared
 * instances for the root path are thread-safe.
 */
public final class JsonPath {
  /*
   * A short path such as $..*..*..* can ask for any amount of work, so evaluation counts its steps.
   * A timeout would make results depend on the load, and a JSONPath library needs an object tree
   * and cannot be bounded.
   */

  /** The maximum length of a path in bytes. */
  public static final int LENGTH_MAX = Json.NAME_MAX;

  public static final JsonPath LEGACY_ROOT = new JsonPath(".", List.of());
  private static final JsonPath ROOT = new JsonPath("$", List.of());

  private final String text;
  private final List<PathSelector> steps;

  private final boolean isLegacy;

  /** The expression that computes the results, or null if the steps select them. */
  private final @Nullable PathOperand projection;

  private JsonPath(String text, List<PathSelector> steps) {
    this(text, steps, isLegacy(text), null);
  }

  private JsonPath(
      String text, List<PathSelector> steps, boolean isLegacy, @Nullable PathOperand projection) {
    this.isLegacy = isLegacy;
    this.projection = projection;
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

  /**
   * Like {@link #parse}, but also accepts a projection: an expression such as {@code $.a + 1} or
   * {@code length($.list)}.
   */
  public static JsonPath parseQuery(String text) {
    PathOperand expression = mayBeExpression(text) ? PathParser.tryExpression(text) : null;
    if (expression instanceof PathOperand.Path path) {
      return path.isRelative() || text.endsWith(" ")
          ? parse(text)
          : new JsonPath(text, path.steps(), false, null);
    }
    return expression == null ? parse(text) : new JsonPath(text, List.of(), false, expression);
  }

  /** A quick test that spares most plain paths the slower parser of expressions. */
  private static boolean mayBeExpression(String text) {
    for (int i = 0; i < text.length(); i++) {
      if (" (~+-*/%".indexOf(text.charAt(i)) >= 0) {
        return text.contains("$");
      }
    }
    return false;
  }

  /**
   * Returns whether a path uses the legacy syntax rather than JSONPath. For example, {@code $ref}
   * is a legacy path that names a member.
   */
  public static boolean isLegacy(String text) {
    return !text.equals("$") && !text.startsWith("$.") && !text.startsWith("$[");
  }

  /**
   * Returns whether this path uses the legacy syntax, for which commands reply with one match
   * instead of all.
   */
  public boolean isLegacy() {
    return isLegacy;
  }

  public boolean isRoot() {
    return steps.isEmpty() && projection == null;
  }

  /** Whether the results are computed. They can be read with {@link #forEach}, but not edited. */
  public boolean isProjection() {
    return projection != null;
  }

  /** Calls the consumer for each match of this path in a document. */
  public void forEach(Json document, Budget budget, Consumer<PathMatch> to) {
    PathSelector.Search search = new PathSelector.Search(document, budget);
    if (projection == null) {
      search.follow(steps, 0, PathMatch.root(document), to);
    } else {
      projection.forEach(document, search, value -> to.accept(PathMatch.root(value)));
    }
  }

  /** Finds this path's matches in a document, and returns an editor that can replace them. */
  public PathEdit find(Json document, Budget budget) {
    return new PathEdit(document, this, budget, match -> true);
  }

  /**
   * Adds a member to a document in which this {@linkplain #isStatic static} path has no match.
   *
   * @return the new document; null if the parent object does not exist
   * @throws JsonException unless the path ends with a name
   */
  public @Nullable Json create(Json document, Json value, Budget budget) {
    assert isStatic() : text;
    if (!(steps.getLast() instanceof PathSelector.Name(FlatJson name))) {
      throw new JsonException("array index out of range");
    }
    PathEdit parents = parentObjects(document, budget);
    if (parents.size() == 0) {
      return null;
    }
    Json.checkDepth(steps.size() + value.depth());
    return parents.outermost((i, object) -> JsonOperations.withMember(object, name, value, budget));
  }

  /**
   * Returns whether a value can be set at this path: the path either has a match, or {@link
   * #create} could add one.
   */
  public boolean canSetIn(Json document, Budget budget) {
    return find(document, budget).size() > 0
        || (isStatic()
            && steps.getLast() instanceof PathSelector.Name
            && parentObjects(document, budget).size() > 0);
  }

  /** Returns whether this path consists only of member names and array indexes. */
  public boolean isStatic() {
    return steps.stream()
        .allMatch(step -> step instanceof PathSelector.Name || step instanceof PathSelector.Index);
  }

  private PathEdit parentObjects(Json document, Budget budget) {
    JsonPath parent = new JsonPath(text, steps.subList(0, steps.size() - 1));
    return new PathEdit(document, parent, budget, match -> match.value().kind() == JsonKind.OBJECT);
  }

  /** The JSONPath that a legacy path stands for. */
  public JsonPath modern() {
    if (!isLegacy()) {
      return this;
    }
    return isRoot() ? ROOT : new JsonPath((text.startsWith(".") ? "$" : "$.") + text, steps);
  }

  @Override
  public String toString() {
    return text;
  }
}
