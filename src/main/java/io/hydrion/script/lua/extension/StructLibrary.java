package io.hydrion.script.lua.extension;

import io.hydrion.script.lua.LuaArguments;
import io.hydrion.script.lua.LuaError;
import io.hydrion.script.lua.LuaFunction;
import io.hydrion.script.lua.LuaState;
import io.hydrion.script.lua.LuaString;
import io.hydrion.script.lua.LuaTable;
import io.hydrion.script.lua.Numbers;
import io.hydrion.script.lua.Values;
import io.hydrion.script.lua.stdlib.ByteBuilder;
import io.hydrion.script.lua.stdlib.FormatConversion;
import io.hydrion.script.lua.stdlib.NativeStack;
import java.util.ArrayList;
import java.util.Arrays;
import java.util.List;
import org.jspecify.annotations.Nullable;

/** The library {@code struct}: values to and from C's structures, laid out as on x86-64. */
public final class StructLibrary {
  private StructLibrary() {}

  /** Puts the library into the globals. */
  public static void install(LuaState state) {
    LuaTable library = state.newTable(0, 4);
    library.put(LuaString.of("pack"), LuaFunction.of(StructLibrary::pack));
    library.put(LuaString.of("unpack"), LuaFunction.of(StructLibrary::unpack));
    library.put(LuaString.of("size"), LuaFunction.of((s, args) -> size(args)));
    state.globals().put(LuaString.of("struct"), library);
  }

  private static Object pack(LuaState state, @Nullable Object[] given) {
    StructFormat format = new StructFormat(LuaArguments.string(given, 0).bytes());
    // A missing argument counts as nil.
    @Nullable Object[] args = Arrays.copyOf(given, given.length + 1);
    ByteBuilder out = new ByteBuilder(state, 32);
    int argument = 1;
    while (format.next()) {
      addZeros(out, format.padding(out.length()));
      int size = format.size();
      switch (format.option()) {
        case 'b', 'B', 'h', 'H', 'l', 'L', 'T', 'i', 'I' -> {
          double number = LuaArguments.number(args, argument++);
          long value =
              number < 0 ? LuaArguments.toInteger(number) : FormatConversion.toUnsignedLong(number);
          addInteger(out, value, size, format.isBigEndian());
        }
        case 'x' -> out.add(0);
        case 'f' -> {
          float number = (float) LuaArguments.number(args, argument++);
          addInteger(out, Float.floatToRawIntBits(number), size, format.isBigEndian());
        }
        case 'd' -> {
          double number = LuaArguments.number(args, argument++);
          addInteger(out, Double.doubleToRawLongBits(number), size, format.isBigEndian());
        }
        case 'c', 's' -> {
          LuaString text = LuaArguments.string(args, argument++);
          int length = size == 0 ? text.length() : size;
          if (length > text.length()) {
            throw LuaError.argument(argument + 1, "string too short");
          }
          out.add(text.bytes(), 0, length);
          if (format.option() == 's') {
            out.add(0);
          }
        }
        default -> format.control();
      }
    }
    return out.build();
  }

  private static void addZeros(ByteBuilder out, int count) {
    for (int i = 0; i < count; i++) {
      out.add(0);
    }
  }

  /** Adds the lowest bytes of a number; bytes beyond its 64 bits are zero. */
  private static void addInteger(ByteBuilder out, long value, int size, boolean bigEndian) {
    for (int i = 0; i < size; i++) {
      int place = bigEndian ? size - 1 - i : i;
      out.add(place < Long.BYTES ? (int) (value >>> (place * Byte.SIZE)) : 0);
    }
  }

  private static Object unpack(LuaState state, @Nullable Object[] args) {
    StructFormat format = new StructFormat(LuaArguments.string(args, 0).bytes());
    byte[] data = LuaArguments.string(args, 1).bytes();
    long at = LuaArguments.integer(args, 2, 1) - 1;
    if (at == -1) {
      throw LuaError.argument(3, "offset must be 1 or greater");
    }
    List<@Nullable Object> results = new ArrayList<>();
    while (format.next()) {
      at += format.padding(at);
      int size = format.size();
      check(data, at, size);
      NativeStack.check(args.length + results.size() + 2, "too many results");
      int from = (int) at;
      switch (format.option()) {
        case 'b', 'h', 'l', 'i' -> results.add((double) signed(data, from, format));
        case 'B', 'H', 'L', 'T', 'I' -> results.add(Numbers.unsigned(integer(data, from, format)));
        case 'x' -> {}
        case 'f' -> results.add((double) Float.intBitsToFloat((int) integer(data, from, format)));
        case 'd' -> results.add(Double.longBitsToDouble(integer(data, from, format)));
        case 'c' -> {
          if (size == 0) {
            size = takeLength(results);
            check(data, at, size);
          }
          results.add(state.newString(data, from, from + size));
        }
        case 's' -> {
          int end = from;
          while (end < data.length && data[end] != 0) {
            end++;
          }
          if (end == data.length) {
            throw new LuaError("unfinished string in data");
          }
          results.add(state.newString(data, from, end));
          size = end + 1 - from;
        }
        default -> format.control();
      }
      at += size;
    }
    results.add(at + 1.0);
    return results.toArray();
  }

  /** Rejects a range that extends outside the data, including through overflow. */
  private static void check(byte[] data, long at, long size) {
    if (at < 0 || size < 0 || at > data.length - size) {
      throw LuaError.argument(2, "data string too short");
    }
  }

  /** Pops the last unpacked value, which the {@code c0} format uses as the length of a string. */
  private static int takeLength(List<@Nullable Object> results) {
    Double length = results.isEmpty() ? null : Values.toNumber(results.getLast());
    if (length == null) {
      throw new LuaError("format 'c0' needs a previous size");
    }
    results.removeLast();
    long size = FormatConversion.toUnsignedLong(length);
    return size < 0 || size > Integer.MAX_VALUE ? -1 : (int) size;
  }

  private static long integer(byte[] data, int at, StructFormat format) {
    int size = format.size();
    long value = 0;
    for (int i = 0; i < size; i++) {
      value = value << 8 | (data[format.isBigEndian() ? at + i : at + size - 1 - i] & 0xff);
    }
    return value;
  }

  private static long signed(byte[] data, int at, StructFormat format) {
    long value = integer(data, at, format);
    long sign = -1L << (format.size() * Byte.SIZE - 1);
    return (value & sign) != 0 ? value | sign : value;
  }

  private static double size(@Nullable Object[] args) {
    StructFormat format = new StructFormat(LuaArguments.string(args, 0).bytes());
    long size = 0;
    while (format.next()) {
      size += format.padding(size);
      char option = format.option();
      if (option == 's' || (option == 'c' && format.size() == 0)) {
        String name = option == 's' ? "s" : "c0";
        throw LuaError.argument(1, "option '" + name + "' has no fixed size");
      }
      if (!StructFormat.isAlphanumeric(option)) {
        format.control();
      }
      size += format.size();
    }
    return size;
  }
}
