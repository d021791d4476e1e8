package io.hydrion.module.sketch;

import io.hydrion.util.Bytes;
import java.nio.ByteBuffer;
import java.util.ArrayList;
import java.util.List;

/**
 * A probabilistic set with false positives but no false negatives, which grows by adding
 * sub-filters. It can be copied in chunks: a header, followed by ranges of the sub-filters'
 * concatenated bytes.
 */
public abstract class ScalableFilter extends Sketch {
  private static final int CHUNK_MAX = 256 * 1024;

  /** The outcome of adding an item. */
  public enum Addition {
    ADDED,
    PRESENT,
    FULL
  }

  private final List<PagedBytes> parts = new ArrayList<>(1);
  private long bytes = OVERHEAD;

  ScalableFilter() {}

  /**
   * Returns whether the filter may contain an item. False means that the item is definitely absent.
   */
  public abstract boolean mayContain(byte[] a, int off, int len, Quota quota);

  /** The parameters and counts, as the first chunk of SCANDUMP. */
  public abstract byte[] header();

  /** Returns the number of items in the filter. */
  public abstract long size();

  final void addPart(PagedBytes part) {
    parts.add(part);
    bytes += part.heapBytes();
  }

  final void removeLastPart() {
    bytes -= parts.removeLast().heapBytes();
  }

  public final int subFilterCount() {
    return parts.size();
  }

  /** The length of all sub-filters in bytes. */
  public final long dataLength() {
    return parts.stream().mapToLong(PagedBytes::length).sum();
  }

  @Override
  public final long bytes() {
    return bytes;
  }

  /**
   * Returns the SCANDUMP chunk at a byte position, or an empty array if the position is out of
   * range. A chunk never spans sub-filters.
   */
  public final byte[] chunk(long position) {
    long at = position;
    for (PagedBytes part : parts) {
      if (position >= 0 && at < part.length()) {
        return part.copyOfRange(at, (int) Math.min(CHUNK_MAX, part.length() - at));
      }
      at -= part.length();
    }
    return Bytes.EMPTY;
  }

  /**
   * Writes a LOADCHUNK chunk at a byte position. Returns false if the chunk does not lie within a
   * single sub-filter.
   */
  public final boolean putChunk(long position, ByteBuffer chunk) {
    long at = position;
    for (PagedBytes part : parts) {
      if (position >= 0 && at >= 0 && at <= part.length() - chunk.remaining()) {
        part.put(at, chunk);
        return true;
      }
      at -= part.length();
    }
    return false;
  }
}
