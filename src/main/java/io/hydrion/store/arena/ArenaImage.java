package io.hydrion.store.arena;

import io.hydrion.memory.SlabAllocator;
import io.hydrion.memory.Span;
import io.hydrion.util.Buffers;
import io.hydrion.util.Uninterruptibles;
import java.nio.ByteBuffer;
import java.util.ArrayList;
import java.util.Arrays;
import java.util.List;
import org.jspecify.annotations.Nullable;

/**
 * The chunks of an arena as they were at one moment. One thread copies or reads them, while holders
 * of the arena's lock keep changing the arena. Thread-safe.
 */
public final class ArenaImage {
  /*
   * This is copy-on-write as with fork, but without a second process: before a block is first
   * accessed, its pages are saved. When a chunk is copied, the saved pages replace the current
   * ones.
   *
   * Chunks that a snapshot is reading in place must not change, so the arena switches to a copy of
   * each chunk that it accesses, which costs much more. That happens only if the value is changed
   * while the snapshot is reading it.
   */
  private static final int PAGE_SHIFT = 12;
  private static final int PAGE = 1 << PAGE_SHIFT;
  private static final int PAGES_PER_SPAN = 15;

  private final SlabAllocator slabs;

  /**
   * The memory of each chunk in this snapshot image: a private copy for indexes below {@link
   * #copied}, and the arena's original for the rest.
   */
  private final @Nullable Span[] spans;

  private final boolean isReadInPlace;

  /**
   * Locates the copy-on-write copies of pages. Indexed by chunk and page, it holds the number of
   * the page's saved copy, or 0 if there is none. Used only until the whole chunk has been copied.
   */
  private final int[][] numbers;

  private final List<Span> saved = new ArrayList<>();
  private int savedPages;
  private int copied;
  private volatile boolean isClosed;

  ArenaImage(SlabAllocator slabs, @Nullable Span[] spans, boolean isReadInPlace) {
    this.slabs = slabs;
    this.spans = spans;
    this.isReadInPlace = isReadInPlace;
    numbers = new int[spans.length][];
  }

  boolean isReadInPlace() {
    return isReadInPlace;
  }

  boolean isClosed() {
    return isClosed;
  }

  /**
   * Returns the image as a read-only arena. It is available immediately if the image is read in
   * place, and otherwise after {@link #copyAll}.
   */
  public Arena blocks() {
    return Arena.readOnly(slabs, spans);
  }

  /**
   * Copies the pages in a range of a chunk into this snapshot image, before the arena accesses and
   * possibly changes them.
   *
   * @return false when the image no longer needs the chunk
   */
  synchronized boolean save(int index, int offset, int bytes) {
    Span chunk = spans[index];
    if (chunk == null || index < copied) {
      return false;
    }
    if (numbers[index] == null) {
      numbers[index] = new int[(chunk.length() >> PAGE_SHIFT) + 1];
    }
    int last = Math.min(chunk.length(), offset + bytes) - 1 >> PAGE_SHIFT;
    for (int page = offset >> PAGE_SHIFT; page <= last; page++) {
      if (numbers[index][page] == 0) {
        if (!savePage(chunk, page << PAGE_SHIFT)) {
          close(); // out of memory: abandon the snapshot image, so that copyAll returns false
          return false;
        }
        numbers[index][page] = savedPages;
      }
    }
    return true;
  }

  private boolean savePage(Span chunk, int at) {
    if (savedPages == saved.size() * PAGES_PER_SPAN) {
      Span fresh = slabs.tryAllocate(PAGES_PER_SPAN * PAGE);
      if (fresh == null) {
        return false;
      }
      saved.add(fresh);
    }
    Span to = saved.getLast();
    int length = Math.min(PAGE, chunk.length() - at);
    Buffers.copy(chunk.buffer(), chunk.offset() + at, to.buffer(), offsetOf(savedPages++), length);
    return true;
  }

  private int offsetOf(int savedPage) {
    return saved.get(savedPage / PAGES_PER_SPAN).offset() + savedPage % PAGES_PER_SPAN * PAGE;
  }

  /**
   * Copies all of the arena's chunks into this snapshot image.
   *
   * @param between runs after each chunk is copied
   * @return false if there was no memory for the chunk copies or for copy-on-write pages
   */
  public boolean copyAll(Runnable between) {
    for (int i = 0; i < spans.length; i++) {
      int length = length(i);
      if (length > 0) {
        Span copy = slabs.tryAllocate(length);
        if (copy == null) {
          return false;
        }
        replace(i, copy);
        between.run();
      }
    }
    releaseSaved();
    return !isClosed;
  }

  private synchronized int length(int index) {
    Span chunk = spans[index];
    return chunk == null ? 0 : chunk.length();
  }

  private synchronized void replace(int index, Span copy) {
    Span chunk = spans[index];
    if (chunk == null) {
      copy.release();
      return;
    }
    chunk.copyTo(copy);
    int[] pages = numbers[index];
    for (int page = 0; pages != null && page < pages.length; page++) {
      int number = pages[page] - 1;
      if (number >= 0) {
        int at = page << PAGE_SHIFT;
        ByteBuffer from = saved.get(number / PAGES_PER_SPAN).buffer();
        int length = Math.min(PAGE, chunk.length() - at);
        Buffers.copy(from, offsetOf(number), copy.buffer(), copy.offset() + at, length);
      }
    }
    chunk.release();
    spans[index] = copy;
    numbers[index] = null;
    copied = index + 1;
  }

  private synchronized void releaseSaved() {
    saved.forEach(Span::release);
    saved.clear();
  }

  synchronized void awaitClose() {
    Uninterruptibles.run(
        () -> {
          while (!isClosed) {
            wait();
          }
        });
  }

  /** Closes the snapshot image, and releases its memory. */
  public synchronized void close() {
    isClosed = true;
    notifyAll();
    for (Span span : spans) {
      if (span != null) {
        span.release();
      }
    }
    releaseSaved();
    Arrays.fill(spans, null);
    Arrays.fill(numbers, null);
  }
}
