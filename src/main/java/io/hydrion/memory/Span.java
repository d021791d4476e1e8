package io.hydrion.memory;

import org.jspecify.annotations.Nullable;

/**
 * A range of a slab: {@link #length} bytes of {@link #array} from {@link #offset} on. It is
 * reference-counted; after the last {@link #release}, its bytes belong to somebody else.
 */
public final class Span {
  final SlabAllocator.Slab slab;

  // Guarded by the allocator's lock. Offset and length change only while the span is free.
  int offset;
  int length;
  int references;
  @Nullable Span previous;
  @Nullable Span next;

  Span(SlabAllocator.Slab slab, int offset, int length) {
    this.slab = slab;
    this.offset = offset;
    this.length = length;
  }

  public byte[] array() {
    return slab.array;
  }

  public int offset() {
    return offset;
  }

  public int length() {
    return length;
  }

  /** Whether the owner should move the content to another span, so that the slab becomes empty. */
  public boolean isEvacuating() {
    return slab.isEvacuating;
  }

  /** Copies all bytes to the start of a span that is at least as long. */
  public void copyTo(Span target) {
    System.arraycopy(array(), offset, target.array(), target.offset, length);
    target.needsToLoad(slab.loadBytes);
  }

  /**
   * Records that loading the content from a snapshot takes this many bytes besides the span. That
   * counts only for a span that has a slab to itself: the heap's margin covers the others.
   */
  public void needsToLoad(long bytes) {
    if (bytes > 0 && slab.isDedicated) {
      slab.allocator.setLoadBytes(slab, bytes);
    }
  }

  /** Adds a reference, and returns this span. */
  public Span retain() {
    slab.allocator.retain(this);
    return this;
  }

  /** Drops a reference. */
  public void release() {
    slab.allocator.release(this);
  }
}
