package io.hydrion.script;

import static io.hydrion.script.RespToLua.*;

import io.hydrion.memory.WorkMemory;
import io.hydrion.protocol.ReplyTooLargeException;
import io.hydrion.protocol.RespWriter;
import io.hydrion.script.lua.LuaString;
import io.hydrion.script.lua.LuaTable;
import io.hydrion.util.text.Printable;
import java.util.ArrayDeque;
import java.util.Deque;
import org.jspecify.annotations.Nullable;

/** Writes a Lua value as a reply. */
final class LuaToResp {
  /*
   * The inverse of RespToLua. A number is truncated to an integer. A table becomes the first type
   * that matches: error, status, double, big number, verbatim string, map or set. Otherwise it
   * becomes an array that ends at the first nil.
   */
  private static final int DEPTH_MAX = 2000;

  /**
   * Limits the reply elements that come from repeated tables. A Lua value may refer to the same
   * table many times, so a few tables can produce an endless reply.
   */
  private static final long REPEATED_ELEMENTS_MAX = 1 << 22;

  /**
   * The maximum size of a script's reply, regardless of the client's limits: a quarter of the heap.
   */
  private static final long REPLY_MAX = Runtime.getRuntime().maxMemory() / 4;

  private final RespWriter out;
  private final boolean isResp3;
  private long elementsLeft;

  /**
   * An explicit stack of the Lua tables being written, because scripts may nest tables too deeply
   * for recursion.
   */
  private final Deque<Open> open = new ArrayDeque<>();

  /** The reply type of a table. */
  private enum Form {
    ARRAY,
    MAP,
    SET
  }

  /** A table that may still have elements to write. */
  private static final class Open {
    final LuaTable table;
    final Form form;
    final int count;
    int written;

    /** The iteration position of the Lua table key that was last written to the reply. */
    int at;

    Open(LuaTable table, Form form, int count) {
      this.table = table;
      this.form = form;
      this.count = count;
    }

    boolean isWhole() {
      return written == count;
    }

    @Nullable Object next() {
      if (form == Form.ARRAY) {
        return table.get(++written);
      } else if (form == Form.MAP && (written & 1) != 0) {
        written++;
        return table.valueAt(at);
      }
      written++;
      at = table.next(at);
      return table.keyAt(at);
    }
  }

  /**
   * @param isResp3 whether the script has chosen RESP3, which has booleans
   * @param heldBytes the memory that the script holds, which bounds the number of distinct elements
   */
  LuaToResp(RespWriter out, boolean isResp3, long heldBytes) {
    elementsLeft = REPEATED_ELEMENTS_MAX + heldBytes;
    this.out = out;
    this.isResp3 = isResp3;
  }

  /** Writes the reply, or throws {@link ReplyTooLargeException} if it outgrows the work memory. */
  void write(@Nullable Object value, WorkMemory work) {
    long start = out.drained() + out.length();
    long bytesMax = WorkMemory.LARGE_BYTES;
    writeOne(value);
    while (!open.isEmpty()) {
      long bytes = out.drained() + out.length() - start;
      if (bytes > bytesMax) {
        // Compute the real reply size limit only once the reply is large, because doing so requires
        // a sum over all shards.
        bytesMax = Math.min(work.max(), REPLY_MAX);
      }
      if (elementsLeft < 0 || bytes > bytesMax) {
        throw new ReplyTooLargeException();
      }
      Open last = open.getLast();
      if (last.isWhole()) {
        open.removeLast();
      } else {
        writeOne(last.next());
      }
    }
  }

  private void writeOne(@Nullable Object value) {
    if (open.size() > DEPTH_MAX) {
      out.error("ERR reached lua stack limit");
      return;
    }
    switch (value) {
      case LuaString s -> out.bulk(s.bytes());
      case Double number -> out.integer(whole(number));
      case Boolean truth -> writeTruth(truth);
      case LuaTable table -> writeTable(table);
      case null, default -> out.nil();
    }
  }

  /** Converts as C does on most machines: out-of-range values become the minimum long. */
  private static long whole(double number) {
    return Math.abs(number) < 0x1p63 ? (long) number : Long.MIN_VALUE;
  }

  /**
   * Pads or truncates the format of a verbatim string to the three characters that clients expect.
   */
  private static String threeLetters(LuaString format) {
    return (Printable.upToZero(format.toString()) + "   ").substring(0, 3);
  }

  private void writeTruth(boolean truth) {
    if (isResp3) {
      out.bool(truth);
    } else if (truth) {
      out.integer(1);
    } else {
      out.nil();
    }
  }

  private void writeTable(LuaTable table) {
    if (table.get(ScriptErrors.ERR) instanceof LuaString) {
      out.error(ScriptErrors.reply(table), !ScriptErrors.isCounted(table));
    } else if (table.get(OK) instanceof LuaString text) {
      out.simple(Printable.upToZero(text.toString()));
    } else if (table.get(DOUBLE) instanceof Double number) {
      out.real(number);
    } else if (table.get(BIG_NUMBER) instanceof LuaString digits) {
      out.bigNumber(digits.toString().replace('\r', ' ').replace('\n', ' '));
    } else if (table.get(VERBATIM) instanceof LuaTable verbatim
        && verbatim.get(FORMAT) instanceof LuaString format
        && verbatim.get(STRING) instanceof LuaString text) {
      out.verbatim(threeLetters(format), text.bytes());
    } else if (table.get(MAP) instanceof LuaTable map) {
      int count = count(map);
      out.map(count);
      begin(map, Form.MAP, 2 * count);
    } else if (table.get(SET) instanceof LuaTable set) {
      int count = count(set);
      out.set(count);
      begin(set, Form.SET, count);
    } else {
      int count = 0;
      while (table.get(count + 1) != null) {
        count++;
      }
      out.array(count);
      begin(table, Form.ARRAY, count);
    }
  }

  private void begin(LuaTable table, Form form, int count) {
    elementsLeft -= count;
    open.addLast(new Open(table, form, count));
  }

  private static int count(LuaTable table) {
    int count = 0;
    for (int i = table.next(0); i != 0; i = table.next(i)) {
      count++;
    }
    return count;
  }
}
