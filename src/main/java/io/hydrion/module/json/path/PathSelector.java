package io.hydrion.module.json.path;

import io.hydrion.memory.Budget;
import io.hydrion.module.json.FlatJson;
import io.hydrion.module.json.Json;
import io.hydrion.module.json.JsonCursor;
import io.hydrion.module.json.JsonKind;
import java.util.ArrayDeque;
import java.util.Deque;
import java.util.List;
import java.util.function.Consumer;

/** A step of a path, which leads from one value to any number of others. */
sealed interface PathSelector {
  /**
   * The context shared by all steps while a path is evaluated: the document root and the budget.
   */
  record Search(Json root, Budget budget) {
    /**
     * Applies the path steps starting at index {@code first}, and passes each match to the
     * consumer.
     */
    void follow(List<PathSelector> steps, int first, PathMatch from, Consumer<PathMatch> to) {
      budget.spend(Json.VISIT_STEPS);
      if (first == steps.size()) {
        to.accept(from);
      } else if (from.value().kind().isContainer()) {
        steps.get(first).select(from, this, next -> follow(steps, first + 1, next, to));
      }
    }

    JsonCursor members(PathMatch of) {
      budget.spend(Json.VISIT_STEPS);
      return new JsonCursor(of.value(), budget);
    }
  }

  /** Passes each value that this path step selects from an array or object to the consumer. */
  void select(PathMatch from, Search search, Consumer<PathMatch> to);

  /** The JSONPath member selector: {@code .name} or {@code ['name']}. */
  record Name(FlatJson name) implements PathSelector {
    @Override
    public void select(PathMatch from, Search search, Consumer<PathMatch> to) {
      search.budget().spend(name.length());
      JsonCursor member = search.members(from);
      if (member.find(name)) {
        to.accept(from.child(member));
      }
    }
  }

  /**
   * The JSONPath selector {@code [index]}. A negative index counts from the end, and is clamped to
   * the first element.
   */
  record Index(int index) implements PathSelector {
    @Override
    public void select(PathMatch from, Search search, Consumer<PathMatch> to) {
      if (from.value().kind() == JsonKind.ARRAY) {
        JsonCursor element = search.members(from);
        element.skipUntil(fromStart(index, from, search));
        if (element.next()) {
          to.accept(from.child(element));
        }
      }
    }
  }

  /** The JSONPath slice selector {@code [start:end:step]}. The step is positive. */
  record Slice(int start, int end, int step) implements PathSelector {
    @Override
    public void select(PathMatch from, Search search, Consumer<PathMatch> to) {
      int limit = from.value().kind() == JsonKind.ARRAY ? fromStart(end, from, search) : 0;
      JsonCursor element = search.members(from);
      for (long at = fromStart(start, from, search); at < limit; at += step) {
        element.skipUntil((int) at);
        if (!element.next()) {
          return;
        }
        to.accept(from.child(element));
      }
    }
  }

  private static int fromStart(int index, PathMatch array, Search search) {
    return index < 0 ? Math.max(0, index + array.value().size(search.budget())) : index;
  }

  /**
   * The JSONPath filter selector {@code [?(condition)]}. The wildcard {@code *} is a filter whose
   * condition is always true.
   */
  record Filter(PathCondition condition) implements PathSelector {
    static final Filter WILDCARD = new Filter((value, search) -> true);

    @Override
    public void select(PathMatch from, Search search, Consumer<PathMatch> to) {
      for (JsonCursor member = search.members(from); member.next(); ) {
        if (condition.holds(member.value(), search)) {
          to.accept(from.child(member));
        }
      }
    }
  }

  /** The JSONPath union selector {@code [a,b]}. */
  record Union(List<PathSelector> selectors) implements PathSelector {
    @Override
    public void select(PathMatch from, Search search, Consumer<PathMatch> to) {
      search.budget().spend((long) Json.VISIT_STEPS * selectors.size());
      for (PathSelector selector : selectors) {
        selector.select(from, search, to);
      }
    }
  }

  /**
   * The JSONPath recursive descent {@code ..}, which applies a selector to a value and then to all
   * its descendants.
   */
  record Descendants(PathSelector selector) implements PathSelector {
    private record Level(PathMatch container, JsonCursor member) {}

    // Iterates instead of recursing to save stack space: each nested filter could start another
    // descent from the root.
    @Override
    public void select(PathMatch from, Search search, Consumer<PathMatch> to) {
      selector.select(from, search, to);
      Deque<Level> levels = new ArrayDeque<>();
      levels.push(new Level(from, search.members(from)));
      while (levels.peek() instanceof Level(PathMatch container, JsonCursor member)) {
        if (!member.next()) {
          levels.pop();
        } else if (member.value().kind().isContainer()) {
          PathMatch child = container.child(member);
          selector.select(child, search, to);
          levels.push(new Level(child, search.members(child)));
        }
      }
    }
  }
}
