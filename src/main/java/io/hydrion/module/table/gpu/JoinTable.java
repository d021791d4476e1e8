package io.hydrion.module.table.gpu;

import io.hydrion.memory.Budget;
import io.hydrion.module.table.data.Doubles;
import io.hydrion.module.table.data.Type;
import io.hydrion.module.table.data.Vector;
import io.hydrion.module.table.gpu.PtxCode.Label;
import io.hydrion.module.table.gpu.PtxCode.Register;
import io.hydrion.module.table.plan.Plan.JoinKind;
import java.util.ArrayList;
import java.util.List;

/**
 * The index of a join's build side, which the CPU builds and a kernel probes. Rows are numbered
 * from 1, and 0 stands for no match. Dense keys index an array of rows; others are hashed.
 */
final class JoinTable {
  /** Keys are dense if there are at most this many possible ones for each row. */
  private static final int DENSE_KEYS_PER_ROW = 8;

  private static final int DENSE_KEYS_MIN = 1 << 12;
  private static final int ROWS_MAX = 1 << 27;

  private record Digit(long low, long range, long weight) {}

  private final JoinKind kind;
  private final List<Digit> digits = new ArrayList<>();

  /** For each dense key or each slot of the hash table, its first row. */
  private final int[] firstRows;

  /** The key in each slot of the hash table. It is empty for dense keys. */
  private final long[] slotKeys;

  /** For each row, the next one with the same key. */
  private final int[] nextRows;

  private int matchesMax = 1;

  /** Indexes rows by their key columns, in which only the unused row 0 is NULL. */
  JoinTable(JoinKind kind, List<Vector> columns, Budget memory) throws UnsupportedException {
    this.kind = kind;
    int rows = columns.getFirst().size();
    if (rows > ROWS_MAX) {
      throw new UnsupportedException("a join with more than %d rows to index", ROWS_MAX);
    }
    memory.reserve(16L * rows);
    long[] keys = new long[rows];
    long count = 1;
    for (Vector column : columns) {
      count = addDigit(column, count, keys);
    }
    boolean isDense =
        Keys.areAtMost(count, Math.max(DENSE_KEYS_MIN, (long) DENSE_KEYS_PER_ROW * rows));
    int slots = (int) (isDense ? count : Keys.slots(rows));
    memory.reserve((isDense ? 4L : 12L) * slots);
    firstRows = new int[slots];
    slotKeys = new long[isDense ? 0 : slots];
    nextRows = new int[rows];
    int[] matches = new int[rows];
    for (int row = rows - 1; row > 0; row--) {
      memory.spend(1);
      int slot = isDense ? (int) keys[row] : claim(keys[row]);
      nextRows[row] = firstRows[slot];
      firstRows[slot] = row;
      matches[row] = matches[nextRows[row]] + 1;
      matchesMax = Math.max(matchesMax, matches[row]);
    }
  }

  /** Adds a column to the keys, and returns the new number of possible keys. */
  private long addDigit(Vector column, long weight, long[] keys) throws UnsupportedException {
    if (column.type().storage() == Type.Storage.BYTES) {
      throw new UnsupportedException("a join by texts");
    }
    long low = keys.length > 1 ? order(column, 1) : 0;
    long high = low;
    for (int row = 1; row < keys.length; row++) {
      low = Math.min(low, order(column, row));
      high = Math.max(high, order(column, row));
    }
    for (int row = 1; row < keys.length; row++) {
      keys[row] += (order(column, row) - low) * weight;
    }
    digits.add(new Digit(low, high - low, weight));
    return Keys.withDigit(weight, high - low, false);
  }

  private static long order(Vector column, int row) {
    return column.type().isFloat() ? Doubles.order(column.doubles()[row]) : column.longs()[row];
  }

  /**
   * Returns a key's slot, which is free if the key is new. This is Robin Hood hashing: a key takes
   * the place of one that is closer to its first slot. Otherwise a late key could end up far from
   * its own, and slow down the whole join if most rows probe for it.
   */
  private int claim(long key) {
    int mask = slotKeys.length - 1;
    int slot = Keys.slot(key, slotKeys.length);
    for (int distance = 0; firstRows[slot] != 0 && slotKeys[slot] != key; distance++) {
      if (((slot - Keys.slot(slotKeys[slot], slotKeys.length)) & mask) < distance) {
        vacate(slot);
        break;
      }
      slot = (slot + 1) & mask;
    }
    slotKeys[slot] = key;
    return slot;
  }

  /** Moves the entries from a slot up to the next free one forward by one. */
  private void vacate(int slot) {
    int mask = slotKeys.length - 1;
    int free = slot;
    while (firstRows[free] != 0) {
      free = (free + 1) & mask;
    }
    for (; free != slot; free = (free - 1) & mask) {
      firstRows[free] = firstRows[(free - 1) & mask];
      slotKeys[free] = slotKeys[(free - 1) & mask];
    }
    firstRows[slot] = 0;
  }

  /** Returns the maximum number of rows that the join makes of one row. */
  int matchesMax() {
    return kind == JoinKind.INNER || kind == JoinKind.LEFT ? matchesMax : 1;
  }

  /**
   * Emits the probe. The code that follows it runs once for each row of the join's result.
   *
   * @return the register with the matching row, in 32 bits
   */
  Register probe(Pass pass, List<KernelValue> key) {
    PtxCode code = pass.loop.body;
    Label probed = pass.kernel.label();
    Register match = code.b32("mov.b32", 0);
    Register number = pack(pass, key, probed);
    Register firsts = pass.array(firstRows);
    if (slotKeys.length == 0) {
      code.emit("ld.global.nc.u32", match, code.element(firsts, number, 4));
    } else {
      Register keys = pass.array(slotKeys);
      Register mask = pass.kernel.constant(slotKeys.length - 1L);
      Register slot = Keys.slot(pass.kernel, code, number, mask);
      Label again = code.here();
      code.emit("ld.global.nc.u32", match, code.element(firsts, slot, 4));
      code.jumpIf("eq.s32", match, 0, probed);
      Register there = code.b64("ld.global.nc.u64", code.element(keys, slot, 8));
      code.jumpIf("eq.s64", there, number, probed);
      Keys.advance(code, slot, mask);
      code.jump(again);
    }
    code.place(probed);
    if (kind != JoinKind.LEFT) {
      pass.rejectIf(
          code.predicate(kind == JoinKind.ANTI ? "setp.ne.s32" : "setp.eq.s32", match, 0));
    }
    if (matchesMax() > 1) {
      Label eachMatch = code.here();
      PtxCode next = pass.beginInnerLoop();
      next.emit("ld.global.nc.u32", match, next.element(pass.array(nextRows), match, 4));
      next.jumpIf("ne.s32", match, 0, eachMatch);
    }
    return match;
  }

  /** Emits the packing of a probe's key, and a jump for a key that no row can have. */
  private Register pack(Pass pass, List<KernelValue> key, Label missing) {
    PtxCode code = pass.loop.body;
    List<Register> parts = new ArrayList<>();
    for (int i = 0; i < key.size(); i++) {
      KernelValue value = key.get(i);
      Digit digit = digits.get(i);
      if (value.isNull() != null) {
        code.when(value.isNull()).jump(missing);
      }
      Register part = code.b64("sub.s64", value.register(), pass.kernel.constant(digit.low));
      code.jumpIf("gt.u64", part, pass.kernel.constant(digit.range), missing);
      if (i > 0) {
        code.emit("mad.lo.s64", part, part, pass.kernel.constant(digit.weight), parts.getLast());
      }
      parts.add(part);
    }
    return parts.getLast();
  }
}
