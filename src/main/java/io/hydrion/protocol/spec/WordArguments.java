package io.hydrion.protocol.spec;

import io.hydrion.util.Bytes;
import java.util.List;

/** The arguments of a call that has not come over a connection. Immutable. */
public final class WordArguments implements Arguments {
  private final List<String> words;
  private final byte[] bytes;
  private final int[] offsets;

  /**
   * @param words the command's arguments, with one character per byte
   */
  public WordArguments(List<String> words) {
    this.words = List.copyOf(words);
    bytes = Bytes.of(String.join("", words));
    offsets = new int[words.size()];
    for (int i = 1; i < offsets.length; i++) {
      offsets[i] = offsets[i - 1] + length(i - 1);
    }
  }

  @Override
  public byte[] bytes(int i) {
    return bytes;
  }

  @Override
  public int offset(int i) {
    return offsets[i];
  }

  @Override
  public int length(int i) {
    return words.get(i).length();
  }

  @Override
  public int argc() {
    return words.size();
  }

  @Override
  public boolean is(int i, String word) {
    return words.get(i).equalsIgnoreCase(word);
  }

  @Override
  public boolean isLong(int i) {
    return Bytes.isLong(bytes, offset(i), length(i));
  }

  @Override
  public long longAt(int i) {
    return Long.parseLong(words.get(i));
  }

  @Override
  public boolean isRedacted(int i) {
    return false;
  }
}
