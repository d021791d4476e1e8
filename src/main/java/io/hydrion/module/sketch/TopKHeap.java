package io.hydrion.module.sketch;

import io.hydrion.memory.Copies;
import io.hydrion.store.object.ModuleInput;
import io.hydrion.store.object.ModuleOutput;
import io.hydrion.util.Bytes;
import it.unimi.dsi.fastutil.ints.IntArrays;
import java.io.IOException;
import java.nio.ByteBuffer;
import java.util.Arrays;
import java.util.stream.IntStream;
import org.jspecify.annotations.Nullable;

/** The top k items of a {@link TopKValue}, in a binary min-heap ordered by count. */
final class TopKHeap {
  /*
   * Heap entries use the layout that Redis saves: six 32-bit words each, of which two are a pointer
   * and one is padding. Redis ignores those three on load, so the padding of entry 0 stores our
   * random seed counter.
   */
  private static final int WORDS = 6;
  private static final int FINGERPRINT = 0;
  private static final int LENGTH = 1;
  private static final int COUNT = 4;
  private static final int PADDING = 5;

  private static final int ITEM_OVERHEAD = 24;

  private final PagedBytes places;

  /** The item at each heap position, or null if the position is unused. */
  private final byte[] @Nullable [] items;

  private long itemBytes;

  TopKHeap(int k) {
    this(new PagedBytes(length(k)), new byte[k][]);
  }

  private TopKHeap(PagedBytes places, byte[] @Nullable [] items) {
    this.places = places;
    this.items = items;
  }

  private static long length(long k) {
    return k * WORDS * Integer.BYTES;
  }

  /** Returns the memory in bytes of an empty top-k heap. */
  static long bytes(long k) {
    return PagedBytes.heapBytes(length(k)) + k * Long.BYTES;
  }

  long bytes() {
    return bytes(k()) + itemBytes;
  }

  int k() {
    return items.length;
  }

  /**
   * Increments and returns the counter that seeds random decay. The counter is saved with the heap.
   */
  long tick() {
    places.setWord(PADDING, places.word(PADDING) + 1);
    return places.word(PADDING);
  }

  byte @Nullable [] item(int place) {
    return items[place];
  }

  long count(int place) {
    return places.word((long) place * WORDS + COUNT);
  }

  private long fingerprint(int place) {
    return places.word((long) place * WORDS + FINGERPRINT);
  }

  /** Returns an item's position in the heap, or -1 if it is absent. */
  int find(long fingerprint, byte[] a, int off, int len, Quota quota) {
    quota.charge(searchSteps());
    for (int place = k() - 1; place >= 0; place--) {
      if (fingerprint(place) == fingerprint && items[place] != null) {
        quota.charge(1L + len / 32);
        if (Arrays.equals(items[place], 0, items[place].length, a, off, off + len)) {
          return place;
        }
      }
    }
    return -1;
  }

  /**
   * Replaces a heap entry and sifts it down. As in Redis, an item whose count has decreased is not
   * sifted up.
   */
  void replace(int from, long fingerprint, byte @Nullable [] item, long count) {
    int place = from;
    while (place < k() / 2) {
      int child = 2 * place + 1;
      child += child + 1 < k() && count(child + 1) < count(child) ? 1 : 0;
      // To break ties as Redis does, the item moves past an equal count only in the first sift-down
      // step.
      if (count(child) > count || (count(child) == count && place != from)) {
        break;
      }
      place = move(child, place);
    }
    set(place, fingerprint, item, count);
  }

  /** Moves a heap entry, and returns the position that it vacated. */
  private int move(int from, int to) {
    set(to, fingerprint(from), items[from], count(from));
    return from;
  }

  private void set(int place, long fingerprint, byte @Nullable [] item, long count) {
    itemBytes += bytesOf(item) - bytesOf(items[place]);
    items[place] = item;
    places.setWord((long) place * WORDS + FINGERPRINT, fingerprint);
    places.setWord((long) place * WORDS + LENGTH, item == null ? 0 : item.length);
    places.setWord((long) place * WORDS + COUNT, count);
  }

  private static long bytesOf(byte @Nullable [] item) {
    return item == null ? 0 : (long) ITEM_OVERHEAD + item.length;
  }

  /** Returns the heap positions of the items with a non-zero count, highest count first. */
  int[] ranking() {
    return Copies.make(
        3L * Integer.BYTES * k(),
        () -> {
          int[] order = IntStream.range(0, k()).filter(place -> count(place) > 0).toArray();
          IntArrays.stableSort(order, (a, b) -> Long.compare(count(b), count(a)));
          return order;
        });
  }

  /** Returns the work of comparing a fingerprint with those of all items. */
  int searchSteps() {
    return k() / 4;
  }

  TopKHeap duplicate() {
    TopKHeap copy = new TopKHeap(places.duplicate(), items.clone());
    copy.itemBytes = itemBytes;
    return copy;
  }

  void save(ModuleOutput out) throws IOException {
    places.save(out);
    for (byte[] item : items) {
      byte[] text = item == null ? Bytes.EMPTY : item;
      out.string(
          text.length + 1L,
          to -> {
            to.write(text);
            to.write(0);
          });
    }
  }

  static TopKHeap load(ModuleInput in, int k, long valueBytes, Quota quota) throws IOException {
    PagedBytes places = PagedBytes.load(in, length(k), valueBytes, quota);
    TopKHeap heap =
        quota.allocate(
            valueBytes + places.heapBytes(),
            (long) k * Long.BYTES,
            () -> new TopKHeap(places, new byte[k][]));
    for (int place = 0; place < k; place++) {
      ByteBuffer text = in.string();
      int length = text.remaining() - 1;
      Sketch.check(length >= 0, "item");
      if (length > 0 || heap.count(place) > 0 || heap.fingerprint(place) != 0) {
        byte[] item = quota.allocate(valueBytes + heap.bytes(), length, () -> new byte[length]);
        text.get(item);
        heap.set(place, heap.fingerprint(place), item, heap.count(place));
      }
    }
    return heap;
  }
}
