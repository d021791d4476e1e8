package io.hydrion.persistence.log;

import io.hydrion.util.Bytes;
import java.util.regex.Matcher;
import java.util.regex.Pattern;
import org.jspecify.annotations.Nullable;

/**
 * The point in the replication stream that an append log has reached. Each write to the log ends
 * with it, as the no-op command {@code PING "REPL <id> <offset> <database> <noOpBytes>"}. It says
 * nothing about the commands that follow it.
 *
 * @param database the database selected in the stream
 * @param noOpBytes how many bytes before the offset are commands that change nothing, such as pings
 */
public record ReplicationOffsetMarker(String id, long offset, int database, long noOpBytes) {
  /*
   * An offset in every record would double the log of short commands. The manifest cannot hold it
   * either, because Redis appends without changing that, and a WAL has none.
   */

  /** The maximum length of the command. */
  static final int LENGTH_MAX = 128;

  private static final byte[] HEAD = Bytes.of("*2\r\n$4\r\nPING\r\n$00\r\nREPL ");
  private static final int LENGTH_AT = 15;
  private static final int TEXT_AT = 19;
  private static final Pattern TEXT =
      Pattern.compile("REPL ([0-9a-f]{40}) (\\d{1,18}) (\\d{1,9}) (\\d{1,18})");

  /** Parses the argument of a PING. Returns null if it is not a marker. */
  public static @Nullable ReplicationOffsetMarker parse(String text) {
    Matcher m = TEXT.matcher(text);
    return m.matches()
        ? new ReplicationOffsetMarker(
            m.group(1),
            Long.parseLong(m.group(2)),
            Integer.parseInt(m.group(3)),
            Long.parseLong(m.group(4)))
        : null;
  }

  /** Returns the replication offset after the last command that may have changed data. */
  public long changedOffset() {
    return offset - noOpBytes;
  }

  /** Writes the command at an index, and returns where it ends. */
  int put(byte[] a, int at) {
    System.arraycopy(HEAD, 0, a, at, HEAD.length);
    int i = at + HEAD.length;
    for (int k = 0; k < id.length(); k++) {
      a[i++] = (byte) id.charAt(k);
    }
    i = putNumber(a, putNumber(a, putNumber(a, i, offset), database), noOpBytes);
    Bytes.putDecimal(a, at + LENGTH_AT, i - at - TEXT_AT); // always two digits
    a[i++] = '\r';
    a[i++] = '\n';
    return i;
  }

  private static int putNumber(byte[] a, int at, long number) {
    a[at] = ' ';
    return Bytes.putDecimal(a, at + 1, number);
  }
}
