package io.hydrion.module.json;

import io.hydrion.memory.Budget;
import io.hydrion.util.Bytes;
import java.util.AbstractList;
import java.util.ArrayList;
import java.util.List;
import org.jspecify.annotations.Nullable;

/**
 * A fixed-size list of JSON values that can be filled in any order. Short values are packed, and
 * need little more memory than their text.
 */
public final class JsonList extends AbstractList<@Nullable Json> {
  private static final int ABSENT = Integer.MIN_VALUE;

  /**
   * The location of each element: an offset in {@link #packed}, or the bitwise complement of an
   * index in {@link #kept}.
   */
  private final PagedInts places;

  /** The short JSON values, each stored as a length byte followed by its text. */
  private final PagedInts packed;

  private final List<Json> kept = new ArrayList<>();
  private final Budget budget;

  /** Creates a list of the given size whose elements are all null. */
  public JsonList(int size, Budget budget) {
    this.budget = budget;
    places = new PagedInts(budget);
    packed = new PagedInts(budget);
    for (int i = 0; i < size; i++) {
      places.add(ABSENT);
    }
  }

  /** Sets an element that is still null. */
  public void put(int index, Json value) {
    if (value instanceof FlatJson flat && flat.length() <= Byte.MAX_VALUE) {
      places.set(index, packed.size());
      byte[] words = wordsFor(flat.length());
      words[0] = (byte) flat.length();
      System.arraycopy(flat.text, flat.start, words, 1, flat.length());
      for (int at = 0; at < words.length; at += Integer.BYTES) {
        packed.add(Bytes.getInt(words, at));
      }
    } else {
      budget.reserve(FlatJson.OVERHEAD);
      places.set(index, ~kept.size());
      kept.add(value);
    }
  }

  @Override
  public @Nullable Json get(int index) {
    int place = places.get(index);
    if (place < 0) {
      return place == ABSENT ? null : kept.get(~place);
    }
    int length = (byte) packed.get(place);
    byte[] words = wordsFor(length);
    for (int at = 0; at < words.length; at += Integer.BYTES) {
      Bytes.putInt(words, at, packed.get(place++));
    }
    return new FlatJson(words, 1, 1 + length);
  }

  private static byte[] wordsFor(int length) {
    return new byte[Math.ceilDiv(1 + length, Integer.BYTES) * Integer.BYTES];
  }

  @Override
  public int size() {
    return places.size();
  }
}
