package io.hydrion.module.search.aggregate;

import io.hydrion.memory.Budget;
import java.util.BitSet;
import java.util.List;
import java.util.random.RandomGenerator;
import org.jspecify.annotations.Nullable;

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

  /**
   * A stable sort that comes before all other steps except LOAD.
   *
   * @param load the index of its first key among the {@link AggregatePlan#loads}
   * @param count how many rows it keeps
   */
  public record LeadingSort(int load, boolean isDescending, boolean hasMoreKeys, long count) {}

  /** A value of the source, and how it gets into its slot. */
  record Input(Load load, int slot, Attribute attribute, boolean isLowerCased) {
    Datum convert(Datum value, AggregateContext context) {
      if (value instanceof Datum.Text text && attribute.isNumeric()) {
        double number = text.toNumber();
        return Double.isNaN(number) ? text : Datum.of(number);
      }
      return isLowerCased && value instanceof Datum.Text text ? text.lowerCase(context) : value;
    }
  }

  private final List<Input> inputs;
  private final BitSet deferrable;
  private final boolean isGrouped;
  private final List<AggregateStep.Stage> stages;
  private final @Nullable LeadingSort leadingSort;
  private final AggregatePage.Layout layout;
  private final int width;
  private final long heapBytes;

  AggregatePlan(
      List<Input> inputs,
      BitSet deferrable,
      boolean isGrouped,
      List<AggregateStep.Stage> stages,
      @Nullable LeadingSort leadingSort,
      AggregatePage.Layout layout,
      int width,
      long heapBytes) {
    this.inputs = inputs;
    this.deferrable = deferrable;
    this.isGrouped = isGrouped;
    this.stages = stages;
    this.leadingSort = leadingSort;
    this.layout = layout;
    this.width = width;
    this.heapBytes = heapBytes;
  }

  /** What each row of the source must have, in this order. The same load may appear twice. */
  public List<Load> loads() {
    return inputs.stream().map(Input::load).toList();
  }

  /** Whether the load with an index is only shown, so that it can wait until the steps have run. */
  public boolean isDeferrable(int load) {
    return deferrable.get(load);
  }

  /** Null if there is none, so that the source must give a row for every document. */
  public @Nullable LeadingSort leadingSort() {
    return leadingSort;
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
    RowSource rows = new DocumentRows(source, inputs, context);
    for (AggregateStep.Stage stage : stages) {
      rows = stage.open(rows, context, random);
    }
    if (source instanceof DeferringSource deferring && !isGrouped) {
      rows = completed(rows, deferring, context);
    }
    context.hold(heapBytes);
    return new AggregateRun(rows, layout, context);
  }

  /** Fills in the deferred values of the rows that have passed all steps. */
  private RowSource completed(RowSource rows, DeferringSource source, AggregateContext context) {
    int referenceSlot = inputs.get(deferrable.nextSetBit(0)).slot;
    return () -> {
      Datum[] row;
      while ((row = rows.next()) != null
          && !complete(row, source.load(row[referenceSlot]), context)) {
        context.isStale = true;
      }
      return row;
    };
  }

  /** Returns false if the document is gone, or a value that the steps have read has changed. */
  private boolean complete(Datum[] row, Datum @Nullable [] values, AggregateContext context) {
    if (values == null) {
      return false;
    }
    for (int i = 0; i < inputs.size(); i++) {
      Input input = inputs.get(i);
      Datum value = input.convert(values[i], context);
      if (deferrable.get(i)) {
        row[input.slot] = value;
      } else if (input.load.kind() == Load.Kind.FIELD && !value.equals(row[input.slot])) {
        return false;
      }
    }
    return true;
  }
}
