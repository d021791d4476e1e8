package io.hydrion.module.search.index;

import io.hydrion.memory.Budget;
import io.hydrion.module.search.aggregate.Datum;
import io.hydrion.module.search.aggregate.RowBatches;
import io.hydrion.module.search.schema.IndexField;
import it.unimi.dsi.fastutil.objects.Object2IntOpenHashMap;
import java.util.ArrayList;
import java.util.Arrays;
import java.util.List;
import org.jspecify.annotations.Nullable;

/**
 * Reads an attribute from the columns of one segment after the other, for documents in ascending
 * order. Frequent texts are decoded once, and get a code that holds for all segments.
 */
public final class AttributeReader {
  /** Sharing texts among rows pays only once this many have been read. */
  private static final int UNSHARED_READS = 64;

  /** What a shared text takes in the list and the map, in bytes. */
  private static final int ENTRY_BYTES = 32;

  /** The code of a missing value. In {@link #sharedCodes}, it marks a text that has none yet. */
  private static final int NONE = 0;

  private final int column;
  private final boolean isNumeric;
  private final Budget budget;

  /** The shared texts, by their codes. */
  private final List<Datum> shared = new ArrayList<>(List.of(Datum.None.MISSING));

  private final Object2IntOpenHashMap<Datum> codesByText = new Object2IntOpenHashMap<>(0);
  private long bytesLeft;
  private long unsharedReads;

  private @Nullable NumberColumn numbers;
  private @Nullable DictionaryColumn texts;

  /** The shared code for each of the segment's own codes; empty until it is needed. */
  private int[] sharedCodes = {};

  private int position;

  /** Creates a reader that reserves up to so many bytes for shared texts. */
  public AttributeReader(IndexField field, Budget budget, long bytesMax) {
    this.budget = budget;
    column = field.column();
    isNumeric = field.type() == IndexField.Type.NUMERIC;
    bytesLeft = bytesMax;
  }

  /** The value of a single document; null if it has to be read from the key. */
  public static @Nullable Datum valueOf(IndexSegment segment, IndexField field, int document) {
    DictionaryColumn texts = segment.sortKeys(field.column());
    if (texts != null && texts.code(document) != DictionaryColumn.MISSING) {
      return copy(texts, texts.code(document));
    }
    return field.type() == IndexField.Type.NUMERIC
        ? number(segment.number(field.column(), document))
        : Datum.None.MISSING;
  }

  private static @Nullable Datum copy(DictionaryColumn texts, int code) {
    return code == DictionaryColumn.OMITTED ? null : new Datum.Text(texts.values().copy(code));
  }

  private static Datum number(double number) {
    return Double.isNaN(number) ? Datum.None.MISSING : Datum.of(number);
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

  /** The value of a document; null if it has to be read from the key. */
  public @Nullable Datum read(int document) {
    DictionaryColumn from = texts;
    if (from != null) {
      int own = from.code(document);
      if (own != DictionaryColumn.MISSING) {
        int code = sharedCode(from, own);
        return code == NONE ? copy(from, own) : shared.get(code);
      }
    }
    if (numbers == null) {
      return Datum.None.MISSING;
    }
    position = numbers.seek(document, position);
    return number(numbers.first(document, position));
  }

  /**
   * Reads the cells of some documents, as {@link RowBatches} defines them, and marks those that
   * have none.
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

  public Datum decode(long cell) {
    return isNumeric ? number(Double.longBitsToDouble(cell)) : shared.get((int) cell);
  }

  /** Returns {@link #NONE} for a value that is not shared. */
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
    if (values.length(own) > DictionaryColumn.KNOWN_LENGTH_MAX) {
      return NONE;
    }
    Datum text = Datum.Text.shared(values.copy(own));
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
