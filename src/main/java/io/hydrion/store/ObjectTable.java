package io.hydrion.store;

import io.hydrion.memory.CreditAccount;
import io.hydrion.store.object.ObjectValue;
import it.unimi.dsi.fastutil.ints.Int2ObjectOpenHashMap;
import java.util.function.LongConsumer;

/**
 * Holds a partition's values that are Java objects. A key's record refers to its object by an
 * integer handle into this table.
 */
final class ObjectTable {
  /** The null object handle, left in a key's record after its object has moved to another key. */
  static final int NONE = 0;

  /** The memory overhead per object: its {@code Slot} record and its share of the map. */
  private static final int SLOT_BYTES = 48;

  /** An object value and the size recorded for it in the memory accounting. */
  private record Slot(ObjectValue value, long bytes) {}

  private final Int2ObjectOpenHashMap<Slot> slots = new Int2ObjectOpenHashMap<>(0);
  private final CreditAccount heap;
  private LongConsumer account;
  private int lastHandle;
  private long bytes;

  ObjectTable(CreditAccount heap, LongConsumer account) {
    this.heap = heap;
    this.account = account;
  }

  int add(ObjectValue value) {
    do {
      lastHandle++;
    } while (lastHandle == NONE || slots.containsKey(lastHandle));
    Slot slot = new Slot(value, SLOT_BYTES + value.bytes());
    slots.put(lastHandle, slot);
    charge(slot.bytes);
    return lastHandle;
  }

  ObjectValue get(int handle) {
    return slots.get(handle).value;
  }

  /** Updates the memory accounting to match an object's current size. */
  void recount(int handle) {
    Slot slot = slots.get(handle);
    long now = SLOT_BYTES + slot.value.bytes();
    if (now != slot.bytes) {
      slots.put(handle, new Slot(slot.value, now));
      charge(now - slot.bytes);
    }
  }

  /** Removes an object without freeing it. */
  ObjectValue remove(int handle) {
    Slot slot = slots.remove(handle);
    charge(-slot.bytes);
    return slot.value;
  }

  long bytes(int handle) {
    return slots.get(handle).bytes;
  }

  long bytes() {
    return bytes;
  }

  /** Removes all objects from the shard's memory accounting, without freeing them. */
  void drop() {
    account.accept(-bytes);
    account = delta -> {};
  }

  /** Frees all objects. */
  void clear() {
    slots.values().forEach(slot -> slot.value.free());
    slots.clear();
    charge(-bytes);
  }

  private void charge(long delta) {
    bytes += delta;
    account.accept(delta);
    heap.add(delta);
  }
}
