package io.hydrion.script.lua;

import org.jspecify.annotations.Nullable;

/**
 * Fills the table of a constructor. Elements are stored in batches, as in Lua 5.1, so that the same
 * value wins when a key is set twice.
 */
public final class TableBuilder {
  private static final int BATCH = 50;

  private final LuaState state;
  private final Site site;
  private final LuaTable table;
  private final @Nullable Object[] batch;
  private int waiting;
  private int stored;

  /**
   * Creates a builder for a presized table. The sizes must already be rounded with {@link
   * #roundUp}.
   */
  public TableBuilder(LuaState state, Site site, int elements, int fields) {
    this.state = state;
    this.site = site;
    table = state.newTable(elements, fields);
    batch = new Object[Math.min(BATCH, elements + 1)];
  }

  /**
   * Rounds up to a size that Lua's new-table instruction can encode: 8 to 15 times a power of two.
   */
  public static int roundUp(int size) {
    int shift = Math.max(0, 28 - Integer.numberOfLeadingZeros(size));
    return ((size + (1 << shift) - 1) >> shift) << shift;
  }

  /** Begins the next item, storing the pending elements if the batch is full. */
  public void item() {
    if (waiting == BATCH) {
      store(batch, waiting);
      waiting = 0;
    }
  }

  public void field(@Nullable Object key, @Nullable Object value) {
    site.set(state, table, key, value);
  }

  public void element(@Nullable Object value) {
    batch[waiting++] = value;
  }

  /** Appends all results of the constructor's last expression, and returns the finished table. */
  public LuaTable finish(@Nullable Object outcome) {
    if (!(outcome instanceof Object[] results)) {
      element(outcome);
      return finish();
    }
    store(batch, waiting);
    store(results, results.length);
    return table;
  }

  public LuaTable finish() {
    store(batch, waiting);
    return table;
  }

  private void store(@Nullable Object[] values, int count) {
    if (count > 0) {
      table.reserve(stored + count);
      for (int i = 0; i < count; i++) {
        table.put(++stored, values[i]);
      }
    }
  }
}
