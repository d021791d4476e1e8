package io.hydrion.execution.change;

import io.hydrion.store.Entry;
import io.hydrion.store.Partition;
import io.hydrion.store.object.ObjectValue;
import java.nio.ByteBuffer;
import java.util.Map;
import java.util.function.Supplier;

/** What a command is about to write to a key; see {@link KeyListener#checkWrite}. */
public sealed interface PlannedValue {
  /** About how large the key's value will be, in bytes. */
  long bytes();

  /** The value of another record, as in RENAME, COPY and RESTORE. */
  record Copy(Partition partition, Entry source) implements PlannedValue {
    @Override
    public long bytes() {
      return partition.valueMemory(source);
    }
  }

  /**
   * Fields that are set in the key's hash, which need not exist yet.
   *
   * @param values creates a map of the new values by their names
   */
  record Fields(Partition partition, long bytes, Supplier<Map<ByteBuffer, ByteBuffer>> values)
      implements PlannedValue {}

  /** A module's value. */
  record Replacement(ObjectValue value) implements PlannedValue {
    @Override
    public long bytes() {
      return value.bytes();
    }
  }
}
