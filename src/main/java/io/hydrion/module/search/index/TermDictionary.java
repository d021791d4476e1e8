package io.hydrion.module.search.index;

import io.hydrion.util.Bytes;
import java.util.Arrays;
import java.util.function.IntPredicate;

/** The terms of a segment, in ascending order; see {@link IndexTerms}. Immutable. */
public final class TermDictionary {
  private final ByteColumn terms;

  /**
   * The first eight bytes of each term; see {@link #head}. They decide most comparisons, which
   * reduces CPU cache misses.
   */
  private final long[] heads;

  TermDictionary(ByteColumn terms) {
    this.terms = terms;
    heads = new long[terms.size()];
    Arrays.setAll(heads, i -> head(terms.page(i), terms.offset(i), terms.length(i)));
  }

  /**
   * Packs the first eight bytes of a term into a long whose unsigned order matches the byte order.
   */
  static long head(byte[] bytes, int offset, int length) {
    long head = 0;
    for (int i = 0; i < Long.BYTES; i++) {
      head = head << Byte.SIZE | (i < length ? bytes[offset + i] & 0xff : 0);
    }
    return head;
  }

  public int size() {
    return heads.length;
  }

  public ByteColumn terms() {
    return terms;
  }

  private int compare(int i, byte[] bytes, int offset, int length) {
    return Bytes.compare(terms.page(i), terms.offset(i), terms.length(i), bytes, offset, length);
  }

  int compare(int i, TermDictionary other, int j) {
    return heads[i] != other.heads[j]
        ? Long.compareUnsigned(heads[i], other.heads[j])
        : compare(i, other.terms.page(j), other.terms.offset(j), other.terms.length(j));
  }

  /** Returns the index of a term, or {@code -1 - insertionPoint} if it is absent. */
  public int find(byte[] term) {
    long head = head(term, 0, term.length);
    int low = 0;
    int high = heads.length - 1;
    while (low <= high) {
      int middle = (low + high) >>> 1;
      int order =
          heads[middle] != head
              ? Long.compareUnsigned(heads[middle], head)
              : compare(middle, term, 0, term.length);
      if (order == 0) {
        return middle;
      } else if (order < 0) {
        low = middle + 1;
      } else {
        high = middle - 1;
      }
    }
    return -1 - low;
  }

  /**
   * Calls the predicate with the index of each term that starts with the prefix, until it returns
   * false.
   */
  public void forEachWithPrefix(byte[] prefix, IntPredicate wantsMore) {
    int found = find(prefix);
    int i = found < 0 ? -1 - found : found;
    while (i < heads.length
        && terms.length(i) >= prefix.length
        && Bytes.equal(terms.page(i), terms.offset(i), prefix, 0, prefix.length)
        && wantsMore.test(i)) {
      i++;
    }
  }

  long bytes() {
    return terms.bytes() + 2L * ByteColumn.HEADER_BYTES + (long) Long.BYTES * heads.length;
  }
}
