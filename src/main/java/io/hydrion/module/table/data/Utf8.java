package io.hydrion.module.table.data;

import io.hydrion.util.Bytes;
import java.nio.ByteBuffer;
import java.nio.charset.CharacterCodingException;
import java.nio.charset.StandardCharsets;

/** Validates UTF-8 bytes and locates their characters. */
public final class Utf8 {
  private static final long HIGH_BITS = 0x8080808080808080L;

  private Utf8() {}

  public static boolean isAscii(byte[] a, int off, int len) {
    int i = off;
    int end = off + len;
    for (; i <= end - 32; i += 32) {
      long first = Bytes.getLong(a, i) | Bytes.getLong(a, i + 8);
      if (((first | Bytes.getLong(a, i + 16) | Bytes.getLong(a, i + 24)) & HIGH_BITS) != 0) {
        return false;
      }
    }
    for (; i + 8 <= end; i += 8) {
      if ((Bytes.getLong(a, i) & HIGH_BITS) != 0) {
        return false;
      }
    }
    for (; i < end; i++) {
      if (a[i] < 0) {
        return false;
      }
    }
    return true;
  }

  public static boolean isValid(byte[] a, int off, int len) {
    if (isAscii(a, off, len)) {
      return true;
    }
    try {
      StandardCharsets.UTF_8.newDecoder().decode(ByteBuffer.wrap(a, off, len));
      return true;
    } catch (CharacterCodingException e) {
      return false;
    }
  }

  /** Counts the code points in a range of UTF-8 bytes. */
  public static int length(byte[] a, int off, int len) {
    int n = 0;
    for (int i = off; i < off + len; i++) {
      n += isContinuation(a[i]) ? 0 : 1;
    }
    return n;
  }

  /** Advances from {@code at} by a number of characters, stopping at {@code end}. */
  public static int skip(byte[] a, int at, int end, long characters) {
    int i = at;
    for (long left = characters; left > 0 && i < end; left--) {
      i++;
      while (i < end && isContinuation(a[i])) {
        i++;
      }
    }
    return i;
  }

  private static boolean isContinuation(byte b) {
    return (b & 0xc0) == 0x80;
  }

  /** Compares two strings as their UTF-8 bytes compare, which is the collation C. */
  public static int compare(String a, String b) {
    for (int i = 0; i < Math.min(a.length(), b.length()); i++) {
      if (a.charAt(i) != b.charAt(i)) {
        return Integer.compare(a.codePointAt(i), b.codePointAt(i));
      }
    }
    return Integer.compare(a.length(), b.length());
  }
}
