package io.hydrion.module.search.index;

import io.hydrion.memory.Budget;
import it.unimi.dsi.fastutil.doubles.DoubleArrays;
import it.unimi.dsi.fastutil.ints.IntArrayList;
import java.util.Arrays;
import java.util.BitSet;
import java.util.function.IntPredicate;
import java.util.stream.DoubleStream;
import org.jspecify.annotations.Nullable;

/**
 * The values of one numeric field in an index segment, accessible both by document and in sorted
 * order. A document may have zero or more values. Immutable.
 */
public final class NumberColumn {
  /** The column's values, in document order. */
  private final double[] values;

  /** The document number for each value, or null if every document has exactly one value. */
  private final int @Nullable [] documents;

  /** The indexes into this column's values, sorted by ascending value. */
  private final int[] order;

  private NumberColumn(double[] values, int @Nullable [] documents) {
    this.values = values;
    this.documents = documents;
    order = new int[values.length];
    Arrays.setAll(order, i -> i);
    DoubleArrays.radixSortIndirect(order, values, false);
  }

  /** Returns the number of values in this column. */
  public int size() {
    return values.length;
  }

  /** Whether each document has exactly one number. */
  public boolean isDense() {
    return documents == null;
  }

  /** The first number of a document; NaN if it has none. */
  public double first(int document) {
    return first(document, seek(document, 0));
  }

  /**
   * Returns a document's first value, or NaN if it has none. {@code index} is the result of {@link
   * #seek} for that document.
   */
  double first(int document, int index) {
    return documents == null || (index < documents.length && documents[index] == document)
        ? values[index]
        : Double.NaN;
  }

  /**
   * Returns the index of a document's first value in this column, or the insertion point if it has
   * none.
   *
   * @param from the result for an earlier document, or 0
   */
  int seek(int document, int from) {
    int[] owners = documents;
    if (owners == null) {
      return document;
    }
    for (int i = from; i < from + 2; i++) {
      if (i == owners.length || owners[i] >= document) {
        return i;
      }
    }
    return search(owners.length, i -> owners[i] >= document);
  }

  /** Returns the number of values in this column that are less than {@code value}. */
  public int rankOf(double value) {
    return search(order.length, rank -> valueAt(rank) >= value);
  }

  /** Returns the number of values in this column that are less than or equal to {@code value}. */
  public int rankAfter(double value) {
    return search(order.length, rank -> valueAt(rank) > value);
  }

  /** Binary-searches for the first index at which a monotonic condition is true. */
  private static int search(int size, IntPredicate holds) {
    int low = 0;
    for (int high = size; low < high; ) {
      int middle = (low + high) >>> 1;
      if (holds.test(middle)) {
        high = middle;
      } else {
        low = middle + 1;
      }
    }
    return low;
  }

  public double valueAt(int rank) {
    return values[order[rank]];
  }

  public int documentAt(int rank) {
    return documents == null ? order[rank] : documents[order[rank]];
  }

  /**
   * Returns the documents that have a value with a rank from {@code from} to before {@code to}.
   *
   * @param size the number of documents in the segment
   */
  public BitSet documentsAt(int from, int to, int size, Budget budget) {
    long[] words = new long[Math.ceilDiv(size, Long.SIZE)];
    boolean marksOthers = isDense() && to - from > size / 2;
    if (marksOthers) {
      mark(0, from, words, budget);
      mark(to, size, words, budget);
    } else {
      mark(from, to, words, budget);
    }
    BitSet found = BitSet.valueOf(words);
    if (marksOthers) {
      found.flip(0, size);
    }
    return found;
  }

  private void mark(int from, int to, long[] words, Budget budget) {
    budget.spend(Math.max(0, to - from) / 4);
    for (int rank = from; rank < to; rank++) {
      int document = documentAt(rank);
      words[document >>> 6] |= 1L << document;
    }
  }

  long bytes() {
    return 4L * ByteColumn.HEADER_BYTES + (documents == null ? 12L : 16L) * values.length;
  }

  /** Collects numbers, in the order of their documents. */
  static final class Builder {
    private final DoubleStream.Builder values = DoubleStream.builder();
    private final IntArrayList documents = new IntArrayList();
    private boolean isDense = true;

    void add(int document, double value) {
      isDense &= document == documents.size();
      values.add(value);
      documents.add(document);
    }

    /**
     * Copies the values of another segment's column during a merge, skipping deleted documents,
     * which {@code newNumbers} maps to -1.
     */
    void addAll(NumberColumn from, int[] newNumbers) {
      for (int i = 0; i < from.values.length; i++) {
        int document = newNumbers[from.documents == null ? i : from.documents[i]];
        if (document >= 0) {
          add(document, from.values[i]);
        }
      }
    }

    /** Builds the column, or returns null if no values were added. */
    @Nullable NumberColumn build(int documentCount) {
      if (documents.isEmpty()) {
        return null;
      }
      boolean isComplete = isDense && documents.size() == documentCount;
      return new NumberColumn(values.build().toArray(), isComplete ? null : documents.toIntArray());
    }
  }
}
