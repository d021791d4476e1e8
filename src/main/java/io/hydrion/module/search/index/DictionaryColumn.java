package io.hydrion.module.search.index;

import io.hydrion.util.ByteKey;
import it.unimi.dsi.fastutil.ints.IntArrayList;
import java.util.Arrays;
import java.util.HashMap;
import java.util.Map;
import org.jspecify.annotations.Nullable;

/**
 * A byte string for each document of a segment. Documents refer to the strings by codes of one to
 * three bytes, so a frequent string is stored once. Immutable.
 */
public final class DictionaryColumn {
  /** The dictionary code for a document that has no value in this column. */
  public static final int MISSING = -2;

  /**
   * The dictionary code for a value that is not stored in the index and must be read from the
   * document's key.
   */
  public static final int OMITTED = -1;

  /**
   * The maximum length of strings that are deduplicated. Longer strings are stored separately for
   * each document.
   */
  static final int DEDUPLICATED_LENGTH_MAX = 256;

  private final ByteColumn values;

  /**
   * Each document's dictionary code minus {@link #MISSING}, stored as an unsigned little-endian
   * number.
   */
  private final byte[] codes;

  private final int codeBytes;

  private DictionaryColumn(ByteColumn values, IntArrayList byDocument) {
    this.values = values;
    int bits = Integer.SIZE - Integer.numberOfLeadingZeros(values.size() - MISSING);
    codeBytes = Math.ceilDiv(bits, Byte.SIZE);
    codes = new byte[codeBytes * byDocument.size()];
    for (int document = 0; document < byDocument.size(); document++) {
      for (int i = 0; i < codeBytes; i++) {
        codes[document * codeBytes + i] =
            (byte) ((byDocument.getInt(document) - MISSING) >>> (Byte.SIZE * i));
      }
    }
  }

  /**
   * Returns a document's dictionary code: an index into {@link #values}, or {@link #MISSING} or
   * {@link #OMITTED}.
   */
  public int code(int document) {
    int at = document * codeBytes;
    int middle = codeBytes > 1 ? codes[at + 1] & 0xff : 0;
    int high = codeBytes > 2 ? codes[at + 2] & 0xff : 0;
    return (high << 16 | middle << 8 | (codes[at] & 0xff)) + MISSING;
  }

  /**
   * Returns the dictionary's strings, unsorted. There may be duplicates if the strings are numerous
   * or long.
   */
  public ByteColumn values() {
    return values;
  }

  /** Returns whether this column has at least twice as many documents as dictionary entries. */
  boolean isRepetitive() {
    return 2L * values.size() * codeBytes <= codes.length;
  }

  long bytes() {
    return 2L * ByteColumn.HEADER_BYTES + values.bytes() + codes.length;
  }

  /** Collects the strings of a column, in the order of their documents. */
  static final class Builder {
    /** The size of the table that finds repeated strings, which bounds the memory of a merge. */
    private static final int KNOWN_MAX = 1 << 14;

    private final ByteColumn.Builder values = new ByteColumn.Builder();
    private final IntArrayList codes = new IntArrayList();
    private final Map<ByteKey, Integer> known = new HashMap<>();

    void add(int document, byte[] value) {
      set(document, encode(value));
    }

    void omit(int document) {
      set(document, OMITTED);
    }

    /**
     * Copies the strings of another segment's column during a merge, skipping deleted documents,
     * which {@code newNumbers} maps to -1.
     */
    void addAll(DictionaryColumn from, int[] newNumbers) {
      int[] newCodes = new int[from.values.size()];
      Arrays.fill(newCodes, MISSING);
      for (int document = 0; document < newNumbers.length; document++) {
        int code = from.code(document);
        if (newNumbers[document] >= 0 && code != MISSING) {
          if (code != OMITTED && newCodes[code] == MISSING) {
            newCodes[code] = encode(from.values.copy(code));
          }
          set(newNumbers[document], code == OMITTED ? OMITTED : newCodes[code]);
        }
      }
    }

    private int encode(byte[] value) {
      int next = values.size();
      if (value.length <= DEDUPLICATED_LENGTH_MAX) {
        ByteKey key = new ByteKey(value);
        Integer code = known.size() < KNOWN_MAX ? known.putIfAbsent(key, next) : known.get(key);
        if (code != null) {
          return code;
        }
      }
      values.add(value);
      return next;
    }

    private void set(int document, int code) {
      padTo(document);
      codes.add(code);
    }

    private void padTo(int size) {
      while (codes.size() < size) {
        codes.add(MISSING);
      }
    }

    /** Builds the column, or returns null if no document has a value. */
    @Nullable DictionaryColumn build(int documentCount) {
      if (codes.isEmpty()) {
        return null;
      }
      padTo(documentCount);
      return new DictionaryColumn(values.build(), codes);
    }
  }
}
