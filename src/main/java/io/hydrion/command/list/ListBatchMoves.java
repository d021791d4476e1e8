package io.hydrion.command.list;

import static io.hydrion.execution.CommandDefinition.row;
import static io.hydrion.protocol.spec.CommandFlags.*;

import io.hydrion.command.BlockingOptions;
import io.hydrion.config.value.KeyspaceEvents;
import io.hydrion.execution.CommandDefinition;
import io.hydrion.execution.Database;
import io.hydrion.execution.Effects;
import io.hydrion.execution.Request;
import io.hydrion.protocol.CommandError;
import io.hydrion.protocol.Errors;
import io.hydrion.protocol.RespWriter;
import io.hydrion.store.Entry;
import io.hydrion.store.ValueType;
import io.hydrion.store.list.ListValue;
import io.hydrion.util.Buffers;
import io.hydrion.util.Bytes;
import java.nio.ByteBuffer;
import java.util.ArrayList;
import java.util.Collections;
import java.util.List;
import org.jspecify.annotations.Nullable;

/** LMOVEM and BLMOVEM: move several elements from one list to another at once. */
public final class ListBatchMoves {
  public static final List<CommandDefinition> TABLE =
      List.of(
          row("BLMOVEM", -6, "list", "8.10.0", WRITE | DENYOOM | BLOCKING)
              .syntax(
                  "source destination wherefrom=<LEFT | RIGHT> whereto=<LEFT | RIGHT>"
                      + " timeout:double how-many=[selector=<COUNT count | EXACTLY exactly:integer>"
                      + " ordering=<OBO | BULK>]")
              .keys(1, 1, 1, "RW ACCESS DELETE")
              .keys(2, 2, 1, "RW INSERT")
              .complexity("O(N), N = elements moved")
              .summary(
                  "Moves several elements from one list to another, and waits until there are"
                      + " enough.")
              .run((request, out) -> new ListBatchMoves(request, out, 6).run()),
          row("LMOVEM", -5, "list", "8.10.0", WRITE | DENYOOM)
              .syntax(
                  "source destination wherefrom=<LEFT | RIGHT> whereto=<LEFT | RIGHT>"
                      + " how-many=[selector=<COUNT count | EXACTLY exactly:integer> ordering=<OBO"
                      + " | BULK>]")
              .keys(1, 1, 1, "RW ACCESS DELETE")
              .keys(2, 2, 1, "RW INSERT")
              .complexity("O(N), N = elements moved")
              .summary("Moves several elements from one list to another.")
              .run((request, out) -> new ListBatchMoves(request, out, 5).run()));

  /** The heap overhead of an element, which exists twice: as an array and in the reply. */
  private static final int BYTES_PER_ELEMENT = 64;

  private final Request request;
  private final RespWriter out;
  private final int options;
  private final boolean fromFront;
  private final boolean toFront;
  private long count = 1;
  private long least = 1;

  /** Whether the elements arrive in the destination in reverse order. */
  private boolean isReversed;

  /**
   * @param options the position of the first optional argument; a timeout may precede it
   */
  private ListBatchMoves(Request request, RespWriter out, int options) {
    this.request = request;
    this.out = out;
    this.options = options;
    fromFront = request.is(3, "left");
    toFront = request.is(4, "left");
  }

  private void run() {
    String error = parse();
    if (error != null) {
      throw new CommandError(error);
    }
    long timeoutMillis = 0;
    if (options == 6) {
      timeoutMillis = BlockingOptions.seconds(request, 5);
    }
    Entry source = request.key(1);
    ListValue list = ListQueues.find(request, source) ? request.values().list(source) : null;
    if (list != null && list.size() >= least) {
      move(source, list);
    } else if (options == 6 && request.suspension().mayBlock()) {
      request.suspension().block(1, 1, timeoutMillis, RespWriter::nilArray);
    } else {
      out.nilArray();
    }
  }

  private @Nullable String parse() {
    boolean areEnds = (fromFront || request.is(3, "right")) && (toFront || request.is(4, "right"));
    if (!areEnds || request.argc() != options && request.argc() != options + 3) {
      return Errors.SYNTAX;
    }
    if (request.argc() == options) {
      return null;
    }
    boolean isExact = request.is(options, "exactly");
    boolean oneByOne = request.is(options + 2, "obo");
    if (!isExact && !request.is(options, "count")
        || !oneByOne && !request.is(options + 2, "bulk")) {
      return Errors.SYNTAX;
    }
    if (!request.isLong(options + 1) || request.longAt(options + 1) < 1) {
      return "ERR count should be greater than 0";
    }
    count = request.longAt(options + 1);
    least = isExact ? count : 1;
    isReversed = oneByOne && fromFront == toFront;
    return null;
  }

  private void move(Entry source, ListValue from) {
    Database db = request.db();
    int n = (int) Math.min(count, Math.min(from.size(), Integer.MAX_VALUE / 4));
    boolean isSame =
        request.length(1) == request.length(2)
            && Bytes.equal(
                request.bytes(1),
                request.offset(1),
                request.bytes(2),
                request.offset(2),
                request.length(1));
    if (isSame) {
      List<byte[]> moved = elements(from, n);
      moveWithin(source, from, moved);
      reply(moved);
      return;
    }
    Entry target = request.otherKey(2);
    db.write(target);
    Database.require(target, ValueType.LIST);
    List<byte[]> moved = elements(again(source), n);
    ListValue to = db.values().otherList(target);
    push(to, moved);
    db.signals().signalChange(target, KeyspaceEvents.LIST, toFront ? "lpush" : "rpush");
    db.signals().ready(target);
    ListValue left = again(source);
    left.trim(n, fromFront);
    db.signals().changedElements(source, left, fromFront ? "lpop" : "rpop");
    propagatePush(moved);
    request
        .propagation()
        .effect(3)
        .word(fromFront ? "LPOP" : "RPOP")
        .argument(request, 1)
        .number(n);
    reply(moved);
  }

  /** Looks up the source list again, because a change to its partition may have moved it. */
  private ListValue again(Entry source) {
    boolean found = request.db().peek(source);
    assert found;
    return request.values().list(source);
  }

  /** Copies the elements to move, in their final order. */
  private List<byte[]> elements(ListValue from, int n) {
    long first = fromFront ? 0 : from.size() - n;
    from.seek(first);
    long bytes = ListCommands.replyBytes(from, n);
    out.expect(bytes);
    // Reserve three times the size: a large heap copy may occupy twice its length, and the
    // destination list needs space too.
    request.budget().reserve((long) n * BYTES_PER_ELEMENT + 3 * bytes);
    List<byte[]> elements = new ArrayList<>(n);
    from.visit(n, (a, at, len) -> elements.add(Buffers.copy(a, at, len)));
    if (isReversed) {
      Collections.reverse(elements);
    }
    return elements;
  }

  private void push(ListValue to, List<byte[]> elements) {
    for (byte[] element : toFront ? elements.reversed() : elements) {
      to.push(ByteBuffer.wrap(element), 0, element.length, toFront);
    }
  }

  private void propagatePush(List<byte[]> elements) {
    Effects effect =
        request.propagation().effect(2 + elements.size()).word(toFront ? "LPUSH" : "RPUSH");
    effect.argument(request, 2);
    (toFront ? elements.reversed() : elements).forEach(effect::bytes);
  }

  /** Moves elements within a list: they are added before they are removed from their old place. */
  private void moveWithin(Entry entry, ListValue list, List<byte[]> moved) {
    int n = moved.size();
    long first = fromFront ? 0 : list.size() - n;
    if (fromFront != toFront) {
      push(list, moved);
      list.trim(n, fromFront);
      propagatePush(moved);
      request
          .propagation()
          .effect(3)
          .word(fromFront ? "LPOP" : "RPOP")
          .argument(request, 1)
          .number(n);
    } else if (isReversed) {
      push(list, moved);
      list.seek(toFront ? n : first);
      for (int i = 0; i < n; i++) {
        list.remove(true);
      }
      list.compact();
      for (int i = 0; i < n; i++) {
        request
            .propagation()
            .effect(4)
            .word("LSET")
            .argument(request, 1)
            .number(first + i)
            .bytes(moved.get(i));
      }
    } else {
      request.propagation().logOnlyNamed();
    }
    request.db().signals().signalChange(entry, KeyspaceEvents.LIST, toFront ? "lpush" : "rpush");
    request.db().signals().changedElements(entry, list, fromFront ? "lpop" : "rpop");
  }

  private void reply(List<byte[]> moved) {
    out.array(moved.size());
    moved.forEach(out::bulk);
  }
}
