package io.hydrion.module.search.aggregate;

import io.hydrion.module.search.aggregate.AggregatePlan.Attribute;
import io.hydrion.module.search.aggregate.AggregatePlan.Input;
import io.hydrion.module.search.aggregate.AggregatePlan.Load;
import io.hydrion.protocol.CommandError;
import java.util.ArrayList;
import java.util.BitSet;
import java.util.HashMap;
import java.util.LinkedHashMap;
import java.util.List;
import java.util.Map;
import java.util.function.Function;
import org.jspecify.annotations.Nullable;

/**
 * The symbol table used while planning an aggregation: the properties visible at the current step,
 * and their slots in the rows. Each slot is written once. A redefined property gets a new slot, but
 * keeps its position in the reply.
 */
final class AggregateScope {
  static final int UNKNOWN = -1;
  static final String KEY = "__key";

  private static final Attribute UNTYPED = new Attribute(false, false, false, (char) 0);

  private final Function<String, @Nullable Attribute> schema;
  private final boolean loadsAll;
  private final List<AggregateStep.Stage> stages = new ArrayList<>();
  private final Map<Integer, Input> inputs = new LinkedHashMap<>();

  /** The properties that replies show, in their order. */
  private final Map<String, Integer> shown = new LinkedHashMap<>();

  /**
   * The row slots of values that come with each match, such as scores and distances, whether or not
   * the reply includes them.
   */
  private final Map<String, Integer> yielded = new HashMap<>();

  /** The row slots that at least one pipeline step reads. */
  private final BitSet read = new BitSet();

  private AggregatePlan.@Nullable LeadingSort leadingSort;
  private int width;
  private boolean isGrouped;

  AggregateScope(Function<String, @Nullable Attribute> schema, boolean loadsAll) {
    this.schema = schema;
    this.loadsAll = loadsAll;
  }

  void add(AggregateStep step) {
    AggregateStep.Stage stage = step.bind(this);
    if (!stage.equals(AggregateStep.Stage.NONE)) {
      stages.add(stage);
    }
  }

  /**
   * Records that the step being added sorts by a slot and keeps the first {@code count} rows. If it
   * is the first stage, it becomes the plan's leading sort.
   */
  void noteSort(int slot, boolean isDescending, boolean hasMoreKeys, long count) {
    if (stages.isEmpty()) {
      int load = List.copyOf(inputs.keySet()).indexOf(slot);
      leadingSort = new AggregatePlan.LeadingSort(load, isDescending, hasMoreKeys, count);
    }
  }

  /** Defines a new property, and returns its slot in the rows. */
  int define(String name) {
    shown.put(name, width);
    return width++;
  }

  private int input(Load.Kind kind, String name, Attribute attribute, boolean isLowerCased) {
    inputs.put(width, new Input(new Load(kind, name), width, attribute, isLowerCased));
    return width++;
  }

  /**
   * Makes a value that comes with each match, such as its score, available to the steps. Replies
   * include the value only if it is also loaded.
   */
  void offer(Load.Kind kind, String name) {
    yielded.put(name, input(kind, name, UNTYPED, false));
  }

  /**
   * Implements LOAD: adds a field, the key or a value yielded by the query to the reply, unless a
   * property with that name already exists.
   */
  void load(String source, String name) {
    if (isGrouped) {
      throw new CommandError("LOAD cannot be applied after projectors or reducers");
    }
    Input old = inputs.get(shown.getOrDefault(name, UNKNOWN));
    if (shown.containsKey(name) && (old == null || !old.isLowerCased())) {
      return;
    }
    Integer slot = yielded.get(source);
    if (slot == null) {
      Attribute attribute = schema.apply(source);
      Load.Kind kind = source.equals(KEY) ? Load.Kind.KEY : Load.Kind.FIELD;
      slot = input(kind, source, attribute == null ? UNTYPED : attribute, false);
    }
    shown.put(name, slot);
  }

  /**
   * Returns the row slot of a property, or {@link #UNKNOWN}. A schema attribute is loaded
   * implicitly on first use.
   *
   * @param isAnyAttribute if false, only sortable attributes are loaded implicitly, unless the
   *     command has {@code LOAD *}
   */
  int find(String name, boolean isAnyAttribute) {
    int slot = shown.getOrDefault(name, yielded.getOrDefault(name, UNKNOWN));
    Attribute attribute = slot != UNKNOWN || isGrouped ? null : schema.apply(name);
    if (attribute != null && (isAnyAttribute || loadsAll || attribute.isSortable())) {
      slot = input(Load.Kind.FIELD, name, attribute, attribute.isLowerCased() && !loadsAll);
      shown.put(name, slot);
    }
    if (slot != UNKNOWN) {
      read.set(slot);
    }
    return slot;
  }

  /** Returns the row slots of the properties that an expression reads. */
  int[] find(SearchExpression formula) {
    List<String> names = formula.properties();
    int[] slots = new int[names.size()];
    for (int i = 0; i < slots.length; i++) {
      String name = names.get(i);
      if (name.equals(SearchExpression.TERMS)) {
        slots[i] = isGrouped ? width++ : input(Load.Kind.TERMS, name, UNTYPED, false);
      } else if ((slots[i] = find(name, false)) == UNKNOWN) {
        throw new CommandError(
            "Property " + StepArguments.quote(name) + " not loaded nor in pipeline");
      }
    }
    return slots;
  }

  /** Returns the tag separator for the value in a row slot, or 0 if the value is not split. */
  char separator(int slot) {
    Input input = inputs.get(slot);
    return input == null ? 0 : input.attribute().separator();
  }

  /** Clears all properties at a GROUPBY, because later steps see groups instead of documents. */
  void group() {
    shown.clear();
    yielded.clear();
    isGrouped = true;
  }

  void requireNew(String name) {
    if (shown.containsKey(name)) {
      throw new CommandError("Property " + StepArguments.quote(name) + " specified more than once");
    }
  }

  AggregatePlan finish(long heapBytes) {
    int all = loadsAll && !isGrouped ? input(Load.Kind.ALL, "*", UNTYPED, false) : UNKNOWN;
    List<Input> list = List.copyOf(inputs.values());
    BitSet deferrable = new BitSet();
    for (int i = 0; i < list.size() && !stages.isEmpty(); i++) {
      Load.Kind kind = list.get(i).load().kind();
      deferrable.set(
          i, (kind == Load.Kind.FIELD || kind == Load.Kind.ALL) && !read.get(list.get(i).slot()));
    }
    return new AggregatePlan(
        list,
        deferrable,
        isGrouped,
        stages,
        leadingSort,
        new AggregatePage.Layout(shown, all),
        width,
        heapBytes);
  }
}
