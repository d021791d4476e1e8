package io.hydrion.command.list;

import static io.hydrion.execution.CommandDefinition.row;
import static io.hydrion.protocol.spec.CommandFlags.*;

import io.hydrion.command.BlockingOptions;
import io.hydrion.command.MultiPopOptions;
import io.hydrion.config.value.KeyspaceEvents;
import io.hydrion.execution.CommandDefinition;
import io.hydrion.execution.Database;
import io.hydrion.execution.Effects;
import io.hydrion.execution.Request;
import io.hydrion.protocol.Errors;
import io.hydrion.protocol.RespWriter;
import io.hydrion.protocol.spec.KeySpec;
import io.hydrion.store.Entry;
import io.hydrion.store.ValueType;
import io.hydrion.store.list.ListValue;
import io.hydrion.util.Bytes;
import java.nio.ByteBuffer;
import java.util.List;

/** Lists as queues: moving elements between lists, and blocking until there are elements. */
public final class ListQueues {
  public static final List<CommandDefinition> TABLE =
      List.of(
          row("BLMOVE", 6, "list", "6.2.0", WRITE | DENYOOM | BLOCKING)
              .syntax(
                  "source destination wherefrom=<LEFT | RIGHT> whereto=<LEFT | RIGHT>"
                      + " timeout:double")
              .keys(1, 1, 1, "RW ACCESS DELETE")
              .keys(2, 2, 1, "RW INSERT")
              .complexity("O(1)")
              .summary("Moves an element from one list to another, and waits if there is none.")
              .run(ListQueues::blmove),
          row("BLMPOP", -5, "list", "7.0.0", WRITE | BLOCKING)
              .syntax("timeout:double numkeys key [key ...] <LEFT | RIGHT> [COUNT count]")
              .keys(KeySpec.keyNum(2, "RW ACCESS DELETE"))
              .complexity("O(N+M), N = keys, M = elements returned")
              .summary(
                  "Removes and returns elements of the first non-empty list, and waits if all are"
                      + " empty.")
              .run(ListQueues::blmpop),
          row("BLPOP", -3, "list", "2.0.0", WRITE | BLOCKING, "key [key ...] timeout:double")
              .keys(1, -2, 1, "RW ACCESS DELETE")
              .complexity("O(N), N = keys")
              .summary(
                  "Removes and returns the first element of the first non-empty list, and waits if"
                      + " all are empty.")
              .history("6.0.0", "the timeout may have a fraction")
              .run((request, out) -> popOrWait(request, out, true)),
          row("BRPOP", -3, "list", "2.0.0", WRITE | BLOCKING, "key [key ...] timeout:double")
              .keys(1, -2, 1, "RW ACCESS DELETE")
              .complexity("O(N), N = keys")
              .summary(
                  "Removes and returns the last element of the first non-empty list, and waits if"
                      + " all are empty.")
              .history("6.0.0", "the timeout may have a fraction")
              .run((request, out) -> popOrWait(request, out, false)),
          row("BRPOPLPUSH", 4, "list", "2.2.0", WRITE | DENYOOM | BLOCKING)
              .syntax("source destination timeout:double")
              .keys(1, 1, 1, "RW ACCESS DELETE")
              .keys(2, 2, 1, "RW INSERT")
              .complexity("O(1)")
              .summary(
                  "Moves the last element of a list to the head of another, and waits if there is"
                      + " none.")
              .history("6.0.0", "the timeout may have a fraction")
              .deprecated("6.2.0", "`BLMOVE` from `RIGHT` to `LEFT`")
              .run((request, out) -> moveOrWait(request, out, false, true)),
          row("LMOVE", 5, "list", "6.2.0", WRITE | DENYOOM)
              .syntax("source destination wherefrom=<LEFT | RIGHT> whereto=<LEFT | RIGHT>")
              .keys(1, 1, 1, "RW ACCESS DELETE")
              .keys(2, 2, 1, "RW INSERT")
              .complexity("O(1)")
              .summary("Moves an element from one list to another.")
              .run(ListQueues::lmove),
          row("LMPOP", -4, "list", "7.0.0", WRITE)
              .syntax("numkeys key [key ...] <LEFT | RIGHT> [COUNT count]")
              .keys(KeySpec.keyNum(1, "RW ACCESS DELETE"))
              .complexity("O(N+M), N = keys, M = elements returned")
              .summary("Removes and returns elements of the first non-empty list.")
              .run(ListQueues::lmpop),
          row("RPOPLPUSH", 3, "list", "1.2.0", WRITE | DENYOOM, "source destination")
              .keys(1, 1, 1, "RW ACCESS DELETE")
              .keys(2, 2, 1, "RW INSERT")
              .complexity("O(1)")
              .summary("Moves the last element of a list to the head of another.")
              .deprecated("6.2.0", "`LMOVE` from `RIGHT` to `LEFT`")
              .run((request, out) -> moveNow(request, out, false, true)));

  private ListQueues() {}

  private static void blmove(Request request, RespWriter out) {
    if (!isEnd(request, 3) || !isEnd(request, 4)) {
      out.error(Errors.SYNTAX);
    } else {
      moveOrWait(request, out, request.is(3, "left"), request.is(4, "left"));
    }
  }

  private static boolean isEnd(Request request, int i) {
    return request.is(i, "left") || request.is(i, "right");
  }

  /** Implements BLMOVE and BRPOPLPUSH, whose last argument is the timeout. */
  private static void moveOrWait(
      Request request, RespWriter out, boolean fromFront, boolean toFront) {
    long timeoutMillis = BlockingOptions.seconds(request, request.argc() - 1);
    Entry source = request.key(1);
    if (find(request, source)) {
      move(request, out, source, fromFront, toFront);
      propagateMove(request, fromFront, toFront);
    } else if (request.suspension().mayBlock()) {
      request.suspension().block(1, 1, timeoutMillis, RespWriter::nilArray);
    } else {
      out.nil();
    }
  }

  /** Propagates a blocking move as its non-blocking form, LMOVE or RPOPLPUSH. */
  private static void propagateMove(Request request, boolean fromFront, boolean toFront) {
    if (request.argc() == 4) {
      request.propagation().effect(3).word("RPOPLPUSH").arguments(request, 1, 3);
    } else if (request.suspension().isRetry()) {
      Effects effect = request.propagation().effect(5).word("LMOVE").arguments(request, 1, 3);
      effect.word(fromFront ? "left" : "right").word(toFront ? "left" : "right");
    } else {
      request.propagation().effect(5).word("LMOVE").arguments(request, 1, 5);
    }
  }

  /**
   * Looks up a list key. For a client that is already blocked, a key of another type is treated as
   * missing.
   */
  static boolean find(Request request, Entry entry) {
    return request.db().write(entry)
        && !(request.suspension().isRetry() && entry.type() != ValueType.LIST);
  }

  private static void blmpop(Request request, RespWriter out) {
    long options = MultiPopOptions.of(request, 2, "left", "right");
    long timeoutMillis = BlockingOptions.seconds(request, 1);
    if (!popAny(request, out, options, 3)) {
      block(request, out, 3, 2 + MultiPopOptions.keys(options), timeoutMillis);
    }
  }

  private static void block(
      Request request, RespWriter out, int firstKey, int lastKey, long timeoutMillis) {
    if (request.suspension().mayBlock()) {
      request.suspension().block(firstKey, lastKey, timeoutMillis, RespWriter::nilArray);
    } else {
      out.nilArray();
    }
  }

  /**
   * Pops elements from the first existing list among the keys that start at argument {@code
   * firstKey}.
   *
   * @return whether a reply has been written
   */
  private static boolean popAny(Request request, RespWriter out, long options, int firstKey) {
    int keys = MultiPopOptions.keys(options);
    for (int i = firstKey; i < firstKey + keys; i++) {
      Entry entry = request.key(i);
      if (find(request, entry)) {
        ListValue list = request.values().list(entry);
        out.array(2);
        out.bulk(request.buffer(i), request.offset(i), request.length(i));
        boolean front = MultiPopOptions.isFirst(options);
        long count = Math.min(MultiPopOptions.count(options), list.size());
        ListCommands.popSeveral(request, out, entry, list, count, front);
        request
            .propagation()
            .effect(3)
            .word(front ? "LPOP" : "RPOP")
            .argument(request, i)
            .number(count);
        return true;
      }
    }
    return false;
  }

  private static void popOrWait(Request request, RespWriter out, boolean front) {
    int last = request.argc() - 2;
    long timeoutMillis = BlockingOptions.seconds(request, request.argc() - 1);
    for (int i = 1; i <= last; i++) {
      Entry entry = request.key(i);
      if (find(request, entry)) {
        ListValue list = request.values().list(entry);
        out.array(2);
        out.bulk(request.buffer(i), request.offset(i), request.length(i));
        ListCommands.popOne(request, out, entry, list, front);
        request.propagation().effect(2).word(front ? "LPOP" : "RPOP").argument(request, i);
        return;
      }
    }
    block(request, out, 1, last, timeoutMillis);
  }

  private static void lmove(Request request, RespWriter out) {
    if (!isEnd(request, 3) || !isEnd(request, 4)) {
      out.error(Errors.SYNTAX);
    } else {
      moveNow(request, out, request.is(3, "left"), request.is(4, "left"));
    }
  }

  private static void moveNow(Request request, RespWriter out, boolean fromFront, boolean toFront) {
    Entry source = request.key(1);
    if (request.db().write(source)) {
      move(request, out, source, fromFront, toFront);
    } else {
      out.nil();
    }
  }

  /** Moves one element from an existing source list to the destination list. */
  private static void move(
      Request request, RespWriter out, Entry source, boolean fromFront, boolean toFront) {
    Database db = request.db();
    ListValue from = db.values().list(source);
    if (request.length(1) == request.length(2)
        && Bytes.equal(
            request.bytes(1),
            request.offset(1),
            request.bytes(2),
            request.offset(2),
            request.length(1))) {
      moveWithin(request, out, source, from, fromFront, toFront);
      return;
    }
    Entry target = request.otherKey(2);
    db.write(target);
    ListValue to = db.values().otherList(target);
    // Look up the source list again: the destination's lookup may have deleted an expired key,
    // which can move other keys in memory.
    from = again(db, source);
    from.end(fromFront);
    out.expect(from.length());
    to.push(from.bytes(), from.offset(), from.length(), toFront);
    db.signals().signalChange(target, KeyspaceEvents.LIST, toFront ? "lpush" : "rpush");
    db.signals().ready(target);
    ListCommands.popOne(request, out, source, again(db, source), fromFront);
  }

  /** Looks up an existing list again, after its partition may have changed. */
  private static ListValue again(Database db, Entry entry) {
    boolean found = db.peek(entry);
    assert found;
    return db.values().list(entry);
  }

  /** Moves an element of a list to an end of the same list. */
  private static void moveWithin(
      Request request,
      RespWriter out,
      Entry entry,
      ListValue list,
      boolean fromFront,
      boolean toFront) {
    list.end(fromFront);
    int n = list.length();
    out.expect(n);
    byte[] element = list.copied();
    out.bulk(element, 0, n);
    if (fromFront != toFront) {
      list.push(ByteBuffer.wrap(element), 0, n, toFront);
      list.pop(fromFront);
    }
    request.db().signals().signalChange(entry, KeyspaceEvents.LIST, toFront ? "lpush" : "rpush");
    request.db().signals().changedElements(entry, list, fromFront ? "lpop" : "rpop");
  }

  private static void lmpop(Request request, RespWriter out) {
    long options = MultiPopOptions.of(request, 1, "left", "right");
    if (!popAny(request, out, options, 2)) {
      out.nilArray();
    }
  }
}
