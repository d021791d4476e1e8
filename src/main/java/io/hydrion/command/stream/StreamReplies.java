package io.hydrion.command.stream;

import io.hydrion.execution.Request;
import io.hydrion.protocol.CommandError;
import io.hydrion.protocol.RespWriter;
import io.hydrion.store.stream.StreamCursor;
import io.hydrion.store.stream.StreamValue;

/** Replies shared by several stream commands. */
final class StreamReplies {
  private StreamReplies() {}

  /** Writes the stream entry at the cursor: its ID, fields and values. */
  static void entry(RespWriter out, StreamCursor at) {
    out.array(2);
    idAndFields(out, at);
  }

  /**
   * Writes the stream entry at the cursor, followed by its idle time in milliseconds and its
   * delivery count.
   */
  static void entry(RespWriter out, StreamCursor at, long idle, long deliveries) {
    out.array(4);
    idAndFields(out, at);
    out.integer(idle);
    out.integer(deliveries);
  }

  private static void idAndFields(RespWriter out, StreamCursor at) {
    out.bulkPair(at.ms(), at.seq());
    out.array(2L * at.openFields());
    while (at.nextField()) {
      out.bulk(at.bytes(), at.fieldOffset(), at.fieldLength());
      out.bulk(at.bytes(), at.valueOffset(), at.valueLength());
    }
  }

  /** Writes up to {@code most} stream entries from an inclusive ID range. */
  static void range(
      RespWriter out,
      StreamValue stream,
      StreamId start,
      StreamId end,
      long most,
      boolean reverse) {
    StreamCursor cursor = stream.cursor();
    cursor.seek(start.ms, start.seq, end.ms, end.seq, false);
    long n = cursor.count(most);
    out.array(n);
    cursor.seek(start.ms, start.seq, end.ms, end.seq, reverse);
    for (long i = 0; i < n && cursor.next(); i++) {
      entry(out, cursor);
    }
  }

  static CommandError noGroup(Request request, int key, int group, String rest) {
    return new CommandError(
        "NOGROUP No such key '"
            + request.textUpToNul(key)
            + "' or consumer group '"
            + request.textUpToNul(group)
            + "'"
            + rest);
  }

  static CommandError noGroupOfKey(Request request, int key, int group) {
    return new CommandError(
        "NOGROUP No such consumer group '"
            + request.textUpToNul(group)
            + "' for key name '"
            + request.textUpToNul(key)
            + "'");
  }

  /** The error for a subcommand with the wrong arguments. */
  static CommandError misuse(Request request, String container) {
    return new CommandError(
        "ERR unknown subcommand or wrong number of arguments for '"
            + request.textUpToNul(1)
            + "'. Try "
            + container
            + " HELP.");
  }
}
