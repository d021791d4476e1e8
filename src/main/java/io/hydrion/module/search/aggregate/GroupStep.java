package io.hydrion.module.search.aggregate;

import static io.hydrion.module.search.aggregate.Datum.None.NULL;
import static io.hydrion.module.search.aggregate.StepArguments.bad;
import static io.hydrion.module.search.aggregate.StepArguments.quote;

import io.hydrion.protocol.CommandError;
import java.util.ArrayList;
import java.util.Arrays;
import java.util.LinkedHashMap;
import java.util.List;
import java.util.Map;
import java.util.random.RandomGenerator;
import org.jspecify.annotations.Nullable;

/** GROUPBY with its reducers. Groups come out in the order of their first rows. */
record GroupStep(List<String> properties, List<Reducer> reducers) implements AggregateStep {
  private static final long GROUP_BYTES = 96;

  static GroupStep parse(StepArguments in) {
    List<String> properties = new ArrayList<>();
    for (String word : in.counted("GROUPBY")) {
      if (!word.startsWith("@")) {
        throw bad(
            "GROUPBY",
            "Unknown property " + quote(word) + ". Did you mean " + quote("@" + word) + "?");
      }
      properties.add(word.substring(1));
    }
    List<Reducer> reducers = new ArrayList<>();
    while (in.accept("REDUCE")) {
      if (reducers.size() == StepArguments.COUNT_MAX) {
        throw bad("REDUCE", StepArguments.OUT_OF_BOUNDS);
      }
      reducers.add(Reducer.parse(in));
    }
    return new GroupStep(properties, reducers);
  }

  @Override
  public Stage bind(AggregateScope scope) {
    int[] keys = find(properties, scope, "No such property ");
    String[] separators = new String[keys.length];
    for (int i = 0; i < keys.length; i++) {
      char separator = scope.separator(keys[i]);
      separators[i] = separator == 0 ? "" : String.valueOf(separator);
    }
    int[][] arguments = new int[reducers.size()][];
    for (int i = 0; i < arguments.length; i++) {
      List<String> names = reducers.get(i).properties();
      arguments[i] = find(names, scope, "Property is not present in document or pipeline: ");
    }
    scope.group();
    List<String> names = new ArrayList<>(properties);
    reducers.forEach(reducer -> names.add(reducer.name()));
    int[] results = new int[names.size()];
    for (int i = 0; i < results.length; i++) {
      scope.requireNew(names.get(i));
      results[i] = scope.define(names.get(i));
    }
    Slots slots = new Slots(keys, separators, arguments, results);
    return (input, context, random) -> new Grouped(input, slots, reducers, context, random);
  }

  private static int[] find(List<String> names, AggregateScope scope, String error) {
    int[] slots = new int[names.size()];
    for (int i = 0; i < slots.length; i++) {
      slots[i] = scope.find(names.get(i), true);
      if (slots[i] == AggregateScope.UNKNOWN) {
        throw new CommandError(error + quote(names.get(i)));
      }
    }
    return slots;
  }

  /** Where the keys and each reducer's arguments come from, and where keys and results go. */
  private record Slots(int[] keys, String[] separators, int[][] arguments, int[] results) {}

  private static final class Group {
    final Reducer.State[] states;
    long bytes;

    Group(Reducer.State[] states) {
      this.states = states;
    }
  }

  private static final class Grouped implements RowSource {
    private final RowSource input;
    private final Slots slots;
    private final List<Reducer> reducers;
    private final AggregateContext context;
    private final RandomGenerator random;
    private final LinkedHashMap<Datum.Items, Group> groups = new LinkedHashMap<>();
    private boolean hasRead;

    Grouped(
        RowSource input,
        Slots slots,
        List<Reducer> reducers,
        AggregateContext context,
        RandomGenerator random) {
      this.input = input;
      this.slots = slots;
      this.reducers = reducers;
      this.context = context;
      this.random = random;
    }

    @Override
    public Datum @Nullable [] next() {
      if (!hasRead) {
        hasRead = true;
        for (Datum[] row; (row = input.next()) != null; ) {
          addToEachGroup(row);
        }
        context.total = groups.size();
      }
      context.beginRow();
      Map.Entry<Datum.Items, Group> first = groups.pollFirstEntry();
      if (first == null) {
        return null;
      }
      Datum[] row = context.newRow();
      int at = 0;
      for (Datum key : first.getKey().items()) {
        row[slots.results[at++]] = key;
      }
      for (Reducer.State state : first.getValue().states) {
        row[slots.results[at++]] = state.result();
      }
      context.drop(first.getValue().bytes);
      return row;
    }

    /** A row with lists belongs to a group for each combination of their items. */
    private void addToEachGroup(Datum[] row) {
      Datum[] values = new Datum[slots.keys.length];
      Arrays.setAll(values, i -> keyOf(row, i));
      int[] choices = new int[values.length];
      int changed;
      do {
        Datum[] key = values.clone();
        for (int i = 0; i < key.length; i++) {
          key[i] = key[i] instanceof Datum.Items list ? list.items().get(choices[i]) : key[i];
        }
        add(new Datum.Items(Arrays.asList(key)), row);
        for (changed = values.length - 1; changed >= 0; changed--) {
          if (values[changed] instanceof Datum.Items list
              && ++choices[changed] < list.items().size()) {
            break;
          }
          choices[changed] = 0;
        }
      } while (changed >= 0);
    }

    private Datum keyOf(Datum[] row, int i) {
      Datum value = row[slots.keys[i]];
      if (value instanceof Datum.Text text && !slots.separators[i].isEmpty()) {
        value = FormulaFunctions.split(text.bytes(), slots.separators[i], " ", context);
      }
      boolean isEmpty = value instanceof Datum.Items && !value.isTrue();
      return isEmpty || value instanceof Datum.None ? NULL : value;
    }

    private void add(Datum.Items key, Datum[] row) {
      long keyBytes = key.heapBytes();
      context.work(keyBytes);
      long before = context.held();
      Group group = groups.get(key);
      if (group == null) {
        context.hold(GROUP_BYTES + keyBytes + Reducer.STATE_BYTES * reducers.size());
        group = new Group(new Reducer.State[reducers.size()]);
        Arrays.setAll(group.states, i -> reducers.get(i).factory().create(context, random));
        groups.put(key, group);
      }
      for (int i = 0; i < group.states.length; i++) {
        int[] arguments = slots.arguments[i];
        Datum value = arguments.length > 0 ? row[arguments[0]].operand() : NULL;
        Datum by = arguments.length > 1 ? row[arguments[1]].operand() : NULL;
        context.work(value.heapBytes() + by.heapBytes());
        group.states[i].add(value, by);
      }
      group.bytes += context.held() - before;
    }
  }
}
