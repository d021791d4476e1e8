package io.hydrion.command.stream;

import static io.hydrion.execution.CommandDefinition.row;
import static io.hydrion.protocol.spec.CommandFlags.*;

import io.hydrion.execution.CommandDefinition;
import io.hydrion.execution.Request;
import io.hydrion.protocol.CommandError;
import io.hydrion.protocol.Errors;
import io.hydrion.protocol.RespWriter;
import io.hydrion.store.Entry;
import io.hydrion.store.stream.ConsumerGroup;
import io.hydrion.store.stream.StreamValue;
import io.hydrion.util.Bytes;
import java.util.List;
import org.jspecify.annotations.Nullable;

/** XNACK: a consumer releases entries that it cannot process, so that others can claim them. */
public final class StreamReleaseCommand {
  public static final List<CommandDefinition> TABLE =
      List.of(
          row("XNACK", -7, "stream", "8.8.0", WRITE | FAST)
              .syntax(
                  "key group mode=<SILENT | FAIL | FATAL> ids=<IDS numids:integer id [id ...]>"
                      + " [RETRYCOUNT count] [FORCE]")
              .keys(1, 1, 1, "RW UPDATE")
              .complexity("O(N), N = IDs")
              .summary("Releases pending entries, so that other consumers can claim them.")
              .run((request, out) -> new StreamReleaseCommand(request).run(out)));

  /** How XNACK changes an entry's delivery count. */
  private enum Mode {
    /** The entry's last delivery is subtracted from its delivery count. */
    SILENT,

    FAIL,

    /** The delivery count is set to the maximum: the entry should not be retried. */
    FATAL
  }

  private static final long NOT_GIVEN = -1;

  private final Request request;
  private Mode mode = Mode.FAIL;
  private int first;
  private int end;
  private long deliveries = NOT_GIVEN;
  private boolean isForced;

  private StreamReleaseCommand(Request request) {
    this.request = request;
  }

  private void run(RespWriter out) {
    Entry entry = request.writeKey(1);
    StreamValue stream = request.values().stream(entry);
    ConsumerGroup group = stream.group(request.buffer(2), request.offset(2), request.length(2));
    if (group == null) {
      throw StreamReplies.noGroup(request, 1, 2, "");
    }
    String error = parse();
    if (error != null) {
      throw new CommandError(error);
    }
    StreamId.checkIds(request, first, end);
    StreamId id = new StreamId();
    int released = 0;
    for (int i = first; i < end; i++) {
      released += id.isId(request, i) && release(stream, group, id) ? 1 : 0;
    }
    if (released > 0) {
      stream.rehome();
      request.db().signals().changedGroups(entry, "");
      request.db().signals().ready(entry);
    }
    out.integer(released);
  }

  private @Nullable String parse() {
    try {
      mode = Mode.valueOf(Bytes.upper(request.text(3, 10)));
    } catch (IllegalArgumentException none) {
      return "ERR mode must be SILENT, FAIL, or FATAL";
    }
    for (int i = 4; i < request.argc(); i++) {
      boolean hasOperand = i + 1 < request.argc();
      if (request.is(i, "ids") && hasOperand) {
        if (!request.isLong(i + 1)
            || request.longAt(i + 1) < 1
            || request.longAt(i + 1) > Integer.MAX_VALUE) {
          return "ERR numids must be a positive integer";
        }
        first = i + 2;
        if (request.longAt(i + 1) > request.argc() - first) {
          return "ERR number of IDs doesn't match numids";
        }
        end = first + (int) request.longAt(i + 1);
        i = end - 1;
      } else if (request.is(i, "force")) {
        isForced = true;
      } else if (request.is(i, "retrycount") && hasOperand) {
        i++;
        if (!request.isLong(i)) {
          return Errors.NOT_INTEGER;
        }
        deliveries = request.longAt(i);
        if (deliveries < 0) {
          return "ERR Invalid RETRYCOUNT value, must be >= 0";
        }
      } else {
        return "ERR Unrecognized XNACK option '" + request.textUpToNul(i) + "'";
      }
    }
    return first == 0 ? "ERR syntax error, expected IDS keyword" : null;
  }

  /**
   * Releases a pending entry or, with FORCE, adds an entry as released. Returns whether it did
   * either.
   */
  private boolean release(StreamValue stream, ConsumerGroup group, StreamId id) {
    if (group.findPending(id.ms, id.seq)) {
      group.release(count(group.deliveries()));
      return true;
    }
    // When replaying XNACK FORCE with a single ID, create the pending entry even if the stream
    // entry is gone. Such a command either succeeded originally or was generated to restore that
    // pending entry.
    boolean isCopy = request.isCopying() && end - first == 1;
    if (isForced && (isCopy || stream.cursor().find(id.ms, id.seq))) {
      group.addReleased(id.ms, id.seq, count(0));
      return true;
    }
    return false;
  }

  private long count(long before) {
    if (deliveries != NOT_GIVEN) {
      return deliveries;
    }
    return switch (mode) {
      case SILENT -> Math.max(0, before - 1);
      case FAIL -> before;
      case FATAL -> Long.MAX_VALUE;
    };
  }
}
