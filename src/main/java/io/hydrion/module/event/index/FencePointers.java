package io.hydrion.module.event.index;

import java.io.IOException;
import java.util.Arrays;

/**
 * Fence pointers: the first entry of each page, used to start a search for a hash in sorted
 * entries.
 */
final class FencePointers {
  private long[] hashes = new long[16];
  private long[] addresses = new long[16];
  private int count;

  /**
   * Records a fence pointer if this entry is the first on its page. Must be called for each entry,
   * in order.
   */
  void entry(long hash, long address) {
    if (count == 0
        || address / PageWriter.PAGE_INTS > addresses[count - 1] / PageWriter.PAGE_INTS) {
      add(hash, address);
    }
  }

  private void add(long hash, long address) {
    if (count == hashes.length) {
      hashes = Arrays.copyOf(hashes, 2 * count);
      addresses = Arrays.copyOf(addresses, 2 * count);
    }
    hashes[count] = hash;
    addresses[count++] = address;
  }

  /** The address of the first entry with the given hash, or of an earlier entry. */
  long before(long hash) {
    int low = 0;
    int high = count;
    while (low < high) {
      int middle = (low + high) >>> 1;
      if (hashes[middle] < hash) {
        low = middle + 1;
      } else {
        high = middle;
      }
    }
    return addresses[Math.max(0, low - 1)];
  }

  long memory() {
    return 16L * hashes.length;
  }

  void write(PageWriter out) throws IOException {
    out.putInt(count);
    for (int i = 0; i < count; i++) {
      out.putLong(hashes[i]);
      out.putLong(addresses[i]);
    }
  }

  static FencePointers read(PageReader in) throws IOException {
    FencePointers read = new FencePointers();
    int n = in.nextInt();
    for (int i = 0; i < n; i++) {
      read.add(in.nextLong(), in.nextLong());
    }
    return read;
  }
}
