package io.hydrion.module.search.aggregate;

import static io.hydrion.module.search.aggregate.SearchValue.None.NULL;
import static io.hydrion.module.search.aggregate.StepArguments.bad;
import static io.hydrion.module.search.aggregate.StepArguments.quote;

import io.hydrion.protocol.CommandError;
import it.unimi.dsi.fastutil.HashCommon;
import java.util.ArrayList;
import java.util.Arrays;
import java.util.LinkedHashMap;
import java.util.List;
import java.util.Map;
import java.util.random.RandomGenerator;
import org.jspecify.annotations.Nullable;

/** GROUPBY with its reducers. Groups come out in the order of their first rows. */
record GroupStep(List<String> properties, List<Reducer> reducers) implements AggregateStep {
  /*
   * Grouping 300,000 documents takes about 16 ms in batches, and 44 to 59 ms row by row. The table
   * engine cannot do it, because a property here may be a number, a text or a list from row to row.
   */

  private static final long GROUP_BYTES = 160;

  /**
   * The work charged for processing one value of a row batch, expressed as an equivalent number of
   * bytes touched.
   */
  private static final long BYTES_PER_CELL = 32;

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

  /**
   * The row slots that a GROUPBY reads (group keys and reducer arguments) and writes (group keys
   * and reducer results).
   */
  private record Slots(int[] keys, String[] separators, int[][] arguments, int[] results) {}

  /** The values that the rows of a group have in common. */
  private record Key(SearchValue[] values) {
    @Override
    public boolean equals(Object other) {
      if (!(other instanceof Key that)) {
        return false;
      }
      for (int i = 0; i < values.length; i++) {
        if (!values[i].equals(that.values[i])) {
          return false;
        }
      }
      return true;
    }

    @Override
    public int hashCode() {
      int hash = 0;
      for (SearchValue value : values) {
        // No seed is needed here: each value's hash code is already randomly seeded.
        hash = HashCommon.murmurHash3(hash) + value.hashCode();
      }
      return hash;
    }
  }

  private static final class Group {
    final Reducer.State[] states;
    long bytes;

    Group(Reducer.State[] states) {
      this.states = states;
    }
  }

  private static long[][] cells(RowBatches batches, int[] slots) {
    return Arrays.stream(slots).mapToObj(batches::cells).toArray(long[][]::new);
  }

  /** Feeds one reducer's arguments from a row batch into its per-group states. */
  private static final class Feed {
    private final RowBatches batches;
    private final int[] arguments;
    private final AggregateContext context;
    private final long[][] cells;
    private final boolean isOneNumber;

    Feed(RowBatches batches, int[] arguments, AggregateContext context) {
      this.batches = batches;
      this.arguments = arguments;
      this.context = context;
      cells = cells(batches, arguments);
      isOneNumber = arguments.length == 1 && batches.isNumeric(arguments[0]);
    }

    /**
     * Adds a row to a reducer's state, and returns the number of bytes by which the state has
     * grown.
     */
    long add(int row, Reducer.State state) {
      long before = context.held();
      double number = isOneNumber ? Double.longBitsToDouble(cells[0][row]) : Double.NaN;
      if (!Double.isNaN(number)) {
        state.addNumber(number);
      } else if (arguments.length == 0) {
        state.add(NULL, NULL);
      } else {
        return addDecoded(row, state);
      }
      return context.held() - before;
    }

    private long addDecoded(int row, Reducer.State state) {
      SearchValue value = batches.decode(arguments[0], cells[0][row]);
      SearchValue by = arguments.length > 1 ? batches.decode(arguments[1], cells[1][row]) : NULL;
      context.work(value.heapBytes() + by.heapBytes());
      long before = context.held();
      state.add(value, by);
      return context.held() - before;
    }
  }

  private static final class Grouped implements RowSource {
    private final RowSource input;
    private final Slots slots;
    private final List<Reducer> reducers;
    private final AggregateContext context;
    private final RandomGenerator random;

    private final LinkedHashMap<Key, Group> groups = new LinkedHashMap<>();

    /**
     * A reusable lookup key for the current row's group. It is copied only when a new group is
     * created.
     */
    private final Key probe;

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
      probe = new Key(new SearchValue[slots.keys.length]);
    }

    @Override
    public SearchValue @Nullable [] next() {
      if (!hasRead) {
        hasRead = true;
        RowBatches batches = input.batches();
        if (batches != null) {
          addAll(batches);
        } else {
          for (SearchValue[] row; (row = input.next()) != null; ) {
            add(row);
          }
        }
        context.total = groups.size();
      }
      context.beginRow();
      Map.Entry<Key, Group> first = groups.pollFirstEntry();
      if (first == null) {
        return null;
      }
      SearchValue[] row = context.newRow();
      int at = 0;
      for (SearchValue key : first.getKey().values) {
        row[slots.results[at++]] = key;
      }
      for (Reducer.State state : first.getValue().states) {
        row[slots.results[at++]] = state.result();
      }
      context.drop(first.getValue().bytes);
      return row;
    }

    /**
     * Adds all rows from columnar batches to their groups. A row whose group is not cached falls
     * back to the row-at-a-time path.
     */
    private void addAll(RowBatches batches) {
      GroupCache<Group> cache = new GroupCache<>(cells(batches, slots.keys), context);
      Feed[] feeds =
          Arrays.stream(slots.arguments)
              .map(arguments -> new Feed(batches, arguments, context))
              .toArray(Feed[]::new);
      for (int size; (size = batches.next()) > 0; ) {
        context.work(BYTES_PER_CELL * size * (slots.keys.length + feeds.length));
        addBatch(batches, size, cache, feeds);
      }
      cache.close();
    }

    private void addBatch(RowBatches batches, int size, GroupCache<Group> cache, Feed[] feeds) {
      for (int row = 0; row < size; row++) {
        boolean hasCells = batches.hasCells(row);
        Group cached = hasCells ? cache.get(row) : null;
        if (cached != null) {
          for (int i = 0; i < feeds.length; i++) {
            cached.bytes += feeds[i].add(row, cached.states[i]);
          }
        } else {
          SearchValue[] values = batches.row(row);
          if (values != null) {
            Group group = add(values);
            if (group != null && hasCells) {
              cache.put(row, group);
            }
          }
        }
      }
    }

    /**
     * Adds a row to its group and returns the group. Returns null if a group key is a list, since
     * the row may then belong to several groups.
     */
    private @Nullable Group add(SearchValue[] row) {
      boolean hasList = false;
      for (int i = 0; i < probe.values.length; i++) {
        probe.values[i] = keyOf(row, i);
        hasList |= probe.values[i] instanceof SearchValue.Items;
      }
      if (hasList) {
        addToEachGroup(row);
        return null;
      }
      return addToProbedGroup(row);
    }

    /**
     * Adds a row whose group keys include lists to one group for each combination of the lists'
     * items.
     */
    private void addToEachGroup(SearchValue[] row) {
      SearchValue[] values = probe.values.clone();
      int[] choices = new int[values.length];
      int changed;
      do {
        for (int i = 0; i < values.length; i++) {
          probe.values[i] =
              values[i] instanceof SearchValue.Items list
                  ? list.items().get(choices[i])
                  : values[i];
        }
        addToProbedGroup(row);
        for (changed = values.length - 1; changed >= 0; changed--) {
          if (values[changed] instanceof SearchValue.Items list
              && ++choices[changed] < list.items().size()) {
            break;
          }
          choices[changed] = 0;
        }
      } while (changed >= 0);
    }

    private SearchValue keyOf(SearchValue[] row, int i) {
      SearchValue value = row[slots.keys[i]];
      if (value instanceof SearchValue.Text text && !slots.separators[i].isEmpty()) {
        value = SearchExpressionFunctions.split(text.bytes(), slots.separators[i], " ", context);
      }
      boolean isEmpty = value instanceof SearchValue.Items && !value.isTrue();
      return isEmpty || value instanceof SearchValue.None ? NULL : value;
    }

    private Group addToProbedGroup(SearchValue[] row) {
      long keyBytes = SearchValue.heapBytes(probe.values);
      context.work(keyBytes);
      long before = context.held();
      Group group = groups.get(probe);
      if (group == null) {
        context.hold(GROUP_BYTES + keyBytes + Reducer.STATE_BYTES * reducers.size());
        group = new Group(new Reducer.State[reducers.size()]);
        Arrays.setAll(group.states, i -> reducers.get(i).factory().create(context, random));
        groups.put(new Key(probe.values.clone()), group);
      }
      for (int i = 0; i < group.states.length; i++) {
        int[] arguments = slots.arguments[i];
        SearchValue value = arguments.length > 0 ? row[arguments[0]].operand() : NULL;
        SearchValue by = arguments.length > 1 ? row[arguments[1]].operand() : NULL;
        context.work(value.heapBytes() + by.heapBytes());
        group.states[i].add(value, by);
      }
      group.bytes += context.held() - before;
      return group;
    }
  }
}
