package io.hydrion.module.json;

import io.hydrion.memory.Budget;
import java.util.ArrayList;
import java.util.Arrays;
import java.util.List;

/**
 * A growable list of ints stored in pages, so that it needs no large contiguous array and is never
 * copied as a whole.
 */
public final class PagedInts {
  private static final int PAGE = 4096;
  private static final int FIRST_PAGE = 8;

  private final Budget budget;
  private final List<int[]> pages = new ArrayList<>(1);
  private int size;

  public PagedInts(Budget budget) {
    this.budget = budget;
  }

  public int size() {
    return size;
  }

  /**
   * Appends a number.
   *
   * @throws JsonException if the list already has 2^31 - 1 elements
   */
  public void add(int value) {
    if (size == Integer.MAX_VALUE) {
      throw new JsonException("the path has too many matches");
    }
    budget.reserve(Integer.BYTES);
    if (size % PAGE == 0) {
      pages.add(new int[size == 0 ? FIRST_PAGE : PAGE]);
    } else if (size == pages.getFirst().length) {
      pages.set(0, Arrays.copyOf(pages.getFirst(), 2 * size));
    }
    set(size++, value);
  }

  public int get(int index) {
    return pages.get(index / PAGE)[index % PAGE];
  }

  public void set(int index, int value) {
    pages.get(index / PAGE)[index % PAGE] = value;
  }
}
