package io.hydrion.cluster.proxy;

import io.hydrion.cluster.proxy.Forwarder.Call;
import io.hydrion.cluster.proxy.Forwarder.Kind;
import io.hydrion.cluster.topology.Node;
import io.hydrion.cluster.topology.Topology;
import io.hydrion.cluster.topology.TopologyView;
import io.hydrion.execution.Request;
import io.hydrion.memory.BufferPool;
import io.hydrion.memory.Copies;
import io.hydrion.memory.Heap;
import io.hydrion.memory.NoMemoryException;
import io.hydrion.memory.OwnedBytes;
import io.hydrion.protocol.Errors;
import io.hydrion.protocol.Replies;
import io.hydrion.protocol.ReplyTooLargeException;
import io.hydrion.protocol.RespWriter;
import io.hydrion.protocol.spec.ScatterPolicy.Merge;
import io.hydrion.protocol.spec.ScatterPolicy.Target;
import io.hydrion.util.Bytes;
import io.hydrion.util.Slots;
import java.util.ArrayList;
import java.util.Arrays;
import java.util.BitSet;
import java.util.Collections;
import java.util.Comparator;
import java.util.LinkedHashMap;
import java.util.List;
import java.util.Map;
import java.util.concurrent.atomic.AtomicInteger;
import java.util.concurrent.atomic.AtomicLong;
import java.util.function.Consumer;
import java.util.function.Function;
import org.jspecify.annotations.Nullable;

/** Runs commands that span several nodes: each node does its part, and the replies are merged. */
public final class ScatterGather {
  /** The error of a command for all nodes that could miss keys, or find them twice. */
  public static final String SLOTS_MOVING = "TRYAGAIN Slots are moving";

  /** How often a command for all primaries runs, if slots keep moving meanwhile. */
  private static final int ROUNDS_MAX = 20;

  /**
   * The estimated memory overhead of forwarding one slot's part of a split command, excluding its
   * arguments.
   */
  private static final int PART_BYTES = 1024;

  /** The maximum RESP framing overhead (length header and CRLF) per argument. */
  private static final int FRAMING_MAX = 16;

  private static final OwnedBytes NO_MEMORY = OwnedBytes.wrap(Forwarder.NO_MEMORY);

  private static final OwnedBytes PARTLY_RUN =
      OwnedBytes.wrap(Bytes.of("-INDOUBT A node is down. The command has run on the others\r\n"));

  /*
   * A cluster-wide SCAN walks the slots in order, whichever node owns them, so it misses no slot
   * that moves meanwhile. The cursor is CURSOR_BASE + (position * MARKS + mark) * 16384 + slot.
   * Positions within a slot differ between nodes, so they are valid only in the topology epoch that
   * the mark stands for. The base is above all cursors of a single node. Any cursor fits into a
   * double, and it has at most 14 digits, which Lua prints exactly, unless a slot has millions of keys.
   */
  private static final long CURSOR_BASE = 1L << 43;

  /** The number of topology epochs that a cluster-wide SCAN cursor can tell apart. */
  private static final int MARKS = (1 << 10) - 1;

  private final Forwarder forwarder;
  private final ForwardedClient caller;
  private final Merge merge;
  private final boolean isWrite;
  private final Consumer<OwnedBytes> then;
  private volatile boolean haveSlotsMoved;

  private ScatterGather(Forwarder forwarder, Request request, Consumer<OwnedBytes> then) {
    this.forwarder = forwarder;
    this.then = then;
    caller = ForwardedClient.of(request.session());
    merge = request.command().scatter().merge();
    isWrite = request.isWrite();
  }

  /** Whether a command applies to all nodes with slots, and so must not run on just one. */
  public static boolean isForAll(Request request) {
    return switch (request.command().scatter().target()) {
      case ONE_NODE, KEY_OWNERS, KEY_OWNERS_IF_ALLOWED -> false;
      case PRIMARIES, CURSOR_OWNER -> true;
      case SCRIPT_NODES -> !request.session().isInTransaction();
      case PRIMARIES_AFTER_WRITES ->
          !request.session().isInTransaction()
              && request.session().cluster().forwarding() instanceof Forwarder f
              && f.hasWritten();
    };
  }

  /** Whether a command is wrong unless it covers every slot: it reads or deletes all keys. */
  public static boolean needsAllShards(Request request) {
    Target target = request.command().scatter().target();
    return target == Target.PRIMARIES || target == Target.CURSOR_OWNER;
  }

  /**
   * Whether a command can be run by scattering it across nodes.
   *
   * @param maySplit whether a normally atomic command may be split ({@code cluster-split-commands})
   */
  static boolean canRun(Request request, boolean maySplit) {
    return isForAll(request) || isSplitByKey(request.command().scatter().target(), maySplit);
  }

  private static boolean isSplitByKey(Target target, boolean maySplit) {
    return target == Target.KEY_OWNERS || (maySplit && target == Target.KEY_OWNERS_IF_ALLOWED);
  }

  /** Whether a command iterates over the whole cluster with a cursor. */
  public static boolean isScan(Request request) {
    return request.command().scatter().target() == Target.CURSOR_OWNER;
  }

  /** Whether a part of a command is for slots that are known to be down. */
  static boolean needsFailedNode(Topology topology, Request request) {
    if (isForAll(request)) {
      return topology.slotOwners().stream().anyMatch(Node::hasFailed);
    }
    BitSet slots = new BitSet();
    request.route((each, i) -> slots.set(each.slot(i)));
    return slots.stream()
        .mapToObj(topology::owner)
        .anyMatch(node -> node == null || node.hasFailed());
  }

  /**
   * Scatters a command across nodes and passes the merged reply to {@code then}. The client is
   * suspended meanwhile.
   */
  static void run(
      Forwarder forwarder, TopologyView view, Request request, Consumer<OwnedBytes> then) {
    try {
      new ScatterGather(forwarder, request, then).send(view, request);
    } catch (ReplyTooLargeException | NoMemoryException e) {
      then.accept(NO_MEMORY);
    }
  }

  /**
   * Builds and sends the parts of a scattered command. All parts are allocated first, so that
   * running out of memory cannot leave the command partly sent.
   */
  private void send(TopologyView view, Request request) {
    Topology topology = view.topology();
    Target target = request.command().scatter().target();
    if (isScan(request)) {
      scan(topology, request);
    } else if (target == Target.PRIMARIES) {
      runEverywhere(topology, command(request, request::copy), 1);
    } else if (target == Target.SCRIPT_NODES) {
      sendToAll(
          nodesWithScripts(view),
          topology,
          command(request, request::copy),
          Proxy.isRepeatable(request),
          then);
    } else if (target == Target.PRIMARIES_AFTER_WRITES) {
      // A command that waits for the client's earlier writes is not retried after a failover,
      // because the new primary has not tracked those writes.
      byte[] command = command(request, request::copy);
      List<Node> nodes = topology.slotOwners();
      Gathering gathering = new Gathering(nodes.size(), new int[0], then);
      for (int i = 0; i < nodes.size(); i++) {
        Consumer<OwnedBytes> part = gathering.part(i);
        forwarder.ask(
            caller, nodes.get(i), true, command, reply -> part.accept(OwnedBytes.wrap(reply)));
      }
    } else {
      int step = request.command().keyStep();
      int end = request.argc() + request.command().lastKey() + 1;
      if ((end - 1) % step != 0) {
        then.accept(
            OwnedBytes.wrap(Bytes.of("-" + Errors.wrongArity(request.command().name()) + "\r\n")));
        return;
      }
      int keys = (end - 1) / step;
      int[] partOfKey = Copies.make((long) Integer.BYTES * keys, () -> new int[keys]);
      List<Part> parts = split(request, step, end, partOfKey);
      Gathering gathering = new Gathering(parts.size(), partOfKey, then);
      boolean isRepeatable = Proxy.isRepeatable(request);
      List<Call> calls = new ArrayList<>();
      for (Part part : parts) {
        Consumer<OwnedBytes> reply = gathering.part(part.number);
        calls.add(
            new Call(caller, Kind.LONG, part.slot, null, isRepeatable, part.command, 1, reply));
      }
      forwarder.send(calls, topology);
    }
  }

  private void sendToAll(
      List<Node> nodes,
      Topology topology,
      byte[] command,
      boolean isRepeatable,
      Consumer<OwnedBytes> end) {
    Gathering gathering = new Gathering(nodes.size(), new int[0], end);
    List<Call> calls = new ArrayList<>();
    for (Node node : nodes) {
      Consumer<OwnedBytes> part = gathering.part(calls.size());
      Function<Topology, @Nullable Node> route = now -> successor(node, topology, now);
      calls.add(
          new Call(caller, Kind.LONG, 0, route, isRepeatable, OwnedBytes.wrap(command), 1, part));
    }
    forwarder.send(calls, topology);
  }

  /** Returns a node, or the primary that has replaced it, and notes if its slots have changed. */
  private @Nullable Node successor(Node node, Topology old, Topology now) {
    Node current = now.node(node.id());
    if (node.isPrimary() && current != null && current.primary() != null) {
      current = now.node(current.primary());
    }
    if (current == null || !now.slots(current.id()).equals(old.slots(node.id()))) {
      haveSlotsMoved = true;
    }
    return current;
  }

  /**
   * Runs a command on the keys of all nodes. A node runs it only under the topology with which it
   * was sent, so each key is covered once, unless a part was resent after a move. It then runs
   * again.
   */
  private void runEverywhere(Topology topology, byte[] command, int round) {
    haveSlotsMoved = false;
    Consumer<OwnedBytes> end =
        reply -> {
          Topology newest = forwarder.newest();
          if (reply.array()[0] == '-' || !haveSlotsMoved) {
            then.accept(reply);
            return;
          }
          reply.release();
          if (round < ROUNDS_MAX && !newest.slotOwners().isEmpty()) {
            runEverywhere(newest, command, round + 1);
          } else {
            then.accept(OwnedBytes.wrap(Bytes.of("-" + SLOTS_MOVING + "\r\n")));
          }
        };
    sendToAll(topology.slotOwners(), topology, command, !isWrite, end);
  }

  /** The part of a split command that covers the keys of one slot. */
  private static final class Part {
    final int number;
    final int slot;
    int words = 1;
    long bytes;
    OwnedBytes command = OwnedBytes.wrap(Bytes.EMPTY);

    Part(int number, int slot) {
      this.number = number;
      this.slot = slot;
    }
  }

  /**
   * Splits a command into one command per slot, and records which part each key is in.
   *
   * @param step the number of arguments per key
   * @param end the index of the first trailing argument that every part gets, such as the path of
   *     JSON.MGET
   */
  private static List<Part> split(Request request, int step, int end, int[] partOfKey) {
    Map<Integer, Part> bySlot = new LinkedHashMap<>();
    for (int key = 0; key < partOfKey.length; key++) {
      Part part =
          bySlot.computeIfAbsent(
              request.slot(1 + key * step), slot -> new Part(bySlot.size(), slot));
      partOfKey[key] = part.number;
    }
    List<Part> parts = List.copyOf(bySlot.values());
    for (int i = 1; i < end; i++) {
      Part part = parts.get(partOfKey[(i - 1) / step]);
      part.words++;
      part.bytes += (long) FRAMING_MAX + request.length(i);
    }
    long commonBytes = 2L * FRAMING_MAX + request.length(0);
    for (int i = end; i < request.argc(); i++) {
      commonBytes += (long) FRAMING_MAX + request.length(i);
    }
    long bytes =
        parts.stream().mapToLong(part -> part.bytes).sum()
            + (PART_BYTES + commonBytes) * parts.size();
    // Check that all parts of the split command fit in the heap together, because small allocations
    // are not checked individually.
    if (bytes > Heap.UNCHECKED_MAX && !Heap.fits(bytes)) {
      throw NoMemoryException.forWork(bytes);
    }
    List<RespWriter> commands = new ArrayList<>();
    for (Part part : parts) {
      RespWriter out = RespWriter.pooled(commonBytes + part.bytes);
      out.array(part.words + request.argc() - end);
      out.bulk(request.buffer(0), request.offset(0), request.length(0));
      commands.add(out);
    }
    for (int i = 1; i < end; i++) {
      commands
          .get(partOfKey[(i - 1) / step])
          .bulk(request.buffer(i), request.offset(i), request.length(i));
    }
    for (int i = end; i < request.argc(); i++) {
      for (RespWriter command : commands) {
        command.bulk(request.buffer(i), request.offset(i), request.length(i));
      }
    }
    parts.forEach(part -> part.command = commands.get(part.number).finish());
    return parts;
  }

  /**
   * Returns the nodes to which a SCRIPT command is sent: the running primaries, and this node even
   * if it is a replica, because keyless scripts run locally.
   */
  private static List<Node> nodesWithScripts(TopologyView view) {
    List<Node> nodes =
        view.topology().nodes().stream()
            .filter(node -> (node.isPrimary() && !node.hasFailed()) || view.isSelf(node))
            .toList();
    return nodes.isEmpty() ? view.topology().slotOwners() : nodes;
  }

  private static byte[] command(Request request, Function<Integer, byte[]> words) {
    RespWriter out = new RespWriter();
    out.array(request.argc());
    for (int i = 0; i < request.argc(); i++) {
      out.bulk(words.apply(i));
    }
    return out.toBytes();
  }

  // ---- SCAN

  private void scan(Topology topology, Request request) {
    int at = cursorArgument(request);
    long cursor = request.isLong(at) ? request.longAt(at) : 0;
    int slot = slotOf(cursor);
    int end = endOfRange(topology, slot);
    Node owner = topology.owner(slot);
    if (owner == null) {
      then.accept(page(end % Slots.COUNT, 0, List.of()));
      return;
    }
    long mark = topology.epoch() % MARKS;
    long own = nodeCursor(cursor, mark);
    byte[] command =
        command(
            request,
            i -> i == at && request.isLong(at) ? Bytes.of(Long.toString(own)) : request.copy(i));
    Consumer<OwnedBytes> answer =
        reply -> {
          if (reply.array()[0] == '-') {
            then.accept(reply);
          } else if (forwarder.newest().epoch() != topology.epoch()) {
            // The topology changed during the SCAN, so keys may have been missed. Return an empty
            // page whose cursor makes the client scan this range again.
            then.accept(page(cursor == 0 ? CURSOR_BASE : cursor, 0, List.of()));
          } else {
            then.accept(continued(reply, mark, end));
          }
        };
    forwarder.send(
        new Call(caller, Kind.LONG, slot, null, true, OwnedBytes.wrap(command), 1, answer),
        topology);
  }

  /** Whether a command continues a SCAN that has gone over several nodes. */
  public static boolean continuesScan(Request request) {
    return isScan(request)
        && request.isLong(cursorArgument(request))
        && request.longAt(cursorArgument(request)) >= CURSOR_BASE;
  }

  /** The cursor follows the name of the command or subcommand. */
  private static int cursorArgument(Request request) {
    return request.command().parent() == null ? 1 : 2;
  }

  private static long clusterCursor(long nodeCursor, long mark) {
    long position = nodeCursor / Slots.COUNT;
    return CURSOR_BASE + (position * MARKS + mark) * Slots.COUNT + slotOf(nodeCursor);
  }

  /** Reverses {@link #clusterCursor}. A cursor of another epoch starts its slot again. */
  private static long nodeCursor(long clusterCursor, long mark) {
    long marked = (Math.max(clusterCursor, CURSOR_BASE) - CURSOR_BASE) / Slots.COUNT;
    long position = marked % MARKS == mark ? marked / MARKS : 0;
    return position * Slots.COUNT + slotOf(clusterCursor);
  }

  private static int slotOf(long cursor) {
    return (int) cursor & Slots.COUNT - 1;
  }

  /** Returns the first slot after the given one that has a different owner. */
  private static int endOfRange(Topology topology, int slot) {
    int end = slot + 1;
    while (end < Slots.COUNT && topology.owner(end) == topology.owner(slot)) {
      end++;
    }
    return end;
  }

  /**
   * Rewrites a node's SCAN reply: substitutes the cluster-wide cursor, and keeps only keys in slots
   * below {@code endSlot}.
   */
  private static OwnedBytes continued(OwnedBytes reply, long mark, int endSlot) {
    int digits = afterLine(reply, afterLine(reply, 0));
    int list = afterLine(reply, digits);
    long next = Bytes.parseLong(reply.array(), digits, list - 2 - digits);
    int first = afterLine(reply, list);
    int end = first;
    int count = 0;
    for (int at = first, after; at < reply.length(); at = after) {
      int name = afterLine(reply, at);
      after = Replies.end(reply.array(), at, reply.length());
      if (Slots.of(reply.array(), name, after - 2 - name) < endSlot) {
        System.arraycopy(reply.array(), at, reply.array(), end, after - at);
        end += after - at;
        count++;
      }
    }
    long cursor =
        next != 0 && slotOf(next) < endSlot ? clusterCursor(next, mark) : endSlot % Slots.COUNT;
    return page(cursor, count, List.of(new Range(reply, first, end)));
  }

  private static OwnedBytes page(long cursor, int count, List<Range> keys) {
    String digits = Long.toString(cursor);
    return join("*2\r\n$" + digits.length() + "\r\n" + digits + "\r\n*" + count, keys);
  }

  // ---- merging

  private static int afterLine(OwnedBytes reply, int from) {
    return Bytes.indexOf(reply.array(), from, reply.length(), '\n') + 1;
  }

  private static long number(OwnedBytes reply) {
    return Bytes.parseLong(reply.array(), 1, afterLine(reply, 0) - 3);
  }

  /**
   * Merges the replies to a scattered command. {@code partOfKey} gives the index of the reply that
   * covers each key.
   */
  private static OwnedBytes merge(Merge merge, List<OwnedBytes> replies, int[] partOfKey) {
    return switch (merge) {
      case ONE_SUCCEEDED ->
          Collections.min(
              replies,
              Comparator.comparing((OwnedBytes reply) -> reply.array()[0] == '-')
                  .thenComparing(reply -> Forwarder.errorOf(reply).startsWith("NOTBUSY")));
      case FIRST -> replies.getFirst();
      case RANDOM -> any(replies);
      case SUM -> sum(replies);
      case MIN -> least(replies);
      case CONCATENATE -> all(replies);
      case KEY_ORDER -> inPlace(replies, partOfKey);
    };
  }

  /**
   * Picks one of the nodes' RANDOMKEY replies, using a hash of the returned keys as the source of
   * randomness.
   */
  private static OwnedBytes any(List<OwnedBytes> replies) {
    List<OwnedBytes> found =
        replies.stream().filter(r -> r.array()[0] == '$' && r.array()[1] != '-').toList();
    return found.isEmpty()
        ? replies.getFirst()
        : found.get(
            Math.floorMod(
                Arrays.deepHashCode(found.stream().map(OwnedBytes::toBytes).toArray()),
                found.size()));
  }

  /** Merges integer replies by taking the minimum, element by element for arrays. */
  private static OwnedBytes least(List<OwnedBytes> replies) {
    List<String[]> lines =
        replies.stream().map(r -> Bytes.string(r.toBytes()).split("\r\n")).toList();
    StringBuilder out = new StringBuilder();
    for (int i = 0; i < lines.getFirst().length; i++) {
      long least = Long.MAX_VALUE;
      for (String[] reply : lines) {
        least = Math.min(least, Long.parseLong(reply[i].substring(1)));
      }
      out.append(lines.getFirst()[i].charAt(0)).append(least).append("\r\n");
    }
    return OwnedBytes.wrap(Bytes.of(out.toString()));
  }

  private static OwnedBytes sum(List<OwnedBytes> replies) {
    RespWriter out = new RespWriter();
    out.integer(replies.stream().mapToLong(ScatterGather::number).sum());
    return out.finish();
  }

  private static OwnedBytes all(List<OwnedBytes> replies) {
    long count = replies.stream().mapToLong(ScatterGather::number).sum();
    return join(
        "*" + count,
        replies.stream()
            .map(reply -> new Range(reply, afterLine(reply, 0), reply.length()))
            .toList());
  }

  /**
   * Merges array replies, as of MGET, so that the elements are in the order of the original keys.
   */
  private static OwnedBytes inPlace(List<OwnedBytes> replies, int[] partOfKey) {
    int[] next = replies.stream().mapToInt(reply -> afterLine(reply, 0)).toArray();
    byte[] head = Bytes.of("*" + partOfKey.length + "\r\n");
    OwnedBytes all =
        allocate(
            head, replies.stream().mapToLong(reply -> reply.length() - afterLine(reply, 0)).sum());
    if (all == null) {
      return NO_MEMORY;
    }
    int at = head.length;
    for (int part : partOfKey) {
      OwnedBytes reply = replies.get(part);
      int length = Replies.end(reply.array(), next[part], reply.length()) - next[part];
      System.arraycopy(reply.array(), next[part], all.array(), at, length);
      next[part] += length;
      at += length;
    }
    return all;
  }

  /**
   * Allocates a buffer that starts with {@code head} and has space for {@code more} bytes. Returns
   * null if memory is short.
   */
  private static @Nullable OwnedBytes allocate(byte[] head, long more) {
    long length = head.length + more;
    byte[] all = length < Integer.MAX_VALUE - 16 ? BufferPool.tryTakeTight((int) length) : null;
    if (all == null) {
      return null;
    }
    System.arraycopy(head, 0, all, 0, head.length);
    return new OwnedBytes(all, (int) length, true);
  }

  private record Range(OwnedBytes reply, int from, int end) {}

  /**
   * Builds a reply from a header line and ranges of other replies. Returns an OOM error if memory
   * is short.
   */
  private static OwnedBytes join(String line, List<Range> ranges) {
    byte[] head = Bytes.of(line + "\r\n");
    OwnedBytes all = allocate(head, ranges.stream().mapToLong(each -> each.end - each.from).sum());
    if (all == null) {
      return NO_MEMORY;
    }
    int at = head.length;
    for (Range each : ranges) {
      System.arraycopy(each.reply.array(), each.from, all.array(), at, each.end - each.from);
      at += each.end - each.from;
    }
    return all;
  }

  /**
   * Collects the replies to all parts of a scattered command, and charges their memory to the
   * client.
   */
  private final class Gathering {
    private final OwnedBytes[] replies;
    private final int[] partOfKey;
    private final Consumer<OwnedBytes> end;
    private final AtomicInteger missing;
    private final AtomicLong heldBytes = new AtomicLong();

    Gathering(int parts, int[] partOfKey, Consumer<OwnedBytes> end) {
      replies = new OwnedBytes[parts];
      missing = new AtomicInteger(parts);
      this.partOfKey = partOfKey;
      this.end = end;
    }

    Consumer<OwnedBytes> part(int i) {
      return reply -> {
        heldBytes.addAndGet(reply.length());
        if (forwarder.hold(reply.length())) {
          replies[i] = reply;
        } else {
          Arrays.fill(replies, NO_MEMORY);
        }
        if (missing.decrementAndGet() == 0) {
          OwnedBytes result = result();
          for (OwnedBytes each : replies) {
            if (each != result) {
              each.release();
            }
          }
          forwarder.release(heldBytes.get());
          end.accept(result);
        }
      };
    }

    private OwnedBytes result() {
      for (OwnedBytes reply : replies) {
        if (reply.array()[0] == '-' && merge != Merge.ONE_SUCCEEDED) {
          return isWrite && isRefusal(reply) ? outcomeOfRefusedWrite(reply) : reply;
        }
      }
      return merge(merge, List.of(replies), partOfKey);
    }

    /**
     * Returns the reply for a scattered write that a node refused. A refusal implies that nothing
     * ran, so it becomes INDOUBT unless all parts were refused.
     */
    private OwnedBytes outcomeOfRefusedWrite(OwnedBytes refusal) {
      OwnedBytes outcome = refusal;
      for (OwnedBytes reply : replies) {
        if (Forwarder.errorOf(reply).equals(Forwarder.IN_DOUBT)) {
          return reply;
        } else if (!isRefusal(reply)) {
          outcome = PARTLY_RUN;
        }
      }
      return outcome;
    }

    private static boolean isRefusal(OwnedBytes reply) {
      return FailoverWait.isOutage(Forwarder.errorOf(reply));
    }
  }
}
