package io.hydrion.cluster;

import io.hydrion.execution.Request;
import io.hydrion.protocol.Replies;
import io.hydrion.protocol.RespWriter;
import io.hydrion.util.Bytes;
import java.util.ArrayList;
import java.util.List;
import java.util.Map;
import java.util.TreeMap;
import java.util.concurrent.atomic.AtomicInteger;
import java.util.function.Consumer;
import java.util.function.Function;

/** Runs commands that span several nodes: each node does its part, and the replies are merged. */
final class Spread {
  /** Merges the partial replies; each part lists the keys it covers. */
  private interface Merge {
    byte[] merge(List<byte[]> replies, List<List<Integer>> keys);
  }

  /** Commands whose keys may be in any slots. */
  private static final Map<String, Merge> BY_KEY =
      Map.of(
          "del", Spread::sum,
          "unlink", Spread::sum,
          "exists", Spread::sum,
          "touch", Spread::sum,
          "mget", Spread::inPlace);

  /** Commands about all keys. */
  private static final Map<String, Merge> BY_NODE =
      Map.of(
          "dbsize",
          Spread::sum,
          "flushall",
          (replies, keys) -> replies.get(0),
          "flushdb",
          (replies, keys) -> replies.get(0),
          "keys",
          Spread::all);

  /** Atomic per slot but not overall, so it is split only on request. */
  private static final String MSET = "mset";

  private static final String SCAN = "scan";

  /*
   * A cursor of SCAN over all nodes has the cursor of a node in its lower bits. The upper ones say
   * which node that is: the first five digits of its id, plus one. The nodes follow one another in
   * the order of their ids, so nodes that come and go do not disturb the walk over the others.
   */
  private static final int CURSOR_BITS = 43;

  private Spread() {}

  /** Whether a command applies to all nodes with slots, and so must not run on just one. */
  static boolean isForAll(Request q) {
    String name = q.command().name();
    return q.command().parent() == null && (BY_NODE.containsKey(name) || name.equals(SCAN));
  }

  /**
   * Whether all nodes together can run a command.
   *
   * @param maySplit whether a normally atomic command may be split ({@code cluster-split-commands})
   */
  static boolean canRun(Request q, boolean maySplit) {
    String name = q.command().name();
    return isForAll(q) || BY_KEY.containsKey(name) || (maySplit && name.equals(MSET));
  }

  static void run(Proxy proxy, Topology topology, Request q, Consumer<byte[]> then) {
    Caller caller = Caller.of(q.session());
    String name = q.command().name();
    Merge byKey = name.equals(MSET) ? (replies, keys) -> replies.get(0) : BY_KEY.get(name);
    Merge byNode = BY_NODE.get(name);
    if (name.equals(SCAN)) {
      scan(proxy, topology, q, then);
    } else if (byNode != null) {
      byte[] command = command(q, i -> q.copy(i));
      List<Node> nodes = primaries(topology);
      Gathering gathering = new Gathering(nodes.size(), List.of(), byNode, then);
      for (int i = 0; i < nodes.size(); i++) {
        proxy.ask(caller, nodes.get(i), command, gathering.part(i));
      }
    } else if (byKey != null) {
      Map<Integer, List<Integer>> bySlot = new TreeMap<>();
      int step = name.equals(MSET) ? 2 : 1;
      for (int i = 1; i < q.argc(); i++) {
        int key = i - (i - 1) % step;
        bySlot.computeIfAbsent(q.slot(key), slot -> new ArrayList<>()).add(i);
      }
      List<List<Integer>> keys = List.copyOf(bySlot.values());
      Gathering gathering = new Gathering(keys.size(), keys, byKey, then);
      int part = 0;
      for (Map.Entry<Integer, List<Integer>> each : bySlot.entrySet()) {
        RespWriter out = new RespWriter();
        out.array(1 + each.getValue().size());
        out.bulk(q.copy(0));
        each.getValue().forEach(i -> out.bulk(q.copy(i)));
        proxy.ask(caller, each.getKey(), out.toBytes(), gathering.part(part++));
      }
    }
  }

  static List<Node> primaries(Topology topology) {
    return topology.nodes().stream()
        .filter(node -> node.isPrimary() && !topology.slots(node.id()).isEmpty())
        .toList();
  }

  private static byte[] command(Request q, Function<Integer, byte[]> words) {
    RespWriter out = new RespWriter();
    out.array(q.argc());
    for (int i = 0; i < q.argc(); i++) {
      out.bulk(words.apply(i));
    }
    return out.toBytes();
  }

  // ---- SCAN

  private static void scan(Proxy proxy, Topology topology, Request q, Consumer<byte[]> then) {
    long cursor = q.isLong(1) ? q.longAt(1) : 0;
    long mark = cursor >>> CURSOR_BITS;
    List<Node> nodes = primaries(topology);
    int at = 0;
    while (at < nodes.size() - 1 && mark(nodes.get(at)) < mark) {
      at++;
    }
    boolean isSame = mark == 0 || mark(nodes.get(at)) == mark;
    long own = isSame ? cursor & (1L << CURSOR_BITS) - 1 : 0;
    byte[] command =
        command(q, i -> i == 1 && q.isLong(1) ? Bytes.of(Long.toString(own)) : q.copy(i));
    long here = mark(nodes.get(at));
    long following = at + 1 < nodes.size() ? mark(nodes.get(at + 1)) : 0;
    proxy.ask(
        Caller.of(q.session()),
        nodes.get(at),
        command,
        reply -> then.accept(reply[0] == '-' ? reply : continued(reply, here, following)));
  }

  private static long mark(Node node) {
    return Long.parseLong(node.id(), 0, 5, 16) + 1;
  }

  /** A node's reply, with its cursor replaced by the cluster-wide cursor. */
  private static byte[] continued(byte[] reply, long here, long following) {
    int first = afterLine(reply, 0);
    int digits = afterLine(reply, first);
    int rest = Replies.end(reply, first, reply.length);
    long next = Bytes.parseLong(reply, digits, rest - 2 - digits);
    long cursor = next != 0 ? here << CURSOR_BITS | next : following << CURSOR_BITS;
    RespWriter out = new RespWriter();
    out.array(2);
    out.bulk(Long.toString(cursor));
    out.raw(reply, rest, reply.length - rest);
    return out.toBytes();
  }

  // ---- merging

  private static int afterLine(byte[] reply, int from) {
    return Bytes.indexOf(reply, from, reply.length, '\n') + 1;
  }

  private static long number(byte[] reply) {
    return Bytes.parseLong(reply, 1, afterLine(reply, 0) - 3);
  }

  private static byte[] sum(List<byte[]> replies, List<List<Integer>> keys) {
    RespWriter out = new RespWriter();
    out.integer(replies.stream().mapToLong(Spread::number).sum());
    return out.toBytes();
  }

  private static byte[] all(List<byte[]> replies, List<List<Integer>> keys) {
    RespWriter out = new RespWriter();
    out.array(replies.stream().mapToLong(Spread::number).sum());
    for (byte[] reply : replies) {
      int from = afterLine(reply, 0);
      out.raw(reply, from, reply.length - from);
    }
    return out.toBytes();
  }

  /** Elements in the order of their keys. */
  private static byte[] inPlace(List<byte[]> replies, List<List<Integer>> keys) {
    record Element(byte[] reply, int from, int end) {}
    Map<Integer, Element> elements = new TreeMap<>();
    for (int part = 0; part < replies.size(); part++) {
      byte[] reply = replies.get(part);
      int at = afterLine(reply, 0);
      for (int key : keys.get(part)) {
        int end = Replies.end(reply, at, reply.length);
        elements.put(key, new Element(reply, at, end));
        at = end;
      }
    }
    RespWriter out = new RespWriter();
    out.array(elements.size());
    elements.values().forEach(each -> out.raw(each.reply, each.from, each.end - each.from));
    return out.toBytes();
  }

  /** Waits for the replies to all parts. */
  private static final class Gathering {
    private final byte[][] replies;
    private final List<List<Integer>> keys;
    private final Merge merge;
    private final Consumer<byte[]> then;
    private final AtomicInteger missing;

    Gathering(int parts, List<List<Integer>> keys, Merge merge, Consumer<byte[]> then) {
      replies = new byte[parts][];
      missing = new AtomicInteger(parts);
      this.keys = keys;
      this.merge = merge;
      this.then = then;
    }

    Consumer<byte[]> part(int i) {
      return reply -> {
        replies[i] = reply;
        if (missing.decrementAndGet() == 0) {
          then.accept(result());
        }
      };
    }

    private byte[] result() {
      for (byte[] reply : replies) {
        if (reply[0] == '-') {
          return reply;
        }
      }
      return merge.merge(List.of(replies), keys);
    }
  }
}
