package io.hydrion.module.search.suggest;

import io.hydrion.util.SeededHash;
import org.jspecify.annotations.Nullable;

/**
 * An immutable treap of suggestions, ordered by their text (Seidel and Aragon, "Randomized Search
 * Trees", 1996); null is the empty one. Priorities are seeded hashes, so its depth is logarithmic
 * whatever a client adds.
 *
 * @param scoreMax the highest score in this tree
 * @param lengthMin the length of its shortest folded text
 */
record SuggestionTree(
    Suggestion entry,
    int priority,
    @Nullable SuggestionTree left,
    @Nullable SuggestionTree right,
    float scoreMax,
    int lengthMin) {

  private static SuggestionTree of(
      Suggestion entry,
      int priority,
      @Nullable SuggestionTree left,
      @Nullable SuggestionTree right) {
    float score = entry.score();
    int length = entry.folded().length();
    if (left != null) {
      score = Math.max(score, left.scoreMax);
      length = Math.min(length, left.lengthMin);
    }
    if (right != null) {
      score = Math.max(score, right.scoreMax);
      length = Math.min(length, right.lengthMin);
    }
    return new SuggestionTree(entry, priority, left, right, score, length);
  }

  private SuggestionTree with(@Nullable SuggestionTree newLeft, @Nullable SuggestionTree newRight) {
    return of(entry, priority, newLeft, newRight);
  }

  /**
   * Returns the first entry whose text is greater than or equal to that of {@code from}, or null if
   * there is none.
   */
  static @Nullable Suggestion ceiling(@Nullable SuggestionTree tree, Suggestion from) {
    Suggestion found = null;
    for (SuggestionTree at = tree; at != null; ) {
      boolean isBefore = Suggestion.BY_TEXT.compare(at.entry, from) < 0;
      found = isBefore ? found : at.entry;
      at = isBefore ? at.right : at.left;
    }
    return found;
  }

  /** Adds an entry, in place of any with the same text. */
  static SuggestionTree put(@Nullable SuggestionTree tree, Suggestion entry) {
    if (tree == null) {
      return of(entry, (int) SeededHash.of(entry.text()), null, null);
    }
    int order = Suggestion.BY_TEXT.compare(entry, tree.entry);
    if (order == 0) {
      return of(entry, tree.priority, tree.left, tree.right);
    }
    SuggestionTree child = put(order < 0 ? tree.left : tree.right, entry);
    if (child.priority <= tree.priority) {
      return order < 0 ? tree.with(child, tree.right) : tree.with(tree.left, child);
    }
    return order < 0
        ? child.with(child.left, tree.with(child.right, tree.right))
        : child.with(tree.with(tree.left, child.left), child.right);
  }

  static @Nullable SuggestionTree remove(@Nullable SuggestionTree tree, Suggestion entry) {
    if (tree == null) {
      return null;
    }
    int order = Suggestion.BY_TEXT.compare(entry, tree.entry);
    if (order == 0) {
      return join(tree.left, tree.right);
    }
    return order < 0
        ? tree.with(remove(tree.left, entry), tree.right)
        : tree.with(tree.left, remove(tree.right, entry));
  }

  private static @Nullable SuggestionTree join(
      @Nullable SuggestionTree low, @Nullable SuggestionTree high) {
    if (low == null || high == null) {
      return low == null ? high : low;
    }
    return low.priority >= high.priority
        ? low.with(low.left, join(low.right, high))
        : high.with(join(low, high.left), high.right);
  }
}
