package io.hydrion.module.search.aggregate;

import io.hydrion.memory.Budget;
import io.hydrion.protocol.CommandError;
import java.util.List;
import java.util.stream.IntStream;

/**
 * An expression of APPLY or FILTER, of at most 64 KB and nested at most 64 deep. It can be
 * evaluated by several threads at once.
 */
public final class SearchExpression {
  /** The pseudo-property that {@code matched_terms()} reads. */
  public static final String TERMS = "matched_terms()";

  /** A node of the expression tree. It never evaluates to MISSING. */
  @FunctionalInterface
  interface Node {
    SearchValue evaluate(Frame frame);
  }

  /**
   * The inputs for evaluating an expression on one row.
   *
   * @param slots the row slot of each property that the expression reads
   * @param isLenient whether a missing property evaluates to NULL and makes comparisons false,
   *     instead of causing an error
   */
  record Frame(SearchValue[] row, int[] slots, AggregateContext context, boolean isLenient) {}

  private final Node root;
  private final List<String> properties;
  private final int[] ownSlots;
  private final int length;

  SearchExpression(Node root, List<String> properties, int length) {
    this.root = root;
    this.properties = properties;
    this.length = length;
    ownSlots = IntStream.range(0, properties.size()).toArray();
  }

  /**
   * Parses an expression from a string with one char per byte.
   *
   * @throws CommandError if it is malformed, too large, or has an invalid function call
   */
  public static SearchExpression parse(String text) {
    return new SearchExpressionParser(text).parse();
  }

  /**
   * Returns an upper bound on the heap bytes used by a parsed expression whose text has this
   * length.
   */
  public static long heapBytes(int length) {
    return 48L * length;
  }

  /**
   * Returns the names of the properties that this expression reads, without the at sign. They may
   * include {@code __key} and {@link #TERMS}.
   */
  public List<String> properties() {
    return properties;
  }

  /**
   * Returns whether a document passes FT.CREATE's FILTER. A comparison with a missing field is
   * false, and so is an expression that fails, for example by multiplying non-numeric strings. A
   * numeric string is converted when it is compared with a number.
   *
   * @param values one value for each of {@link #properties}, as described by {@link
   *     AggregatePlan.Load}
   * @param budget charged for the strings that functions create
   */
  public boolean test(SearchValue[] values, Budget budget) {
    AggregateContext context = new AggregateContext(budget, 0);
    try {
      return root.evaluate(new Frame(values, ownSlots, context, true)).isTrue();
    } catch (CommandError e) {
      return false;
    } finally {
      context.close();
    }
  }

  SearchValue evaluate(SearchValue[] row, int[] slots, AggregateContext context) {
    context.work(16L * length);
    return root.evaluate(new Frame(row, slots, context, false));
  }
}
