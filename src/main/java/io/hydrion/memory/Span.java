package io.hydrion.memory;

import io.hydrion.util.Buffers;
import java.nio.ByteBuffer;
import java.util.concurrent.atomic.AtomicInteger;
import org.jspecify.annotations.Nullable;

/**
 * Memory from a {@link SlabAllocator}: {@link #length} bytes of {@link #buffer} from {@link
 * #offset} on. It is reference-counted; after the last {@link #release}, its bytes belong to
 * somebody else. Thread-safe.
 */
public final class Span {
  /**
   * A string of at least this size stays in its span when its key gets another name or expiry. An
   * arena always adopts a block of this size.
   */
  public static final int STATIONARY_MIN = 1 << 20;

  /** The bytes that the span of such a string has before it, for its record's header and key. */
  public static final int RECORD_HEAD = 1024;

  /** The category that a span's memory is accounted to. */
  public enum Use {
    DATA,
    /** A large argument of a request, or a part of a log record. */
    ARGUMENT,
    /** A value that has been deleted, and that replies still refer to. */
    RETAINED
  }

  private final SlabAllocator allocator;
  private final ByteBuffer buffer;
  private final int offset;
  private final int length;
  private final AtomicInteger references = new AtomicInteger(1);

  private volatile Use use = Use.DATA;

  /** The span's native pages, or null if it is on the Java heap. */
  final PageHeap.@Nullable Run run;

  Span(SlabAllocator allocator, PageHeap.Run run, int length) {
    this.allocator = allocator;
    this.run = run;
    this.length = length;
    buffer = run.slab;
    offset = run.offset;
  }

  Span(SlabAllocator allocator, ByteBuffer buffer) {
    this.allocator = allocator;
    this.buffer = buffer;
    run = null;
    offset = 0;
    length = buffer.capacity();
  }

  /**
   * Returns the backing buffer. Other spans may share it, so do not change its position or limit.
   */
  public ByteBuffer buffer() {
    return buffer;
  }

  public int offset() {
    return offset;
  }

  public int length() {
    return length;
  }

  /**
   * Changes the span's accounting category. Only its main owner may call this: first the request,
   * then the store.
   */
  public void setUse(Use value) {
    allocator.count(use, -length);
    allocator.count(value, length);
    use = value;
  }

  /** Copies all bytes to the start of a span that is at least as long. */
  public void copyTo(Span target) {
    Buffers.copy(buffer, offset, target.buffer, target.offset, length);
  }

  /** Whether the span has several references, in which case a writer must copy it first. */
  public boolean isShared() {
    return references.get() > 1;
  }

  /** Adds a reference, and returns this span. The caller must have one. */
  public Span retain() {
    int before = references.getAndIncrement();
    assert before > 0;
    return this;
  }

  /** Decrements this span's reference count, and frees its memory at zero. */
  public void release() {
    int left = references.decrementAndGet();
    assert left >= 0;
    if (left == 0) {
      allocator.free(this);
    }
  }
}
