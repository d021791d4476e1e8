package io.hydrion.module.search.aggregate;

import io.hydrion.memory.Budget;
import java.util.BitSet;
import java.util.List;
import java.util.random.RandomGenerator;
import org.jspecify.annotations.Nullable;

/**
 * An aggregation pipeline that has been validated against an index schema. It lists the values to
 * load from each document, and can start an execution.
 */
public final class AggregatePlan {
  /**
   * The properties of a schema attribute that matter to an aggregation.
   *
   * @param isNumeric whether loaded strings are converted to numbers
   * @param isSortable whether APPLY and FILTER may use the attribute without LOAD
   * @param isLowerCased whether values appear in lower case unless LOAD names the attribute. This
   *     is true for TEXT and TAG attributes that are SORTABLE and not UNF, because Redis
   *     lower-cases their sort keys. JSON attributes and CASESENSITIVE tags are always UNF.
   * @param separator the byte at which GROUPBY splits a value to form one group per tag, or 0 for
   *     no splitting. Redis never splits, and leaves that to {@code APPLY split()}.
   */
  public record Attribute(
      boolean isNumeric, boolean isSortable, boolean isLowerCased, char separator) {}

  /**
   * A value that the row source must load for each document. The source supplies {@link
   * SearchValue.None#MISSING} if the document lacks it.
   */
  public record Load(Kind kind, String name) {
    /**
     * The kind of value to load from a document. Only {@code FIELD} and {@code YIELD} use the
     * load's name.
     */
    public enum Kind {
      /** The document's key, as a string. */
      KEY,
      /**
       * The named schema attribute or, if there is none, the hash field or JSON path of that name.
       * A hash value is loaded as the stored string. A JSON path gives its first match: a string or
       * number as such, a boolean as 1 or 0, null as {@link SearchValue.None#NULL}, and an array or
       * object as its JSON text. In dialect 3, that value is wrapped in {@link
       * SearchValue.Matches}.
       */
      FIELD,
      /** A named score or vector distance computed by the query, as a number. */
      YIELD,
      /**
       * A list of alternating names and values for {@code LOAD *}: all fields of a hash, or {@code
       * $} and the whole JSON document.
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

  /**
   * A value loaded from each document, with its target slot in the row and the conversion to apply.
   */
  record Input(Load load, int slot, Attribute attribute, boolean isLowerCased) {
    SearchValue convert(SearchValue value, AggregateContext context) {
      if (value instanceof SearchValue.Text text && attribute.isNumeric()) {
        double number = text.toNumber();
        return Double.isNaN(number) ? text : SearchValue.of(number);
      }
      return isLowerCased && value instanceof SearchValue.Text text
          ? text.lowerCase(context)
          : value;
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

  /**
   * Returns the values that each source row must contain, in order. The same value may be listed
   * twice.
   */
  public List<Load> loads() {
    return inputs.stream().map(Input::load).toList();
  }

  /**
   * Returns whether the value at this index of {@link #loads} is used only in the reply, so that
   * loading it can wait until all steps have run.
   */
  public boolean isDeferrable(int load) {
    return deferrable.get(load);
  }

  /**
   * Returns the sort at the start of the pipeline, or null if there is none, in which case the
   * source must produce a row for every document.
   */
  public @Nullable LeadingSort leadingSort() {
    return leadingSort;
  }

  /**
   * Starts executing this plan, without reading any rows yet. The caller must close the result. The
   * plan's own heap size is charged to the budget.
   *
   * @param source produces a row for each document, with the values of {@link #loads}. The values
   *     are retained but the array is not, so the source may reuse it.
   * @param random the random generator for RANDOM_SAMPLE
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
      SearchValue[] row;
      while ((row = rows.next()) != null
          && !complete(row, source.load(row[referenceSlot]), context)) {
        context.isStale = true;
      }
      return row;
    };
  }

  /**
   * Fills a row's deferred values. Returns false if the document is gone, or if a value that the
   * pipeline already used has changed.
   */
  private boolean complete(
      SearchValue[] row, SearchValue @Nullable [] values, AggregateContext context) {
    if (values == null) {
      return false;
    }
    for (int i = 0; i < inputs.size(); i++) {
      Input input = inputs.get(i);
      SearchValue value = input.convert(values[i], context);
      if (deferrable.get(i)) {
        row[input.slot] = value;
      } else if (input.load.kind() == Load.Kind.FIELD && !value.equals(row[input.slot])) {
        return false;
      }
    }
    return true;
  }
}
