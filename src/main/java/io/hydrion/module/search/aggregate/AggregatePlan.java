package io.hydrion.module.search.aggregate;

import io.hydrion.memory.Budget;
import java.util.List;
import java.util.random.RandomGenerator;

/**
 * Steps that have been checked against a schema: what they need of each document, and a way to run
 * them.
 */
public final class AggregatePlan {
  /**
   * What the steps must know of an attribute of the schema.
   *
   * @param isNumeric whether texts that are loaded from it become numbers
   * @param isSortable whether APPLY and FILTER may use it without LOAD
   * @param isLowerCased whether it is seen in lower case unless LOAD names it: true for TEXT and
   *     TAG that are SORTABLE and not UNF, as Redis keeps their sort keys. Attributes of JSON and
   *     CASESENSITIVE tags are always UNF.
   * @param separator GROUPBY splits the text at this byte, and makes a group for each tag; 0: it
   *     does not. Redis never does, and leaves that to {@code APPLY split()}.
   */
  public record Attribute(
      boolean isNumeric, boolean isSortable, boolean isLowerCased, char separator) {}

  /** Something that the source must give for each document, or else {@link Datum.None#MISSING}. */
  public record Load(Kind kind, String name) {
    /** What to give. Only {@code FIELD} and {@code YIELD} need the name. */
    public enum Kind {
      /** The key, as a text. */
      KEY,
      /**
       * The attribute of this name; if there is none, the field of a hash or the JSON path. A
       * hash's value is a text, as it is stored. Of JSON, give the first match: a string as a text,
       * a number as a number, a boolean as 1 or 0, null as {@link Datum.None#NULL}, and an array or
       * object as its JSON text; in dialect 3, wrap that in {@link Datum.Matches}.
       */
      FIELD,
      /** The score or distance of this name, as a number. */
      YIELD,
      /**
       * A list of texts, names and values in turn: all fields of a hash, or {@code $} and the whole
       * JSON document.
       */
      ALL,
      /** A list of the query's terms that the document has, for {@code matched_terms()}. */
      TERMS
    }
  }

  /** A value of the source, and how it gets into its slot. */
  record Input(Load load, int slot, Attribute attribute, boolean isLowerCased) {
    Datum convert(Datum value, AggregateContext context) {
      if (value instanceof Datum.Text text && attribute.isNumeric()) {
        double number = text.toNumber();
        return Double.isNaN(number) ? text : Datum.of(number);
      }
      return isLowerCased && value instanceof Datum.Text
          ? FormulaFunctions.changeCase(value, false, context)
          : value;
    }
  }

  private final List<Input> inputs;
  private final List<AggregateStep.Stage> stages;
  private final AggregatePage.Layout layout;
  private final int width;
  private final long heapBytes;

  AggregatePlan(
      List<Input> inputs,
      List<AggregateStep.Stage> stages,
      AggregatePage.Layout layout,
      int width,
      long heapBytes) {
    this.inputs = inputs;
    this.stages = stages;
    this.layout = layout;
    this.width = width;
    this.heapBytes = heapBytes;
  }

  /** What each row of the source must have, in this order. The same load may appear twice. */
  public List<Load> loads() {
    return inputs.stream().map(Input::load).toList();
  }

  /**
   * Begins a run, which reads nothing yet, and must be closed. The plan itself is charged to it.
   *
   * @param source gives a row for each document, with the values of {@link #loads}. The run keeps
   *     the values but not the array, so that may be reused.
   * @param random for RANDOM_SAMPLE
   */
  public AggregateRun start(RowSource source, Budget budget, RandomGenerator random) {
    AggregateContext context = new AggregateContext(budget, width);
    RowSource rows = documents(source, context);
    for (AggregateStep.Stage stage : stages) {
      rows = stage.open(rows, context, random);
    }
    context.hold(heapBytes);
    return new AggregateRun(rows, layout, context);
  }

  private RowSource documents(RowSource source, AggregateContext context) {
    return () -> {
      context.beginRow();
      Datum[] values = source.next();
      if (values == null) {
        return null;
      }
      context.total++;
      Datum[] row = context.newRow();
      for (int i = 0; i < inputs.size(); i++) {
        Input input = inputs.get(i);
        row[input.slot] = input.convert(values[i], context);
      }
      return row;
    };
  }
}
