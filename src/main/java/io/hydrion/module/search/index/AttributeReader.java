package io.hydrion.module.search.index;

import io.hydrion.memory.Budget;
import io.hydrion.module.search.aggregate.RowBatches;
import io.hydrion.module.search.aggregate.SearchValue;
import io.hydrion.module.search.schema.IndexField;
import it.unimi.dsi.fastutil.objects.Object2IntOpenHashMap;
import java.util.ArrayList;
import java.util.Arrays;
import java.util.List;
import org.jspecify.annotations.Nullable;

/**
 * Reads an attribute's values from the index columns, segment by segment and in ascending document
 * order. Frequent strings are decoded once, and get a dictionary code that is valid across all
 * segments.
 */
public final class AttributeReader {
  /**
   * The number of strings to read before starting to share decoded strings among rows. Sharing does
   * not pay off for fewer.
   */
  private static final int UNSHARED_READS = 64;

  /** The overhead in bytes of the list and map entries for one shared string. */
  private static final int ENTRY_BYTES = 32;

  /**
   * The dictionary code of a missing value. In {@link #sharedCodes}, it marks a string that has no
   * shared code yet.
   */
  private static final int NONE = 0;

  private final int column;
  private final boolean isNumeric;
  private final Budget budget;

  /** The decoded strings that rows share, indexed by dictionary code. */
  private final List<SearchValue> shared = new ArrayList<>(List.of(SearchValue.None.MISSING));

  private final Object2IntOpenHashMap<SearchValue> codesByText = new Object2IntOpenHashMap<>(0);
  private long bytesLeft;
  private long unsharedReads;

  private @Nullable NumberColumn numbers;
  private @Nullable DictionaryColumn texts;

  /**
   * Maps the current segment's dictionary codes to the codes shared across segments. Empty until
   * first needed.
   */
  private int[] sharedCodes = {};

  private int position;

  /** Creates a reader that reserves up to {@code bytesMax} bytes for strings shared among rows. */
  public AttributeReader(IndexField field, Budget budget, long bytesMax) {
    this.budget = budget;
    column = field.column();
    isNumeric = field.type() == IndexField.Type.NUMERIC;
    bytesLeft = bytesMax;
  }

  /**
   * Returns one document's value of a field, or null if the index does not store the value and it
   * must be read from the key.
   */
  public static @Nullable SearchValue valueOf(
      IndexSegment segment, IndexField field, int document) {
    DictionaryColumn texts = segment.sortKeys(field.column());
    if (texts != null && texts.code(document) != DictionaryColumn.MISSING) {
      return copy(texts, texts.code(document));
    }
    return field.type() == IndexField.Type.NUMERIC
        ? number(segment.number(field.column(), document))
        : SearchValue.None.MISSING;
  }

  private static @Nullable SearchValue copy(DictionaryColumn texts, int code) {
    return code == DictionaryColumn.OMITTED
        ? null
        : new SearchValue.Text(texts.values().copy(code));
  }

  private static SearchValue number(double number) {
    return Double.isNaN(number) ? SearchValue.None.MISSING : SearchValue.of(number);
  }

  /** Moves to the start of a segment. */
  public void open(IndexSegment segment) {
    numbers = isNumeric ? segment.numbers(column) : null;
    texts = segment.sortKeys(column);
    position = 0;
    long freed = (long) Integer.BYTES * sharedCodes.length;
    budget.release(freed);
    bytesLeft += freed;
    sharedCodes = new int[0];
  }

  public boolean isNumeric() {
    return isNumeric;
  }

  /**
   * Returns a document's attribute value, or null if the index does not store the value and it must
   * be read from the key.
   */
  public @Nullable SearchValue read(int document) {
    DictionaryColumn from = texts;
    if (from != null) {
      int own = from.code(document);
      if (own != DictionaryColumn.MISSING) {
        int code = sharedCode(from, own);
        return code == NONE ? copy(from, own) : shared.get(code);
      }
    }
    if (numbers == null) {
      return SearchValue.None.MISSING;
    }
    position = numbers.seek(document, position);
    return number(numbers.first(document, position));
  }

  /**
   * Reads the attribute for a batch of documents, encoded as described by {@link RowBatches}. Flags
   * in {@code lacksCell} the documents whose value cannot be encoded.
   */
  public void readCells(int[] documents, int count, long[] cells, boolean[] lacksCell) {
    NumberColumn numberColumn = numbers;
    if (numberColumn != null) {
      for (int i = 0, at = 0; i < count; i++) {
        at = numberColumn.seek(documents[i], at);
        cells[i] = Double.doubleToRawLongBits(numberColumn.first(documents[i], at));
      }
    } else {
      Arrays.fill(cells, 0, count, isNumeric ? Double.doubleToRawLongBits(Double.NaN) : NONE);
    }
    DictionaryColumn from = texts;
    if (from != null) {
      for (int i = 0; i < count; i++) {
        int own = from.code(documents[i]);
        if (own != DictionaryColumn.MISSING) {
          cells[i] = sharedCode(from, own);
          lacksCell[i] |= cells[i] == NONE;
        }
      }
    }
  }

  public SearchValue decode(long cell) {
    return isNumeric ? number(Double.longBitsToDouble(cell)) : shared.get((int) cell);
  }

  /**
   * Translates a segment's dictionary code to the code shared across segments, or returns {@link
   * #NONE} if the value is not shared.
   */
  private int sharedCode(DictionaryColumn from, int own) {
    if (own == DictionaryColumn.OMITTED) {
      return NONE;
    }
    return own < sharedCodes.length && sharedCodes[own] != NONE
        ? sharedCodes[own]
        : share(from, own);
  }

  private int share(DictionaryColumn from, int own) {
    ByteColumn values = from.values();
    if (sharedCodes.length == 0) {
      if (++unsharedReads < UNSHARED_READS
          || !from.isRepetitive()
          || !tryReserve((long) Integer.BYTES * values.size())) {
        return NONE;
      }
      sharedCodes = new int[values.size()];
    }
    if (values.length(own) > DictionaryColumn.DEDUPLICATED_LENGTH_MAX) {
      return NONE;
    }
    SearchValue text = SearchValue.Text.shared(values.copy(own));
    int code = codesByText.getOrDefault(text, NONE);
    if (code == NONE && tryReserve(ENTRY_BYTES + 2 * text.heapBytes())) {
      code = shared.size();
      shared.add(text);
      codesByText.put(text, code);
    }
    sharedCodes[own] = code;
    return code;
  }

  private boolean tryReserve(long bytes) {
    if (bytes > bytesLeft) {
      return false;
    }
    budget.reserve(bytes);
    bytesLeft -= bytes;
    return true;
  }
}
