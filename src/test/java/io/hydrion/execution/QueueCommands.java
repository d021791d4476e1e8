package io.hydrion.execution;

import static io.hydrion.protocol.spec.CommandFlags.BLOCKING;
import static io.hydrion.protocol.spec.CommandFlags.WRITE;

import io.hydrion.config.value.KeyspaceEvents;
import io.hydrion.protocol.RespWriter;
import io.hydrion.store.Entry;
import io.hydrion.store.Partition;
import io.hydrion.util.Bytes;
import java.util.List;

/**
 * Test-only queue commands that store space-separated items in a string, so that blocking can be
 * tested without lists.
 */
final class QueueCommands {
  static final List<CommandDefinition> TABLE =
      List.of(
          CommandDefinition.row("TPUSH", -3, "list", "1.0.0", WRITE)
              .syntax("key item [item ...]")
              .keys(1, 1, 1, "RW INSERT")
              .summary("Puts items at the end of a queue.")
              .event("tpush")
              .run(QueueCommands::push),
          CommandDefinition.row("TBPOP", -3, "list", "1.0.0", WRITE | BLOCKING)
              .syntax("key [key ...] millis")
              .keys(1, -2, 1, "RW DELETE")
              .summary("Takes the first item of the first queue that has one, or waits.")
              .event("tpop")
              .run(QueueCommands::pop),
          CommandDefinition.row("TBMOVE", 4, "list", "1.0.0", WRITE | BLOCKING)
              .syntax("from to millis")
              .keys(1, 1, 1, "RW DELETE")
              .keys(2, 2, 1, "RW INSERT")
              .summary("Moves the first item of a queue to the end of another, or waits.")
              .event("tmove")
              .run(QueueCommands::move));

  private QueueCommands() {}

  private static void push(Request request, RespWriter out) {
    for (int i = 2; i < request.argc(); i++) {
      append(request, request.key(1), request.text(i));
    }
    out.integer(request.argc() - 2);
  }

  private static void append(Request request, Entry entry, String item) {
    String old = request.db().write(entry) ? Bytes.string(entry.copyValue()) + " " : "";
    store(request, entry, old + item);
    request.db().signals().ready(entry);
  }

  private static void store(Request request, Entry entry, String items) {
    byte[] value = Bytes.of(items);
    request.db().strings().set(entry, value, 0, value.length, Partition.NEVER);
  }

  /** Removes and returns the first item of an existing queue. */
  private static String take(Request request, Entry entry) {
    String items = Bytes.string(entry.copyValue());
    int blank = items.indexOf(' ');
    if (blank >= 0) {
      store(request, entry, items.substring(blank + 1));
      return items.substring(0, blank);
    }
    request.db().signals().signalChange(entry, KeyspaceEvents.LIST, "tpop");
    request.db().delete(entry, "del");
    return items;
  }

  private static void pop(Request request, RespWriter out) {
    int last = request.argc() - 2;
    for (int i = 1; i <= last; i++) {
      Entry entry = request.key(i);
      if (request.db().write(entry)) {
        out.array(2);
        out.bulk(request.copy(i));
        out.bulk(take(request, entry));
        return;
      }
    }
    waitFor(request, out, last);
  }

  private static void move(Request request, RespWriter out) {
    Entry entry = request.key(1);
    if (request.db().write(entry)) {
      String item = take(request, entry);
      append(request, request.otherKey(2), item);
      out.bulk(item);
    } else {
      waitFor(request, out, 1);
    }
  }

  private static void waitFor(Request request, RespWriter out, int lastKey) {
    if (request.suspension().mayBlock()) {
      request
          .suspension()
          .block(1, lastKey, request.longAt(request.argc() - 1), RespWriter::nilArray);
    } else {
      out.nilArray();
    }
  }
}
