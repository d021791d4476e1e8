package io.hydrion.module.search.index;

import io.hydrion.util.Bytes;
import java.util.Arrays;
import java.util.function.IntPredicate;

/** The terms of a segment, in ascending order; see {@link IndexTerms}. Immutable. */
public final class TermDictionary {
  private final ByteColumn terms;

  /** The {@link #head} of each. Most comparisons need no more, and so miss the cache less often. */
  private final long[] heads;

  TermDictionary(ByteColumn terms) {
    this.terms = terms;
    heads = new long[terms.size()];
    Arrays.setAll(heads, i -> head(terms.page(i), terms.offset(i), terms.length(i)));
  }

  /** The first eight bytes of a term, as an unsigned number that sorts as they do. */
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

  /** The index of a term; if it is not there, -1 less the place for it. */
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

  /** Passes on the index of each term that begins with a prefix, as long as more are wanted. */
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
