package io.hydrion.util;

import java.nio.ByteBuffer;
import java.util.ArrayList;
import java.util.Iterator;
import java.util.List;

/**
 * Collects copies of the names found during a scan, for processing after the scan. Names may be
 * long, so a batch is limited to one megabyte, or to a single name that is longer.
 */
public final class NameBatch implements Iterable<byte[]> {
  private static final int BYTES_MAX = 1 << 20;

  /** The memory overhead per name: an array header and the reference to it. */
  private static final int NAME_BYTES = 24;

  private final List<byte[]> names = new ArrayList<>();
  private long bytes;
  private boolean overflowed;

  /** The estimated heap bytes for keeping a copy of a name of this length in a list. */
  public static long bytesOf(int length) {
    return (long) length + NAME_BYTES;
  }

  /** Adds a copy of a name, unless the batch has reached its byte limit. */
  public void add(ByteBuffer a, int off, int len) {
    if (!names.isEmpty() && bytes + len > BYTES_MAX) {
      overflowed = true;
    } else {
      names.add(Buffers.copy(a, off, len));
      bytes += bytesOf(len);
    }
  }

  /** Whether a name was dropped because the batch was full. */
  public boolean hasOverflowed() {
    return overflowed;
  }

  public int size() {
    return names.size();
  }

  public void clear() {
    names.clear();
    bytes = 0;
    overflowed = false;
  }

  @Override
  public Iterator<byte[]> iterator() {
    return names.iterator();
  }
}
