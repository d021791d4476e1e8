package io.hydrion.execution.tracking;

import io.hydrion.util.ByteKey;
import io.hydrion.util.Slots;
import it.unimi.dsi.fastutil.longs.LongArraySet;
import it.unimi.dsi.fastutil.longs.LongOpenHashSet;
import it.unimi.dsi.fastutil.longs.LongSet;
import it.unimi.dsi.fastutil.objects.Object2ObjectLinkedOpenHashMap;
import java.util.Arrays;
import java.util.BitSet;
import java.util.Objects;
import java.util.concurrent.atomic.AtomicInteger;
import java.util.concurrent.atomic.AtomicLong;
import java.util.function.LongPredicate;
import java.util.function.ObjLongConsumer;

/**
 * Maps each key name to the IDs of the clients that may have cached it. As in Redis, all databases
 * share one table. Thread-safe: each stripe of slots has a lock, under which the callbacks run.
 */
final class TrackingTable {
  private static final int STRIPES = 256;

  // The memory overhead per tracked key, excluding its name, and per client of a key.
  private static final int KEY_BYTES = 128;
  private static final int ITEM_BYTES = 24;

  /** The number of clients at which a key's client set switches to a hash table. */
  private static final int HASHED_FROM = 8;

  private static final class Stripe {
    /**
     * The clients of each key, least recently read key first. A fastutil map is used because,
     * unlike the JDK's maps, it shrinks.
     */
    Object2ObjectLinkedOpenHashMap<ByteKey, LongSet> readers =
        new Object2ObjectLinkedOpenHashMap<>(1);

    long items;
    long nameBytes;
  }

  private final Stripe[] stripes = new Stripe[STRIPES];
  private final LongPredicate isGone;
  private final AtomicLong keys = new AtomicLong();
  private final AtomicLong items = new AtomicLong();
  private final AtomicLong nameBytes = new AtomicLong();
  private final AtomicInteger nextEvicted = new AtomicInteger();

  /**
   * @param isGone whether a client has stopped tracking, so that its ID can be dropped
   */
  TrackingTable(LongPredicate isGone) {
    this.isGone = isGone;
    Arrays.setAll(stripes, i -> new Stripe());
  }

  long keys() {
    return keys.get();
  }

  /** The number of pairs of a key and a client. */
  long items() {
    return items.get();
  }

  long bytes() {
    return KEY_BYTES * keys.get() + ITEM_BYTES * items.get() + nameBytes.get();
  }

  private static int slot(byte[] key) {
    return Slots.of(key, 0, key.length);
  }

  void add(byte[] key, long client) {
    Stripe stripe = stripes[slot(key) % STRIPES];
    ByteKey name = new ByteKey(key);
    synchronized (stripe) {
      LongSet clients = stripe.readers.getAndMoveToLast(name);
      if (clients == null) {
        clients = new LongArraySet(1);
        stripe.readers.put(name, clients);
        countKey(stripe, key, 1);
      }
      int before = clients.size();
      if (clients.add(client) && before >= HASHED_FROM && Integer.bitCount(before) == 1) {
        // Drop clients that have stopped tracking, or their IDs would pile up on a key that never
        // changes.
        clients.removeIf(isGone);
        clients = new LongOpenHashSet(clients);
        stripe.readers.put(name, clients);
      }
      countItems(stripe, clients.size() - before);
    }
  }

  /** Removes those of a key's clients that pass a test. */
  void removeIf(byte[] key, LongPredicate test) {
    if (keys.get() == 0) {
      return;
    }
    Stripe stripe = stripes[slot(key) % STRIPES];
    ByteKey name = new ByteKey(key);
    synchronized (stripe) {
      LongSet clients = stripe.readers.get(name);
      if (clients != null) {
        int before = clients.size();
        clients.removeIf(test);
        countItems(stripe, clients.size() - before);
        if (clients.isEmpty()) {
          stripe.readers.remove(name);
          countKey(stripe, key, -1);
        }
      }
    }
  }

  /**
   * Removes the oldest key of the next non-empty stripe, and calls {@code removed} for each client
   * that tracked it.
   */
  void evict(ObjLongConsumer<byte[]> removed) {
    for (int i = 0; i < STRIPES; i++) {
      Stripe stripe = stripes[Math.floorMod(nextEvicted.getAndIncrement(), STRIPES)];
      synchronized (stripe) {
        if (!stripe.readers.isEmpty()) {
          remove(stripe, stripe.readers.firstKey(), removed);
          return;
        }
      }
    }
  }

  /**
   * Removes the keys of the given slots, and calls {@code removed} for each client that tracked
   * them.
   */
  void removeSlots(BitSet slots, ObjLongConsumer<byte[]> removed) {
    for (int index : slots.stream().map(slot -> slot % STRIPES).distinct().toArray()) {
      Stripe stripe = stripes[index];
      synchronized (stripe) {
        stripe.readers.keySet().stream()
            .filter(name -> slots.get(slot(name.bytes())))
            .toList()
            .forEach(name -> remove(stripe, name, removed));
      }
    }
  }

  /** Removes all keys, in constant time. */
  void clear() {
    for (Stripe stripe : stripes) {
      synchronized (stripe) {
        if (!stripe.readers.isEmpty()) {
          keys.addAndGet(-stripe.readers.size());
          nameBytes.addAndGet(-stripe.nameBytes);
          countItems(stripe, -stripe.items);
          stripe.nameBytes = 0;
          stripe.readers = new Object2ObjectLinkedOpenHashMap<>(1);
        }
      }
    }
  }

  private void remove(Stripe stripe, ByteKey name, ObjLongConsumer<byte[]> removed) {
    LongSet clients = Objects.requireNonNull(stripe.readers.remove(name));
    countKey(stripe, name.bytes(), -1);
    countItems(stripe, -clients.size());
    clients.forEach((long client) -> removed.accept(name.bytes(), client));
  }

  private void countKey(Stripe stripe, byte[] key, int sign) {
    keys.addAndGet(sign);
    stripe.nameBytes += (long) sign * key.length;
    nameBytes.addAndGet((long) sign * key.length);
  }

  private void countItems(Stripe stripe, long delta) {
    if (delta != 0) {
      stripe.items += delta;
      items.addAndGet(delta);
    }
  }
}
