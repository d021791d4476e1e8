package io.hydrion.module.timeseries;

import io.hydrion.util.Bytes;
import io.hydrion.util.SeededHash;
import io.hydrion.util.Varint;
import java.nio.ByteBuffer;
import java.util.ArrayList;
import java.util.Arrays;
import java.util.HashMap;
import java.util.HashSet;
import java.util.LinkedHashMap;
import java.util.List;
import java.util.Map;
import java.util.Set;
import org.jspecify.annotations.Nullable;

/**
 * The ordered label names and values of a time series, as strings with one char per byte.
 * Immutable.
 */
public final class Labels {
  public static final Labels NONE = new Labels(Bytes.EMPTY);

  /**
   * The maximum total size of a series' label names and values in bytes, including about one length
   * byte for each.
   */
  public static final int BYTES_MAX = 1 << 20;

  /** The alternating label names and values, each prefixed with its length as a varint. */
  private final byte[] packed;

  private Labels(byte[] packed) {
    this.packed = packed;
  }

  /**
   * Creates labels from a flat list.
   *
   * @param words alternating label names and values
   */
  public static Labels of(List<String> words) {
    int length = words.stream().mapToInt(word -> Varint.size(word.length()) + word.length()).sum();
    ByteBuffer packed = ByteBuffer.allocate(length);
    for (String word : words) {
      packed.position(Varint.put(packed, packed.position(), word.length())).put(Bytes.of(word));
    }
    return ofPacked(packed.array());
  }

  /** Wraps label bytes in the format of {@link #packed}, without copying them. */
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

  /** Returns the alternating label names and values. A name may occur more than once. */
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

  /** Returns the value of the first label with this name, or null if there is none. */
  public @Nullable String get(String name) {
    List<String> words = words();
    for (int i = 0; i < words.size(); i += 2) {
      if (words.get(i).equals(name)) {
        return words.get(i + 1);
      }
    }
    return null;
  }

  /** Returns the labels as a map. For a repeated name, the first value wins. */
  public Map<String, String> toMap() {
    List<String> words = words();
    Map<String, String> map = new LinkedHashMap<>();
    for (int i = 0; i < words.size(); i += 2) {
      map.putIfAbsent(words.get(i), words.get(i + 1));
    }
    return map;
  }

  /** Returns all values of each name. */
  Map<String, Set<String>> valuesByName() {
    List<String> words = words();
    Map<String, Set<String>> map = new HashMap<>();
    for (int i = 0; i < words.size(); i += 2) {
      map.computeIfAbsent(words.get(i), any -> new HashSet<>(2)).add(words.get(i + 1));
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
