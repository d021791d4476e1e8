package io.hydrion.module.table.gpu;

import io.hydrion.module.table.RowGroup;
import io.hydrion.module.table.cpu.Query;
import io.hydrion.module.table.data.Scratch;
import io.hydrion.module.table.encoding.Layout;
import io.hydrion.module.table.gpu.Program.Column;
import io.hydrion.module.table.gpu.Program.Operation;
import io.hydrion.util.SeededHash;
import java.nio.ByteBuffer;
import java.util.ArrayList;
import java.util.IdentityHashMap;
import java.util.List;
import java.util.Objects;
import org.jspecify.annotations.Nullable;

/**
 * Runs the program of a pipeline over all rows of its table. The structures that are written here
 * are those of {@code gpu/query.h} and {@code gpu/column.h}: all fields have 8 bytes.
 */
final class Pass {
  /** The maximum number of accumulators per group in a GPU aggregation. */
  static final int CELLS_MAX = 64;

  /** The bytes of shared memory that one thread block can use on any GPU. */
  private static final int SHARED_MAX = 32 << 10;

  /**
   * With at most this many groups, the kernel combines the rows within each warp before updating
   * the group accumulators.
   */
  private static final int FEW = 32;

  private static final int QUERY_BYTES = 19 * 8 + CELLS_MAX + 16 * Program.CODE_MAX;
  static final int COLUMN_LONGS = 9;

  private static final long SEED = SeededHash.newSeed();

  /** The number of key bits that each sort pass processes. */
  private static final int DIGIT_BITS = 8;

  private final Device device;
  private final DeviceMemory memory;
  private final Pipeline pipeline;
  private final Program program;
  private final long failure;
  private final IdentityHashMap<Lookup, long[]> lookups = new IdentityHashMap<>();
  private final long groups;
  private final long table;
  private final long built;
  private final long joins;
  private final int tiles;

  /** The maximum number of output rows that the joins produce from one table row. */
  private long matches = 1;

  Pass(Device device, DeviceMemory memory, Pipeline pipeline, Program program, Query query)
      throws DeviceException, UnsupportedException {
    this.device = device;
    this.memory = memory;
    this.pipeline = pipeline;
    this.program = program;
    failure = memory.allocate(8);
    groups = groups(query);
    List<RowGroup> rowGroups = pipeline.rowGroups();
    table = columns(program.table(), rowGroups.size(), pipeline.scan().table().isPinned(), query);
    built = columns(program.built(), 1, false, query);
    joins = joins();
    int largest = rowGroups.stream().mapToInt(RowGroup::size).max().orElse(0);
    tiles = (largest + Scratch.ROWS - 1) / Scratch.ROWS;
  }

  /** The most rows that the pipeline can yield. */
  long rowsMax() {
    return pipeline.rows() * matches;
  }

  private long groups(Query query) throws DeviceException {
    List<RowGroup> all = pipeline.rowGroups();
    IdentityHashMap<Object, Long> addresses =
        memory.load(all.stream().<Object>map(RowGroup::deleted).toList(), false, query::check);
    long[] to = new long[3 * all.size()];
    for (int i = 0; i < all.size(); i++) {
      RowGroup group = all.get(i);
      to[3 * i] = group.size();
      to[3 * i + 1] = (long) i * RowGroup.ROWS;
      to[3 * i + 2] = address(addresses, group.deleted());
    }
    return memory.upload(to);
  }

  private static long address(IdentityHashMap<Object, Long> addresses, @Nullable Object array) {
    return array == null ? 0 : Objects.requireNonNull(addresses.get(array));
  }

  private long columns(List<Column> columns, int layouts, boolean isPinned, Query query)
      throws DeviceException {
    // List the arrays column by column, so that arrays which share a GPU allocation are used and
    // evicted together.
    List<Object> arrays = new ArrayList<>();
    for (Column column : columns) {
      for (Layout layout : column.source().layouts()) {
        arrays.add(layout.data());
        arrays.add(layout.nulls());
        if (layout.more() != null) {
          arrays.add(layout.more());
        }
      }
    }
    IdentityHashMap<Object, Long> addresses = memory.load(arrays, isPinned, query::check);
    long[] to = new long[COLUMN_LONGS * columns.size() * layouts];
    int at = 0;
    for (int i = 0; i < layouts; i++) {
      for (Column column : columns) {
        Layout layout = column.source().layouts().get(i);
        to[at] = layout.encoding().ordinal();
        to[at + 1] = layout.bits();
        to[at + 2] = layout.base();
        to[at + 3] = address(addresses, layout.data());
        to[at + 4] = address(addresses, layout.more());
        to[at + 5] = address(addresses, layout.nulls());
        Lookup lookup = column.lookup();
        if (lookup != null) {
          to[at + 6] = addresses(lookup)[Math.min(i, lookup.tables().size() - 1)];
          to[at + 7] = lookup.low();
          to[at + 8] = lookup.ofNull();
        }
        at += COLUMN_LONGS;
      }
    }
    return memory.upload(to);
  }

  /** Uploads a lookup's tables into one contiguous GPU allocation, and returns their addresses. */
  private long[] addresses(Lookup lookup) throws DeviceException {
    long[] known = lookups.get(lookup);
    if (known == null) {
      List<long[]> tables = lookup.tables();
      int size = 0;
      for (long[] one : tables) {
        size += one.length;
      }
      long[] all = new long[size];
      known = new long[tables.size()];
      int at = 0;
      for (int i = 0; i < known.length; i++) {
        System.arraycopy(tables.get(i), 0, all, at, tables.get(i).length);
        known[i] = 8L * at;
        at += tables.get(i).length;
      }
      long address = memory.upload(all);
      for (int i = 0; i < known.length; i++) {
        known[i] += address;
      }
      lookups.put(lookup, known);
    }
    return known;
  }

  private long joins() throws DeviceException, UnsupportedException {
    List<Pipeline.Build> builds = pipeline.builds();
    long[] to = new long[5 * builds.size()];
    for (int i = 0; i < builds.size(); i++) {
      Pipeline.Build build = builds.get(i);
      int size = build.keys().length;
      long slots = slots(2L * size);
      long keys = memory.filled(8 * slots, -1);
      long rows = memory.filled(8 * slots, -1);
      long next = memory.allocate(4L * size);
      long repeats = memory.filled(8, 0);
      device.fill(failure, 0, 8);
      ByteBuffer arguments = Structure.buffer(10 * 8);
      arguments.putLong(memory.upload(build.keys())).putLong(size).putLong(keys).putLong(rows);
      arguments.putLong(next).putLong(memory.filled(4 * slots, 0)).putLong(repeats);
      arguments.putLong(slots - 1).putLong(failure).putLong(SEED).flip();
      device.launch("buildJoin", device.blocks(size), 0, arguments);
      if (read(failure) != 0) {
        throw new UnsupportedException("keys that collide too often");
      }
      long most = build.keepsAllMatches() ? read(repeats) + 1 : 1;
      matches *= most;
      if (matches > Pipeline.MATCHES_MAX || rowsMax() > pipeline.rowsMax()) {
        throw new UnsupportedException("joins that may find %d matches for a row", matches);
      }
      to[5 * i] = keys;
      to[5 * i + 1] = rows;
      to[5 * i + 2] = most > 1 ? next : 0;
      to[5 * i + 3] = slots - 1;
      to[5 * i + 4] = build.kind().ordinal();
    }
    return memory.upload(to);
  }

  /** Returns a slot count that is a power of two and at least {@code wanted}. */
  static long slots(long wanted) {
    return Math.max(64, Long.highestOneBit(Math.max(1, wanted - 1)) * 2);
  }

  private long read(long address) throws DeviceException {
    long[] value = new long[1];
    device.download(address, value);
    return value[0];
  }

  /** The GPU addresses of an aggregation's group keys and accumulators, and the number of slots. */
  record Groups(long slots, long keys, long cells) {}

  /**
   * Runs a GPU program that aggregates rows into groups.
   *
   * @param cells the operation for each accumulator of a group
   * @param slots the number of group slots; keys are hashed into them if {@code isHashed}
   * @return null if the groups do not fit into the slots
   */
  @Nullable Groups group(List<Operation> cells, long slots, boolean isHashed)
      throws DeviceException {
    long size = slots * cells.size();
    boolean isShared = !isHashed && 8 * size <= SHARED_MAX;
    long to = memory.allocate(8 * size);
    ByteBuffer reset = Structure.buffer(3 * 8 + CELLS_MAX);
    reset.putLong(to).putLong(size).putLong(cells.size());
    putKinds(reset, cells);
    device.launch("resetCells", device.blocks(size), 0, reset.flip());
    long keys = isHashed ? memory.filled(8 * slots, -1) : 0;
    ByteBuffer query = begin();
    query.putLong(to).putLong(cells.size()).putLong(slots).putLong(slots <= FEW ? 1 : 0);
    query.putLong(keys).putLong(0).putLong(0).putLong(0).putLong(0);
    boolean isWhole = run(query, cells, isShared, isShared ? (int) (8 * size) : 0);
    return isWhole ? new Groups(slots, keys, to) : null;
  }

  private ByteBuffer begin() {
    ByteBuffer query = Structure.buffer(QUERY_BYTES);
    query.putLong(program.code().remaining() / 16).putLong(program.table().size());
    query.putLong(pipeline.rowGroups().size()).putLong(tiles);
    return query.putLong(groups).putLong(table).putLong(built).putLong(joins);
  }

  private static void putKinds(ByteBuffer to, List<Operation> cells) {
    int start = to.position();
    for (Operation cell : cells) {
      to.put((byte) cell.ordinal());
    }
    to.position(start + CELLS_MAX);
  }

  private boolean run(ByteBuffer query, List<Operation> cells, boolean isShared, int sharedBytes)
      throws DeviceException {
    device.fill(failure, 0, 8);
    query.putLong(failure).putLong(SEED);
    putKinds(query, cells);
    query.put(program.code()).position(QUERY_BYTES);
    long rows = (long) pipeline.rowGroups().size() * tiles * Scratch.ROWS;
    device.launch(
        isShared ? "queryShared" : "queryGlobal", device.blocks(rows), sharedBytes, query.flip());
    return read(failure) == 0;
  }

  /** The GPU addresses and the count of the rows written by the EMIT and STORE instructions. */
  record Emitted(long keys, long rows, long cells, long size) {}

  /**
   * Runs a GPU program that outputs rows with the EMIT instruction.
   *
   * @param capacity the maximum number of rows, or 0 to only count them
   * @param width the number of values that STORE writes per row
   */
  Emitted emit(long capacity, int width) throws DeviceException {
    long keys = memory.allocate(8 * capacity);
    long rows = memory.allocate(4 * capacity + 4);
    long cells = memory.filled(8 * capacity * width, 0);
    long emitted = memory.filled(8, 0);
    ByteBuffer query = begin();
    query.putLong(cells).putLong(width).putLong(0).putLong(0).putLong(0);
    query.putLong(keys).putLong(rows).putLong(emitted).putLong(capacity);
    boolean isWhole = run(query, List.of(), false, 0);
    long size = read(emitted);
    if (!isWhole || size < 0 || size > (capacity == 0 ? rowsMax() : capacity)) {
      throw new DeviceException(DeviceException.Kind.FAILURE, "a kernel has miscounted its rows");
    }
    return new Emitted(keys, rows, cells, size);
  }

  /**
   * Copies the emitted rows into sort key order on the GPU, and returns the address of the copy.
   */
  long gather(Emitted all, int width, long keysMax) throws DeviceException {
    long size = all.size * width;
    long to = memory.allocate(8 * size);
    ByteBuffer gather = Structure.buffer(5 * 8);
    gather.putLong(all.cells).putLong(sort(all, keysMax)).putLong(to).putLong(size).putLong(width);
    device.launch("gatherRows", device.blocks(size), 0, gather.flip());
    return to;
  }

  /**
   * Radix-sorts the emitted rows on the GPU, and returns the address of the sorted row numbers.
   * There must be at least one row.
   *
   * @param keysMax the largest possible sort key
   */
  long sort(Emitted all, long keysMax) throws DeviceException {
    int blocks = device.blocks(all.size);
    long part = device.part(all.size);
    long counts = memory.allocate(4L * (1 << DIGIT_BITS) * blocks);
    long keys = all.keys;
    long rows = all.rows;
    long otherKeys = memory.allocate(8 * all.size);
    long otherRows = memory.allocate(4 * all.size + 4);
    for (int shift = 0; shift < Long.SIZE && keysMax >>> shift != 0; shift += DIGIT_BITS) {
      ByteBuffer sort = Structure.buffer(9 * 8);
      sort.putLong(keys).putLong(rows).putLong(otherKeys).putLong(otherRows).putLong(counts);
      sort.putLong(all.size).putLong(part).putLong(blocks).putLong(shift).flip();
      device.launch("countDigits", blocks, 0, sort);
      device.launch("sumCounts", 1, 0, sort);
      device.launch("moveKeys", blocks, 0, sort);
      long old = keys;
      keys = otherKeys;
      otherKeys = old;
      old = rows;
      rows = otherRows;
      otherRows = old;
    }
    return rows;
  }
}
