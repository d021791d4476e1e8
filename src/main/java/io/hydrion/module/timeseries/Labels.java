package io.hydrion.module.timeseries;

import io.hydrion.util.Bytes;
import io.hydrion.util.SeededHash;
import io.hydrion.util.Varint;
import java.nio.ByteBuffer;
import java.util.ArrayList;
import java.util.Arrays;
import java.util.LinkedHashMap;
import java.util.List;
import java.util.Map;
import org.jspecify.annotations.Nullable;

/** The names and values of a series' labels, in their order, one character a byte. Immutable. */
public final class Labels {
  public static final Labels NONE = new Labels(Bytes.EMPTY);

  /** The most that names and values may take together, with a byte or so for each. */
  public static final int BYTES_MAX = 1 << 20;

  /** Each word after its length. */
  private final byte[] packed;

  private Labels(byte[] packed) {
    this.packed = packed;
  }

  /**
   * @param words names and values by turns
   */
  public static Labels of(List<String> words) {
    int length = words.stream().mapToInt(word -> Varint.size(word.length()) + word.length()).sum();
    ByteBuffer packed = ByteBuffer.allocate(length);
    for (String word : words) {
      packed.position(Varint.put(packed, packed.position(), word.length())).put(Bytes.of(word));
    }
    return ofPacked(packed.array());
  }

  /** Adopts what {@link #packed} has returned. */
  public static Labels ofPacked(byte[] packed) {
    return packed.length == 0 ? NONE : new Labels(packed);
  }

  /** The labels as bytes, which must not be changed. */
  public byte[] packed() {
    return packed;
  }

  public boolean isEmpty() {
    return packed.length == 0;
  }

  /** Names and values by turns. A name may occur twice. */
  public List<String> words() {
    List<String> words = new ArrayList<>();
    ByteBuffer buffer = ByteBuffer.wrap(packed);
    for (int at = 0; at < packed.length; ) {
      int length = (int) Varint.get(buffer, at);
      at += Varint.size(length);
      words.add(Bytes.string(packed, at, length));
      at += length;
    }
    return words;
  }

  /** The first value of a name; null if it has none. */
  public @Nullable String get(String name) {
    List<String> words = words();
    for (int i = 0; i < words.size(); i += 2) {
      if (words.get(i).equals(name)) {
        return words.get(i + 1);
      }
    }
    return null;
  }

  /** The first value of each name. */
  public Map<String, String> toMap() {
    List<String> words = words();
    Map<String, String> map = new LinkedHashMap<>();
    for (int i = 0; i < words.size(); i += 2) {
      map.putIfAbsent(words.get(i), words.get(i + 1));
    }
    return map;
  }

  long bytes() {
    return isEmpty() ? 0 : 32 + ((packed.length + 7) & ~7);
  }

  @Override
  public boolean equals(Object other) {
    return other instanceof Labels that && Arrays.equals(packed, that.packed);
  }

  @Override
  public int hashCode() {
    return (int) SeededHash.of(packed);
  }
}
