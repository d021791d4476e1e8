package io.hydrion.module.search.suggest;

import io.hydrion.memory.Budget;
import io.hydrion.module.search.suggest.SuggestionDictionary.Match;
import io.hydrion.protocol.CommandError;
import io.hydrion.util.Bytes;
import java.util.Arrays;
import java.util.Comparator;
import java.util.List;
import java.util.TreeSet;
import org.jspecify.annotations.Nullable;

/**
 * One search for the best completions, by branch and bound: a subtree is skipped when its highest
 * score and its shortest text together could not beat what has been found.
 */
final class SuggestionSearch {
  /** The most subtrees that a search may visit. */
  private static final int STEPS_MAX = 500_000;

  /**
   * The work steps charged for finding the next letter that can follow a prefix in a fuzzy search.
   */
  private static final int STEPS_PER_LETTER = 16;

  /** The steps of a {@link Budget} that one step of this search takes. */
  private static final long BUDGET_STEPS = 16;

  private static final double TYPO_FACTOR = Math.exp(-2);
  private static final Comparator<Match> BEST_FIRST =
      Comparator.<Match>comparingDouble(match -> 0.0 - match.score())
          .thenComparing(Match::suggestion, Suggestion.BY_TEXT);

  private final @Nullable SuggestionTree root;
  private final Suggestion query;
  private final int queryBytes;
  private final long max;
  private final Budget budget;
  private final TreeSet<Match> best = new TreeSet<>(BEST_FIRST);
  private int steps;

  SuggestionSearch(@Nullable SuggestionTree root, byte[] prefix, long max, Budget budget) {
    this.budget = budget;
    this.root = root;
    this.max = max;
    queryBytes = prefix.length;
    String folded = Suggestion.fold(prefix);
    query = new Suggestion(Bytes.utf8(folded), folded, 0, Bytes.EMPTY);
  }

  List<Match> run(boolean isFuzzy) {
    String prefix = query.folded();
    Suggestion same = SuggestionTree.ceiling(root, query);
    if (same != null && same.folded().equals(prefix)) {
      // Add an exact match up front. Its score is boosted, so pruning subtrees by their stored
      // scores could miss it.
      offer(same);
    }
    visit(root, prefix, 1, null);
    for (int i = 0; isFuzzy && i < prefix.length(); i++) {
      visitTypos(prefix.substring(0, i), prefix.substring(i));
    }
    return List.copyOf(best);
  }

  /**
   * Searches the prefixes with one typo at the start of {@code tail}: a deleted, replaced or
   * inserted letter.
   */
  private void visitTypos(String head, String tail) {
    String rest = tail.substring(1);
    visit(root, head + rest, TYPO_FACTOR, null);
    for (int letter = 0; letter <= Character.MAX_VALUE && !rest.isEmpty(); letter++) {
      spend(STEPS_PER_LETTER);
      Suggestion from = new Suggestion(Bytes.EMPTY, head + (char) letter, 0, Bytes.EMPTY);
      Suggestion next = SuggestionTree.ceiling(root, from);
      if (next == null || !next.folded().startsWith(head)) {
        return;
      }
      letter = next.folded().charAt(head.length());
      visit(root, head + (char) letter + rest, TYPO_FACTOR, null);
      visit(root, head + (char) letter + tail, TYPO_FACTOR, null);
    }
  }

  /**
   * Considers the subtree's entries that start with a prefix as candidates for the result.
   *
   * @param before an entry that sorts before the whole subtree, if one is known
   */
  private void visit(
      @Nullable SuggestionTree tree, String prefix, double factor, @Nullable Suggestion before) {
    if (tree == null || canPrune(bound(tree, factor), before)) {
      return;
    }
    spend(1);
    Suggestion entry = tree.entry();
    if (entry.folded().startsWith(prefix)) {
      offer(entry);
      if (bound(tree.right(), factor) > bound(tree.left(), factor)) {
        visit(tree.right(), prefix, factor, entry);
        visit(tree.left(), prefix, factor, before);
      } else {
        visit(tree.left(), prefix, factor, before);
        visit(tree.right(), prefix, factor, entry);
      }
    } else if (entry.folded().compareTo(prefix) < 0) {
      visit(tree.right(), prefix, factor, entry);
    } else {
      visit(tree.left(), prefix, factor, before);
    }
  }

  /** Returns the number of work steps that this search has used. */
  int steps() {
    return steps;
  }

  private void spend(int more) {
    budget.spend(BUDGET_STEPS * more);
    steps += more;
    if (steps > STEPS_MAX) {
      throw new CommandError("ERR too much work for one command; use a longer prefix or lower MAX");
    }
  }

  private boolean canPrune(float bound, @Nullable Suggestion before) {
    if (best.size() < max) {
      return false;
    }
    Match worst = best.last();
    return bound < worst.score()
        || (bound == worst.score()
            && before != null
            && Suggestion.BY_TEXT.compare(before, worst.suggestion()) >= 0);
  }

  private float bound(@Nullable SuggestionTree tree, double factor) {
    return tree == null
        ? Float.NEGATIVE_INFINITY
        : score(Math.max(0, tree.scoreMax()), factor, Math.max(tree.lengthMin(), queryBytes));
  }

  private float score(float weight, double factor, int length) {
    return (float) ((float) (weight * factor) / Math.sqrt(1 + Math.abs(length - queryBytes)));
  }

  private void offer(Suggestion entry) {
    float weight = Arrays.equals(entry.text(), query.text()) ? 0x1p31f : entry.score();
    double factor = entry.folded().startsWith(query.folded()) ? 1 : TYPO_FACTOR;
    best.add(new Match(entry, score(weight, factor, entry.folded().length())));
    if (best.size() > max) {
      best.pollLast();
    }
  }
}
