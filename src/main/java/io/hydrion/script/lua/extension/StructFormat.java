package io.hydrion.script.lua.extension;

import io.hydrion.script.lua.LuaError;

/** Iterates over the options of a {@code struct} format. */
final class StructFormat {
  private static final int INTEGER_SIZE_MAX = 32;
  private static final int ALIGNMENT_MAX = 8;

  private final byte[] text;
  private int at;
  private boolean bigEndian;
  private int alignment = 1;
  private char option;
  private int size;

  StructFormat(byte[] text) {
    this.text = text;
  }

  /** Goes to the next option; false at the end of the format or at a zero byte. */
  boolean next() {
    if (at == text.length || text[at] == 0) {
      return false;
    }
    option = (char) (text[at++] & 0xff);
    size =
        switch (option) {
          case 'b', 'B', 'x' -> 1;
          case 'h', 'H' -> 2;
          case 'f' -> 4;
          case 'l', 'L', 'T', 'd' -> 8;
          case 'c' -> number(1);
          case 'i', 'I' -> integerSize();
          default -> 0;
        };
    return true;
  }

  private int integerSize() {
    int given = number(Integer.BYTES);
    if (given > INTEGER_SIZE_MAX) {
      throw new LuaError("integral size " + given + " is larger than limit of " + INTEGER_SIZE_MAX);
    }
    return given;
  }

  private int number(int otherwise) {
    if (at == text.length || !isDigit(text[at])) {
      return otherwise;
    }
    long number = 0;
    while (at < text.length && isDigit(text[at])) {
      number = number * 10 + text[at++] - '0';
      if (number > Integer.MAX_VALUE) {
        throw new LuaError("integral size overflow");
      }
    }
    return (int) number;
  }

  private static boolean isDigit(int c) {
    return c >= '0' && c <= '9';
  }

  static boolean isAlphanumeric(int c) {
    return isDigit(c) || (c >= 'a' && c <= 'z') || (c >= 'A' && c <= 'Z');
  }

  char option() {
    return option;
  }

  /** Returns the size in bytes of the current format option, or 0 if it has no fixed size. */
  int size() {
    return size;
  }

  boolean isBigEndian() {
    return bigEndian;
  }

  /** The number of padding bytes that the option needs at an offset. */
  int padding(long offset) {
    if (size == 0 || option == 'c') {
      return 0;
    }
    int unit = Math.min(size, alignment);
    return unit - (int) (offset & unit - 1) & unit - 1;
  }

  /** Applies an option that has no value: byte order, alignment, or a no-op. */
  void control() {
    switch (option) {
      case ' ' -> {}
      case '>' -> bigEndian = true;
      case '<' -> bigEndian = false;
      case '!' -> {
        int given = number(ALIGNMENT_MAX);
        if (Integer.bitCount(given) != 1) {
          throw new LuaError("alignment " + given + " is not a power of 2");
        }
        alignment = given;
      }
      default -> throw LuaError.argument(1, "invalid format option '" + option + "'");
    }
  }
}
