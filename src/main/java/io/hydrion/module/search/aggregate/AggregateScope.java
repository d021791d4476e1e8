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
 * The properties that exist at a step while a plan is made, with their slots in the rows. A slot is
 * written once: a property that is redefined gets a new one, and keeps its place in the reply.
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

  /** What the query yields, shown or not. */
  private final Map<String, Integer> yielded = new HashMap<>();

  /** The slots that some step reads. */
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

  /** Notes that the step which is being added keeps only the first so many rows by a slot. */
  void noteSort(int slot, boolean isDescending, boolean hasMoreKeys, long count) {
    if (stages.isEmpty()) {
      int load = List.copyOf(inputs.keySet()).indexOf(slot);
      leadingSort = new AggregatePlan.LeadingSort(load, isDescending, hasMoreKeys, count);
    }
  }

  /** Returns the slot of a new property. */
  int define(String name) {
    shown.put(name, width);
    return width++;
  }

  private int input(Load.Kind kind, String name, Attribute attribute, boolean isLowerCased) {
    inputs.put(width, new Input(new Load(kind, name), width, attribute, isLowerCased));
    return width++;
  }

  /** Lets steps read something that comes with each match. Replies show it once it is loaded. */
  void offer(Load.Kind kind, String name) {
    yielded.put(name, input(kind, name, UNTYPED, false));
  }

  /** As LOAD: shows a field, the key or something that is offered, unless the name is taken. */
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
   * The slot of a property, or {@link #UNKNOWN}. An attribute becomes a property by being used.
   *
   * @param isAnyAttribute false if that holds only for sortable ones, or after {@code LOAD *}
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

  /** The slots of a formula's properties. */
  int[] find(Formula formula) {
    List<String> names = formula.properties();
    int[] slots = new int[names.size()];
    for (int i = 0; i < slots.length; i++) {
      String name = names.get(i);
      if (name.equals(Formula.TERMS)) {
        slots[i] = isGrouped ? width++ : input(Load.Kind.TERMS, name, UNTYPED, false);
      } else if ((slots[i] = find(name, false)) == UNKNOWN) {
        throw new CommandError(
            "Property " + StepArguments.quote(name) + " not loaded nor in pipeline");
      }
    }
    return slots;
  }

  /** What separates the tags in a slot; 0: nothing. */
  char separator(int slot) {
    Input input = inputs.get(slot);
    return input == null ? 0 : input.attribute().separator();
  }

  /** Forgets all properties: the following rows are groups. */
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
