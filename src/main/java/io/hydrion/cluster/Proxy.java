package io.hydrion.cluster;

import io.hydrion.cluster.Forwarder.Call;
import io.hydrion.cluster.Forwarder.Kind;
import io.hydrion.execution.Blocking;
import io.hydrion.execution.Request;
import io.hydrion.execution.Timers;
import io.hydrion.model.Command;
import io.hydrion.model.Flags;
import io.hydrion.protocol.RespWriter;
import io.hydrion.session.Outlet;
import io.hydrion.session.QueuedCommand;
import io.hydrion.session.Session;
import io.hydrion.session.Transaction;
import io.hydrion.util.Bytes;
import java.util.BitSet;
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
   */
  private static final byte[] CROSS_SLOT = Bytes.of("-" + SlotGuard.CROSS_SLOT + "\r\n");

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
          "restore-asking", // MIGRATE would get its own key back, and then delete it
          "ssubscribe",
          "subscribe",
          "sunsubscribe",
          "unsubscribe");

  private final Cluster cluster;
  private final Timers timers;
  private volatile boolean isOn;
  private volatile boolean maySplit;

  /** How the address of the port for cluster clients ends; null: it serves all clients. */
  private volatile @Nullable String directPort;

  private final @Nullable Courier courier;

  Proxy(Cluster cluster, Timers timers, @Nullable Courier courier) {
    this.courier = courier;
    this.cluster = cluster;
    this.timers = timers;
  }

  void setOn(boolean value) {
    isOn = value;
  }

  /** Stops forwarding for the clients of one TCP port. */
  void exclude(int port) {
    directPort = ":" + port;
  }

  void setMaySplit(boolean value) {
    maySplit = value;
  }

  /** Whether a client relies on the nodes to route its commands. */
  boolean serves(Session s) {
    String direct = directPort;
    return isOn
        && courier != null
        && !s.knowsCluster()
        && s.peer() == Session.Peer.CLIENT
        && (direct == null || !s.localAddress().endsWith(direct));
  }

  /** Whether a refused command may be queued, so that EXEC decides for the whole transaction. */
  boolean mayPassOn(Request q, String refusal) {
    return q.session().peer() == Session.Peer.NODE
        || (serves(q.session()) && isRedirection(refusal));
  }

  static boolean isRedirection(String refusal) {
    return refusal.startsWith("MOVED ")
        || refusal.startsWith("ASK ")
        || refusal.startsWith("TRYAGAIN ");
  }

  /** The forwarder of a client that this proxy {@link #serves}. */
  Forwarder forwarder(Session s) {
    if (s.forwarding() instanceof Forwarder known) {
      return known;
    }
    assert courier != null;
    Forwarder made = new Forwarder(s, courier, () -> cluster.view().topology(), timers);
    s.setForwarding(made);
    return made;
  }

  /** Runs a client's current command again in a moment. */
  void postponeBriefly(Session s) {
    s.setHalt(Session.Halt.POSTPONED);
    var unused = timers.after(1, s.outlet()::resume);
  }

  /** Sends a refused command to the node that can run it; false when none can. */
  boolean passOn(Request q, String refusal) {
    Session s = q.session();
    if (!serves(s) || (s.isInTransaction() && !q.command().has(Flags.LOCKS_QUEUED)) || stays(q)) {
      return false;
    }
    Forwarder forwarder = forwarder(s);
    boolean isCrossing = refusal.equals(SlotGuard.CROSS_SLOT);
    boolean isWatched =
        s.isInTransaction() && (forwarder.watchedSlot() >= 0 || s.watchedKeys() > 0);
    if (isCrossing ? !isWatched && !Spread.canRun(q, maySplit) : !isRedirection(refusal)) {
      return false;
    } else if (!q.command().has(Flags.READONLY)) {
      forwarder.noteWrite();
    }
    if (!isCrossing && !isWatched) {
      forward(q, forwarder, refusal.startsWith("ASK "));
    } else if (!forwarder.isIdle()) {
      forwarder.postpone();
    } else if (isWatched) {
      execWatched(q, forwarder);
    } else {
      Spread.run(forwarder, cluster.view(), q, delivery(q, true));
    }
    return true;
  }

  private void forward(Request q, Forwarder forwarder, boolean asks) {
    View view = cluster.view();
    Topology topology = view.topology();
    int[] found = {0};
    q.route((each, i) -> found[0] = each.slot(i));
    int slot = found[0];
    Kind kind =
        q.command().name().equals("watch")
            ? Kind.WATCH
            : q.command().has(Flags.BLOCKING) ? Kind.BLOCKING : Kind.BRIEF;
    // In these cases, the client's other commands on the slot may take another path.
    boolean isAlone =
        kind != Kind.BRIEF || topology.target(slot) != null || view.isSelf(topology.owner(slot));
    if (isAlone ? !forwarder.isIdle() : !forwarder.keepsOrder(topology)) {
      forwarder.postpone();
    } else if (kind == Kind.WATCH
        && forwarder.watchedSlot() >= 0
        && forwarder.watchedSlot() != slot) {
      delivery(q, true).accept(CROSS_SLOT);
    } else {
      forwarder.send(call(q, kind, slot, isAlone), topology, asks);
    }
  }

  /** Ends a transaction whose keys or watched keys are on another node. */
  private static void execWatched(Request q, Forwarder forwarder) {
    Session s = q.session();
    BitSet slots = new BitSet();
    q.route((each, i) -> slots.set(each.slot(i)));
    if (forwarder.watchedSlot() >= 0) {
      slots.set(forwarder.watchedSlot());
    }
    Call call = call(q, Kind.WATCH, slots.nextSetBit(0), true);
    if (slots.cardinality() > 1 || !s.watchesOnly(call.slot())) {
      call.then().accept(CROSS_SLOT);
    } else if (s.watchedKeys() > 0 || s.isDirty()) { // the slot has moved since WATCH
      call.then().accept(Forwarder.aborted(call.caller()));
    } else {
      forwarder.exec(call);
    }
  }

  private static Call call(Request q, Kind kind, int slot, boolean suspends) {
    RespWriter commands = new RespWriter();
    int count = write(q, commands);
    return new Call(
        Caller.of(q.session()), kind, slot, commands.toBytes(), count, delivery(q, suspends));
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
    Call call = new Call(Caller.of(s), Kind.BLOCKING, slot, out.toBytes(), 1, then);
    forwarder(s).send(call, cluster.view().topology(), false);
  }

  /**
   * Where the reply to a client's command goes; the client is suspended until then if necessary.
   */
  private static Consumer<byte[]> delivery(Request q, boolean suspends) {
    Session s = q.session();
    boolean isMuted = q.worker().out().isMuted();
    Outlet.Place place = suspends || isMuted ? null : s.outlet().reserve();
    if (place != null) {
      return place::fill;
    }
    s.setHalt(Session.Halt.BLOCKED);
    return reply -> Blocking.release(s, reply, 0, null);
  }

  /** Sends a command of a client to all other nodes without waiting. */
  void spread(Request q) {
    Courier current = courier;
    Session.Peer peer = q.session().peer();
    // Outside a forwarded transaction, what a node sends is a copy that it spreads itself.
    if (current == null
        || !(peer == Session.Peer.CLIENT || (peer == Session.Peer.NODE && q.isNested()))) {
      return;
    }
    RespWriter command = new RespWriter();
    q.writeTo(command);
    byte[] bytes = command.toBytes();
    Caller caller = Caller.of(q.session());
    View view = cluster.view();
    for (Node node : view.topology().nodes()) {
      if (!view.isSelf(node) && !node.hasFailed()) {
        current.link(caller, node.info(), false).send(caller, 0, bytes, 1, reply -> {});
      }
    }
  }
}
