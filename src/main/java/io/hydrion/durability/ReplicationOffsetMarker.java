package io.hydrion.durability;

import io.hydrion.persistence.rdb.RdbFileWriter.Replication;
import io.hydrion.util.Bytes;
import java.nio.charset.StandardCharsets;
import java.util.regex.Matcher;
import java.util.regex.Pattern;

/**
 * A no-op command that records the replication offset at the end of an append log: {@code PING
 * "REPL <id> <offset> <database>"}. It is valid only as the last record. A server writes one when
 * it shuts down, and a replica also after each batch of changes.
 */
final class ReplicationOffsetMarker {
  private static final byte[] BEGIN = Bytes.of("*2\r\n$4\r\nPING\r\n$");
  private static final int LENGTH_MAX = 128;
  private static final Pattern TEXT =
      Pattern.compile("\\d+\r\nREPL ([0-9a-f]{40}) (\\d{1,18}) (-1|\\d{1,9})\r\n");

  private ReplicationOffsetMarker() {}

  static byte[] of(Replication replicationOffset) {
    String text =
        "REPL "
            + replicationOffset.id()
            + " "
            + replicationOffset.offset()
            + " "
            + replicationOffset.database();
    return Bytes.of(Bytes.string(BEGIN) + text.length() + "\r\n" + text + "\r\n");
  }

  /**
   * Parses a replication offset marker. Returns {@link Replication#NONE} if the record is not such
   * a marker.
   */
  static Replication read(byte[] a, int off, int len) {
    if (len <= BEGIN.length || len > LENGTH_MAX || !Bytes.equal(a, off, BEGIN, 0, BEGIN.length)) {
      return Replication.NONE;
    }
    int from = off + BEGIN.length;
    Matcher m = TEXT.matcher(new String(a, from, len - BEGIN.length, StandardCharsets.ISO_8859_1));
    return m.matches()
        ? new Replication(Integer.parseInt(m.group(3)), m.group(1), Long.parseLong(m.group(2)))
        : Replication.NONE;
  }
}
