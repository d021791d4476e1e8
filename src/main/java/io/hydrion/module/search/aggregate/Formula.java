package io.hydrion.module.search.aggregate;

import io.hydrion.memory.Budget;
import io.hydrion.protocol.CommandError;
import java.util.List;
import java.util.stream.IntStream;

/**
 * An expression of APPLY or FILTER, of at most 64 KB and nested at most 64 deep. It can be
 * evaluated by several threads at once.
 */
public final class Formula {
  /** The pseudo-property that {@code matched_terms()} reads. */
  public static final String TERMS = "matched_terms()";

  /** A part of an expression. Its value is never MISSING. */
  @FunctionalInterface
  interface Node {
    Datum evaluate(Frame frame);
  }

  /**
   * What an evaluation reads.
   *
   * @param slots where the row has each of the formula's properties
   * @param isLenient whether a missing property is NULL and fails comparisons, instead of an error
   */
  record Frame(Datum[] row, int[] slots, AggregateContext context, boolean isLenient) {}

  private final Node root;
  private final List<String> properties;
  private final int[] ownSlots;
  private final int length;

  Formula(Node root, List<String> properties, int length) {
    this.root = root;
    this.properties = properties;
    this.length = length;
    ownSlots = IntStream.range(0, properties.size()).toArray();
  }

  /**
   * Parses a text with one character per byte.
   *
   * @throws CommandError when it is malformed, too large, or calls a function wrongly
   */
  public static Formula parse(String text) {
    return new FormulaParser(text).parse();
  }

  /** The most heap that a text of this length takes once it has been parsed, in bytes. */
  public static long heapBytes(int length) {
    return 48L * length;
  }

  /**
   * The names of the properties that it reads, without at signs; maybe {@code __key} or {@link
   * #TERMS}.
   */
  public List<String> properties() {
    return properties;
  }

  /**
   * Whether a document passes FT.CREATE's FILTER. A comparison with a missing field is false, and
   * so is a formula that fails, such as one that multiplies words. Texts that spell numbers count
   * as such beside a number.
   *
   * @param values one for each of {@link #properties}, as for a {@link AggregatePlan.Load}
   * @param budget for the strings that functions make
   */
  public boolean test(Datum[] values, Budget budget) {
    AggregateContext context = new AggregateContext(budget, 0);
    try {
      return root.evaluate(new Frame(values, ownSlots, context, true)).isTrue();
    } catch (CommandError e) {
      return false;
    } finally {
      context.close();
    }
  }

  Datum evaluate(Datum[] row, int[] slots, AggregateContext context) {
    context.work(16L * length);
    return root.evaluate(new Frame(row, slots, context, false));
  }
}
