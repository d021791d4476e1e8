package io.hydrion.cluster;

import io.hydrion.execution.Blocking;
import io.hydrion.execution.Request;
import io.hydrion.execution.Timers;
import io.hydrion.model.Command;
import io.hydrion.model.Flags;
import io.hydrion.protocol.Replies;
import io.hydrion.protocol.RespWriter;
import io.hydrion.session.Outlet;
import io.hydrion.session.QueuedCommand;
import io.hydrion.session.Session;
import io.hydrion.session.Transaction;
import io.hydrion.util.Bytes;
import java.util.Set;
import java.util.function.Consumer;
import org.jspecify.annotations.Nullable;

/** Forwards commands from cluster-unaware clients to other nodes. Thread-safe. */
final class Proxy {
  /*
   * A client may continue while other nodes run its commands: its connection reserves a placeholder
   * for each reply, and sends all replies in order. Each node gets a client's commands in order,
   * but different nodes work concurrently. If placeholders are unavailable, or the command may
   * block, the client is suspended until the reply arrives.
   *
   * A node that no longer has the slot says so, and the command is sent to the next one.
   */
  private static final int ATTEMPTS_MAX = 100;
  private static final long RETRY_MS = 20;

  private static final byte[] ASKING = Bytes.of("*1\r\n$6\r\nASKING\r\n");
  private static final byte[] UNREACHABLE =
      Bytes.of("-CLUSTERDOWN The node that has the key cannot be reached\r\n");

  /**
   * Commands that change connection state. Proxy connections are shared, so the client must send
   * these to the right node itself.
   */
  private static final Set<String> STAYING =
      Set.of(
          "asking",
          "auth",
          "client",
          "event.subscribe",
          "hello",
          "monitor",
          "psubscribe",
          "punsubscribe",
          "readonly",
          "readwrite",
          "replconf",
          "ssubscribe",
          "subscribe",
          "sunsubscribe",
          "unsubscribe",
          "watch");

  private final Cluster cluster;
  private final Timers timers;
  private volatile boolean isOn;
  private volatile boolean maySplit;
  private final @Nullable Courier courier;

  Proxy(Cluster cluster, Timers timers, @Nullable Courier courier) {
    this.courier = courier;
    this.cluster = cluster;
    this.timers = timers;
  }

  void setOn(boolean value) {
    isOn = value;
  }

  void setMaySplit(boolean value) {
    maySplit = value;
  }

  /** Whether a client relies on the nodes to route its commands. */
  boolean serves(Session s) {
    return isOn && courier != null && !s.knowsCluster() && s.peer() == Session.Peer.CLIENT;
  }

  boolean mayPassOn(Request q, String refusal) {
    return serves(q.session()) && refusal.startsWith("MOVED ");
  }

  /** Sends a refused command to the node that can run it; false when none can. */
  boolean passOn(Request q, String refusal) {
    Session s = q.session();
    if (!serves(s)) {
      return false;
    } else if (refusal.equals(SlotGuard.CROSS_SLOT)
        && Spread.canRun(q, maySplit)
        && !s.isInTransaction()) {
      Spread.run(this, cluster.view().topology(), q, delivery(q, false));
      return true;
    }
    boolean asks = refusal.startsWith("ASK ");
    boolean isTransaction = q.command().has(Flags.LOCKS_QUEUED);
    if ((!asks && !refusal.startsWith("MOVED ") && !refusal.startsWith("TRYAGAIN "))
        || (s.isInTransaction() && (!isTransaction || s.watchedKeys() > 0))
        || stays(q)) {
      return false;
    }
    int[] found = {0};
    q.route((each, i) -> found[0] = each.slot(i));
    int slot = found[0];
    RespWriter commands = new RespWriter();
    int count = write(q, commands);
    boolean mayWait = q.command().has(Flags.BLOCKING);
    Errand errand =
        new Errand(Caller.of(s), slot, mayWait, commands.toBytes(), count, delivery(q, mayWait));
    errand.send(asks);
    return true;
  }

  private static boolean stays(Request q) {
    Transaction t = q.session().transaction();
    return stays(q.command())
        || (t != null && t.commands().stream().anyMatch(queued -> stays(queued.command())));
  }

  private static boolean stays(Command command) {
    Command parent = command.parent();
    return STAYING.contains((parent == null ? command : parent).name());
  }

  /** Ends the wait for replies from nodes that have failed, or have another address now. */
  void disconnectFailed(Topology before, Topology next) {
    for (Node old : before.nodes()) {
      Node node = next.node(old.id());
      if (courier != null
          && node != null
          && (node.hasFailed()
              ? !old.hasFailed()
              : !node.info().host().equals(old.info().host()))) {
        courier.disconnect(old.info());
      }
    }
  }

  /** Writes a command, or all of a transaction; returns how many there are. */
  private static int write(Request q, RespWriter out) {
    Transaction t = q.session().transaction();
    if (t == null) {
      q.writeTo(out);
      return 1;
    }
    out.array(1);
    out.bulk("MULTI");
    t.commands().forEach(command -> write(command, out));
    q.writeTo(out);
    return t.size() + 2;
  }

  private static void write(QueuedCommand command, RespWriter out) {
    out.array(command.offsets().length);
    for (int i = 0; i < command.offsets().length; i++) {
      out.bulk(command.bytes(), command.offsets()[i], command.lengths()[i]);
    }
  }

  /** Moves a blocked client's wait to the node that now has the slot. */
  void passOnWaiting(Session s, QueuedCommand command, int slot) {
    RespWriter out = new RespWriter();
    write(command, out);
    Consumer<byte[]> then = reply -> Blocking.release(s, reply, 0, null);
    new Errand(Caller.of(s), slot, true, out.toBytes(), 1, then).send(false);
  }

  /**
   * Where the reply to a client's command goes; the client is suspended until then if necessary.
   */
  private static Consumer<byte[]> delivery(Request q, boolean mayWait) {
    Session s = q.session();
    boolean isMuted = q.worker().out().isMuted();
    Outlet.Place place = mayWait || isMuted ? null : s.outlet().reserve();
    if (place != null) {
      return place::fill;
    }
    s.setHalt(Session.Halt.BLOCKED);
    return reply -> Blocking.release(s, reply, 0, null);
  }

  /** Sends a command of a client to all other nodes without waiting. */
  void spread(Request q) {
    Courier current = courier;
    if (current == null || q.session().peer() != Session.Peer.CLIENT) {
      return;
    }
    RespWriter command = new RespWriter();
    q.writeTo(command);
    View view = cluster.view();
    for (Node node : view.topology().nodes()) {
      if (!view.isSelf(node) && !node.hasFailed()) {
        ask(Caller.of(q.session()), node, command.toBytes(), reply -> {});
      }
    }
  }

  /** Sends a command to a node, whatever its slots; null: there was no reply. */
  void ask(Caller caller, Node node, byte[] command, Consumer<byte[]> then) {
    Courier current = courier;
    assert current != null;
    current.send(
        caller,
        node.info(),
        false,
        command,
        1,
        reply -> then.accept(reply == null ? UNREACHABLE : reply));
  }

  /** Sends a command to the node that has a slot. */
  void ask(Caller caller, int slot, byte[] command, Consumer<byte[]> then) {
    new Errand(caller, slot, false, command, 1, then).send(false);
  }

  /** Commands on their way to the node that has their slot. */
  private final class Errand {
    private final Caller caller;
    private final int slot;
    private final boolean mayWait;
    private final byte[] commands;
    private final int count;
    private final Consumer<byte[]> then;
    private int attempts;

    Errand(
        Caller caller,
        int slot,
        boolean mayWait,
        byte[] commands,
        int count,
        Consumer<byte[]> then) {
      this.caller = caller;
      this.slot = slot;
      this.mayWait = mayWait;
      this.commands = commands;
      this.count = count;
      this.then = then;
    }

    void send(boolean asks) {
      Topology topology = cluster.view().topology();
      Node to = asks ? topology.target(slot) : topology.owner(slot);
      Courier current = courier;
      if (to == null || current == null) {
        then.accept(UNREACHABLE);
        return;
      }
      byte[] bytes = asks ? Bytes.concat(ASKING, commands) : commands;
      int all = asks ? count + 1 : count;
      current.send(caller, to.info(), mayWait, bytes, all, this::take);
    }

    private void take(byte @Nullable [] reply) {
      if (reply == null) {
        then.accept(UNREACHABLE);
      } else if (reply[0] == '-' && attempts < ATTEMPTS_MAX && Replies.hasCode(reply, "ASK")) {
        attempts++;
        send(true);
      } else if (reply[0] == '-'
          && attempts < ATTEMPTS_MAX
          && (Replies.hasCode(reply, "MOVED") || Replies.hasCode(reply, "TRYAGAIN"))) {
        attempts++;
        var unused = timers.after(attempts == 1 ? 0 : RETRY_MS, () -> send(false));
      } else {
        then.accept(reply);
      }
    }
  }
}
