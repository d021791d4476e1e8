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
