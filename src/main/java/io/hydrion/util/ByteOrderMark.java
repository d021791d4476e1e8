package io.hydrion.util;

import static java.nio.charset.StandardCharsets.UTF_8;

import java.nio.charset.Charset;
import java.nio.charset.StandardCharsets;
import java.util.Arrays;
import java.util.stream.Stream;
import org.jspecify.annotations.Nullable;

/** The byte order marks that editors and shells on Windows put at the start of a text file. */
public enum ByteOrderMark {
  UTF8("\357\273\277", UTF_8),
  /** Comes before UTF-16, whose mark it begins with. */
  UTF32LE("\377\376\0\0", Charset.forName("UTF-32LE")),
  UTF32BE("\0\0\376\377", Charset.forName("UTF-32BE")),
  UTF16LE("\377\376", StandardCharsets.UTF_16LE),
  UTF16BE("\376\377", StandardCharsets.UTF_16BE);

  /** The length of the longest mark, in bytes. */
  public static final int LENGTH_MAX = 4;

  private final String bytes;
  private final Charset charset;

  ByteOrderMark(String bytes, Charset charset) {
    this.bytes = bytes;
    this.charset = charset;
  }

  /** Returns the mark with which the bytes begin, or null if they have none. */
  public static @Nullable ByteOrderMark of(byte[] file) {
    String head =
        new String(file, 0, Math.min(file.length, LENGTH_MAX), StandardCharsets.ISO_8859_1);
    return Stream.of(values()).filter(mark -> head.startsWith(mark.bytes)).findFirst().orElse(null);
  }

  /** Returns a file that has a mark as UTF-8 without one, and any other file unchanged. */
  public static byte[] toUtf8(byte[] file) {
    ByteOrderMark mark = of(file);
    if (mark == null) {
      return file;
    }
    byte[] text = Arrays.copyOfRange(file, mark.length(), file.length);
    return mark == UTF8 ? text : new String(text, mark.charset).getBytes(UTF_8);
  }

  public int length() {
    return bytes.length();
  }

  public Charset charset() {
    return charset;
  }
}
