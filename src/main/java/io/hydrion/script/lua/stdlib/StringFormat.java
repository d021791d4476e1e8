package io.hydrion.script.lua.stdlib;

import io.hydrion.script.lua.LuaArguments;
import io.hydrion.script.lua.LuaError;
import io.hydrion.script.lua.LuaState;
import io.hydrion.script.lua.LuaString;
import io.hydrion.util.Bytes;
import org.jspecify.annotations.Nullable;

/** Implements Lua's {@code string.format}. */
final class StringFormat {
  /**
   * The string length from which {@code %s} without a precision appends its argument to the result
   * unchanged, ignoring the field width.
   */
  private static final int LONG_TEXT = 100;

  private static final byte[] RETURN = Bytes.of("\\r");
  private static final byte[] ZERO = Bytes.of("\\000");

  private StringFormat() {}

  static LuaString format(LuaState state, @Nullable Object[] args) {
    byte[] format = LuaArguments.string(args, 0).bytes();
    ByteBuilder out = new ByteBuilder(state, format.length + 16);
    FormatConversion conversion = new FormatConversion();
    int argument = 0;
    int at = 0;
    while (at < format.length) {
      int percent = Bytes.indexOf(format, at, format.length, '%');
      if (percent < 0) {
        percent = format.length;
      }
      out.add(format, at, percent - at);
      at = percent + 1;
      if (at < format.length && format[at] == '%') {
        out.add('%');
        at++;
      } else if (at <= format.length) {
        if (++argument >= args.length) {
          throw LuaError.argument(argument + 1, "no value");
        }
        at = conversion.read(format, at);
        add(out, conversion, args, argument);
      }
    }
    return out.build();
  }

  private static void add(
      ByteBuilder out, FormatConversion conversion, @Nullable Object[] args, int index) {
    switch (conversion.type()) {
      case 's' -> addText(out, conversion, LuaArguments.string(args, index));
      case 'q' -> addQuoted(out, LuaArguments.string(args, index));
      case 'c' -> {
        double value = LuaArguments.number(args, index);
        out.reserve(conversion.lengthMax(0));
        int code = value > Integer.MIN_VALUE - 1.0 && value < 0x1p31 ? (int) value : 0;
        out.setLength(conversion.putByte(out.bytes(), out.length(), code));
      }
      case 'd', 'i', 'o', 'u', 'x', 'X', 'e', 'E', 'f', 'g', 'G' -> {
        double value = LuaArguments.number(args, index);
        out.reserve(conversion.lengthMax(value));
        out.setLength(conversion.put(out.bytes(), out.length(), value));
      }
      default ->
          throw new LuaError(
              "invalid option '%"
                  + (conversion.type() == 0 ? "" : conversion.type())
                  + "' to 'format'");
    }
  }

  private static void addText(ByteBuilder out, FormatConversion conversion, LuaString text) {
    if (!conversion.hasPrecision() && text.length() >= LONG_TEXT) {
      out.add(text);
      return;
    }
    out.reserve((long) text.length() + conversion.width());
    out.setLength(conversion.put(out.bytes(), out.length(), text.bytes()));
  }

  /** Appends a string as a quoted Lua literal, for {@code %q}. */
  private static void addQuoted(ByteBuilder out, LuaString text) {
    out.add('"');
    for (byte b : text.bytes()) {
      switch (b) {
        case '"', '\\', '\n' -> {
          out.add('\\');
          out.add(b);
        }
        case '\r' -> out.add(RETURN);
        case 0 -> out.add(ZERO);
        default -> out.add(b);
      }
    }
    out.add('"');
  }
}
