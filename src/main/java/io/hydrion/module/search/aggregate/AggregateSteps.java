package io.hydrion.module.search.aggregate;

import static io.hydrion.module.search.aggregate.StepArguments.bad;
import static io.hydrion.module.search.aggregate.StepArguments.property;

import io.hydrion.module.search.aggregate.AggregatePlan.Attribute;
import io.hydrion.module.search.aggregate.AggregatePlan.Load;
import io.hydrion.protocol.CommandError;
import java.util.ArrayList;
import java.util.List;
import java.util.function.Function;
import org.jspecify.annotations.Nullable;

/**
 * Parses and collects the aggregation steps of one command: at most 256 steps, with 256 KB of
 * arguments.
 *
 * <p>As in Redis, SORTBY and LIMIT form one step unless a GROUPBY separates them. That step runs at
 * the position of whichever came first. The later of MAX and LIMIT wins, and without either the
 * step returns ten rows. Unlike in Redis, a second SORTBY may follow one that has a MAX or a LIMIT.
 */
public final class AggregateSteps {
  /** The property name of the score, used both by ADDSCORES and for FT.HYBRID's fused score. */
  public static final String SCORE = "__score";

  private static final int STEPS_MAX = 256;
  private static final int LENGTH_MAX = 256 * 1024;
  private static final int LENGTH_PER_ARGUMENT = 8;

  /** The estimated heap bytes that parsed steps use per byte of arguments. */
  private static final int HEAP_PER_BYTE = 32;

  private final List<AggregateStep> steps = new ArrayList<>();

  /** The SORTBY or LIMIT step added since the last GROUPBY, or null if there is none. */
  private @Nullable SortStep sort;

  private boolean countsAll;

  private long length;
  private boolean hasLoad;
  private boolean loadsAll;

  /**
   * Parses the step that begins at argument {@code at}: LOAD, GROUPBY with its reducers, SORTBY
   * with its MAX, APPLY, FILTER or LIMIT.
   *
   * @param words all arguments of the command; the list is not retained, so it may be a view
   * @return the position after the step, or {@code at} if no step begins there
   * @throws CommandError if the step is malformed
   */
  public int parse(List<String> words, int at) {
    StepArguments in = new StepArguments(words, at);
    if (in.accept("LOAD")) {
      parseLoad(in);
    } else if (in.accept("GROUPBY")) {
      steps.add(GroupStep.parse(in));
      sort = null;
    } else if (in.accept("SORTBY")) {
      if (sort != null && sort.isComplete()) {
        sort = null;
      }
      sort().parseKeys(in);
    } else if (in.accept("LIMIT")) {
      sort().parseLimit(in);
    } else if (in.accept("APPLY")) {
      parseApply(in);
    } else if (in.accept("FILTER")) {
      steps.add(filter(SearchExpression.parse(in.next("APPLY/FILTER"))));
    }
    for (String word : words.subList(at, in.position())) {
      length += LENGTH_PER_ARGUMENT + word.length();
    }
    if (steps.size() > STEPS_MAX || length > LENGTH_MAX) {
      throw new CommandError("Too many steps: the limits are 256 steps and 256 KB");
    }
    return in.position();
  }

  /**
   * For WITHCOUNT: makes the first page count all rows, including those after its end. Call it
   * after the last step has been parsed.
   *
   * @param isPaged whether a cursor reads the rows, in which case they must be buffered until they
   *     are fetched
   */
  public void countAll(boolean isPaged) {
    countsAll = true;
    if (sort != null || isPaged) {
      sort().readAll();
    }
  }

  private SortStep sort() {
    if (sort == null) {
      sort = new SortStep();
      steps.add(sort);
    }
    return sort;
  }

  private void parseLoad(StepArguments in) {
    hasLoad = true;
    List<String> sources = new ArrayList<>();
    List<String> names = new ArrayList<>();
    if (in.accept("*")) {
      loadsAll = true;
    } else if (in.hasNext() && !in.isAtInteger()) {
      throw bad("LOAD", "Expected number of fields or `*`");
    } else {
      for (StepArguments fields = new StepArguments(in.counted("LOAD"), 0); fields.hasNext(); ) {
        sources.add(property(fields.next("LOAD")));
        if (!fields.accept("AS")) {
          names.add(sources.getLast());
        } else if (!fields.hasNext()) {
          throw new CommandError("LOAD path AS name - must be accompanied with NAME");
        } else if (fields.accept("AS")) {
          throw new CommandError("Alias for LOAD cannot be `AS`");
        } else {
          names.add(fields.next("LOAD"));
        }
      }
    }
    steps.add(
        scope -> {
          for (int i = 0; i < names.size(); i++) {
            scope.load(sources.get(i), names.get(i));
          }
          // LOAD needs no pipeline stage: the row source loads the fields.
          return AggregateStep.Stage.NONE;
        });
  }

  private void parseApply(StepArguments in) {
    String text = in.next("APPLY/FILTER");
    boolean isNamed = in.accept("AS");
    if (isNamed && !in.hasNext()) {
      throw new CommandError("AS needs argument");
    }
    steps.add(apply(SearchExpression.parse(text), isNamed ? in.next("AS") : text));
  }

  private static AggregateStep apply(SearchExpression formula, String name) {
    return scope -> {
      int[] slots = scope.find(formula);
      int result = scope.define(name);
      return (input, context, random) ->
          () -> {
            SearchValue[] row = input.next();
            if (row != null) {
              row[result] = formula.evaluate(row, slots, context);
            }
            return row;
          };
    };
  }

  private AggregateStep filter(SearchExpression formula) {
    return scope -> {
      int[] slots = scope.find(formula);
      return (input, context, random) ->
          new RowSource() {
            private long passed;

            @Override
            public SearchValue @Nullable [] next() {
              SearchValue[] row;
              while ((row = input.next()) != null
                  && !formula.evaluate(row, slots, context).isTrue()) {
                context.total--;
              }
              if (row != null) {
                passed++;
              } else if (countsAll) {
                // Report only the rows that passed this FILTER as the total, excluding those that
                // an earlier LIMIT dropped.
                context.total = passed;
              }
              return row;
            }
          };
    };
  }

  /**
   * Makes the plan of FT.AGGREGATE, once all steps have been parsed.
   *
   * @param schema gives the attribute of a name, or null; it is not kept
   * @param yields the properties that come with each match, which replies show first: {@link
   *     #SCORE} after ADDSCORES, and the names of vector distances
   * @throws CommandError when a step uses a property that is not available to it
   */
  public AggregatePlan plan(Function<String, @Nullable Attribute> schema, List<String> yields) {
    AggregateScope scope = new AggregateScope(schema, loadsAll);
    show(yields, scope);
    steps.forEach(scope::add);
    return scope.finish(HEAP_PER_BYTE * length);
  }

  /**
   * Creates the plan for FT.HYBRID, whose source produces the fused documents, best first. Without
   * LOAD, rows contain the key and score. Without LIMIT, ten rows are returned. NOSORT needs no
   * step.
   *
   * @param yields the names given by YIELD_SCORE_AS in SEARCH and VSIM. The source supplies {@link
   *     SearchValue.None#MISSING} for a document that the respective query did not find. The fused
   *     score is always requested as {@link #SCORE}, even if COMBINE renames it.
   */
  public AggregatePlan planHybrid(
      Function<String, @Nullable Attribute> schema, List<String> yields, RankFusion fusion) {
    AggregateScope scope = new AggregateScope(schema, loadsAll);
    scope.offer(Load.Kind.KEY, AggregateScope.KEY);
    scope.offer(Load.Kind.YIELD, SCORE);
    if (!hasLoad) {
      scope.load(AggregateScope.KEY, AggregateScope.KEY);
    }
    if (!hasLoad || !fusion.scoreName().equals(SCORE)) {
      scope.load(SCORE, fusion.scoreName());
    }
    show(yields, scope);
    sort().limitByDefault();
    sort().readAll();
    steps.forEach(scope::add);
    return scope.finish(HEAP_PER_BYTE * length);
  }

  private static void show(List<String> yields, AggregateScope scope) {
    for (String name : yields) {
      scope.requireNew(name);
      scope.offer(Load.Kind.YIELD, name);
      scope.load(name, name);
    }
  }
}
