package io.hydrion.cluster;

import io.hydrion.cluster.topology.Node;
import io.hydrion.cluster.topology.Topology;
import io.hydrion.execution.session.ClientMemory;
import io.hydrion.execution.session.ClusterState;
import io.hydrion.execution.session.Session;
import io.hydrion.memory.Copies;
import io.hydrion.memory.NoMemoryException;
import io.hydrion.memory.OwnedBytes;
import io.hydrion.protocol.Errors;
import io.hydrion.protocol.Replies;
import io.hydrion.protocol.RespWriter;
import io.hydrion.util.Bytes;
import io.hydrion.util.Scheduler;
import java.util.ArrayList;
import java.util.Arrays;
import java.util.List;
import java.util.Map;
import java.util.concurrent.CompletableFuture;
import java.util.concurrent.ConcurrentHashMap;
import java.util.concurrent.atomic.AtomicInteger;
import java.util.concurrent.atomic.AtomicLong;
import java.util.function.Consumer;
import java.util.function.Supplier;
import org.jspecify.annotations.Nullable;

/** Sends one client's commands to the nodes that own their slots, in order. Thread-safe. */
final class Forwarder implements ClusterState.Forwarding {
  /*
   * Commands on one slot must not overtake each other while the slot moves. Three rules ensure it:
   *
   *   - All commands in flight were routed by the same topology, so those on one slot take the same
   *     way. When the topology changes, the client's next command waits for their replies.
   *   - A node does not redirect a command before it knows that topology (see SlotInterceptor). So once it
   *     has redirected one, it also redirects the following ones on that slot.
   *   - Redirected commands are sent again together, when all others have their replies.
   */
  private static final int ATTEMPTS_MAX = 100;
  private static final long RETRY_MILLIS = 20;

  /** The client's next command waits while its earlier ones take this much memory. */
  private static final long IN_FLIGHT_BYTES_MAX = 1 << 20;

  /** What a call takes besides its commands. */
  private static final int CALL_BYTES = 256;

  private static final byte[] ASKING = RespWriter.command("ASKING");
  private static final byte[] UNWATCH = RespWriter.command("UNWATCH");
  private static final byte[] UNBLOCKED = Bytes.of(":1\r\n");
  static final byte[] NO_MEMORY = Bytes.of("-" + Errors.OUT_OF_MEMORY + "\r\n");
  private static final byte[] UNREACHABLE =
      Bytes.of("-CLUSTERDOWN The node that has the key cannot be reached\r\n");

  /** What a command needs from its connection. */
  enum Kind {
    /** Nothing: it takes constant time. */
    BRIEF,
    /** No other client must wait behind it. */
    LONG,
    /** It may block the connection. */
    BLOCKING,
    /** EXEC must use the same connection. */
    WATCH;

    boolean isPooled() {
      return this == BRIEF || this == LONG;
    }
  }

  /**
   * A command, or a transaction.
   *
   * @param count the number of commands
   * @param then gets the reply to the last one
   */
  record Call(
      ForwardedClient caller,
      Kind kind,
      int slot,
      OwnedBytes commands,
      int count,
      Consumer<OwnedBytes> then) {
    /** One long command. */
    Call(ForwardedClient caller, int slot, OwnedBytes command, Consumer<OwnedBytes> then) {
      this(caller, Kind.LONG, slot, command, 1, then);
    }

    Call by(ForwardedClient other) {
      return new Call(other, kind, slot, commands, count, then);
    }

    long bytes() {
      return (long) CALL_BYTES + commands.array().length;
    }
  }

  private record Redirect(Call call, boolean asks) {}

  private record Watch(ForwardingTransport.Link link, int slot) {}

  private final Session session;
  private final ForwardingTransport transport;
  private final Supplier<Topology> newest;
  private final Scheduler timers;
  private final ClientMemory memory;
  private final AtomicLong heldBytes = new AtomicLong();
  private volatile @Nullable Watch watch;

  /**
   * How many waits {@link #checkPermissions} may end. A late attempt ends the client's next one.
   */
  private final AtomicInteger ownUnblocks = new AtomicInteger();

  /** The connections on which the client is blocked. */
  private final Map<ForwardingTransport.Link, Node> waits = new ConcurrentHashMap<>();

  /** The command on keys that the client is blocked in; null: none. */
  private volatile @Nullable Call blocked;

  private volatile boolean hasWritten;
  private volatile boolean isClosed;

  // Guarded by this.
  private final List<Redirect> redirects = new ArrayList<>();
  private long epoch;
  private int inFlight;
  private int attempts;
  private boolean isPostponed;

  Forwarder(
      Session session,
      ForwardingTransport transport,
      Supplier<Topology> newest,
      Scheduler timers,
      ClientMemory memory) {
    this.memory = memory;
    this.session = session;
    this.transport = transport;
    this.newest = newest;
    this.timers = timers;
  }

  /** Whether any write of the client has gone to another node. */
  boolean hasWritten() {
    return hasWritten;
  }

  void recordWrite() {
    hasWritten = true;
  }

  /** The newest topology that this node knows. */
  Topology newest() {
    return newest.get();
  }

  // ---- memory

  @Override
  public long heldBytes() {
    return heldBytes.get();
  }

  /** Whether no further command should be sent before the earlier ones have their replies. */
  boolean isFull() {
    return heldBytes.get() >= IN_FLIGHT_BYTES_MAX;
  }

  /** Counts part of a reply until {@link #release}; false if the client will never get it. */
  boolean hold(long bytes) {
    if (heldBytes.addAndGet(bytes) >= IN_FLIGHT_BYTES_MAX) {
      memory.update(session);
    }
    return !isClosed && !session.isCutOff();
  }

  void release(long bytes) {
    heldBytes.addAndGet(-bytes);
  }

  // ---- order

  /** Whether all commands have their replies. */
  synchronized boolean isIdle() {
    return inFlight == 0 && redirects.isEmpty();
  }

  /** Whether a command that is routed by this topology cannot overtake one on its slot. */
  synchronized boolean keepsOrder(Topology topology) {
    return isIdle() || (epoch == topology.epoch() && attempts == 0 && redirects.isEmpty());
  }

  /** Makes the client's current command run again when all earlier ones have their replies. */
  void postpone() {
    session.setHalt(Session.Halt.POSTPONED);
    synchronized (this) {
      if (!isIdle()) {
        isPostponed = true;
        return;
      }
    }
    session.output().resume();
  }

  // ---- sending

  /**
   * Sends a call to the owner of its slot, and follows redirections.
   *
   * @param asks whether to start with the node that imports the slot
   */
  void send(Call call, Topology topology, boolean asks) {
    synchronized (this) {
      epoch = topology.epoch();
      inFlight++;
    }
    boolean unused = hold(call.bytes());
    transmit(call, topology, asks);
  }

  private void transmit(Call call, Topology topology, boolean asks) {
    Node target = asks ? topology.target(call.slot) : null;
    Node to = target == null ? topology.owner(call.slot) : target;
    if (to == null) {
      take(call, null);
      return;
    }
    OwnedBytes commands;
    try {
      commands =
          target == null ? call.commands : Copies.make(call.bytes(), () -> asking(call.commands));
    } catch (NoMemoryException e) {
      take(call, OwnedBytes.wrap(NO_MEMORY));
      return;
    }
    int count = target == null ? call.count : call.count + 1;
    if (call.kind.isPooled()) {
      transport
          .pooled(call.caller, to, call.kind == Kind.BRIEF)
          .send(call.caller, topology.epoch(), commands, count, reply -> take(call, reply));
      if (isClosed) {
        close();
      }
      return;
    }
    ForwardingTransport.Link link = transport.dedicated(call.caller, to);
    if (call.kind == Kind.BLOCKING) {
      waits.put(link, to);
      blocked = call;
      checkPermissions();
    }
    if (isClosed) {
      close(); // a blocking command must not take an element for nobody
    }
    link.send(
        call.caller,
        topology.epoch(),
        commands,
        count,
        reply -> {
          if (call.kind == Kind.WATCH && reply != null && reply.array()[0] == '+') {
            watched(new Watch(link, call.slot));
          }
          if (call.kind == Kind.BLOCKING) {
            waits.remove(link);
            blocked = null;
          }
          if (reply != null && hasCode(reply, "UNBLOCKED") && takeOwnUnblock()) {
            transmit(call.by(ForwardedClient.of(session)), topology, asks);
          } else {
            take(call, reply);
          }
        });
  }

  private static OwnedBytes asking(OwnedBytes commands) {
    byte[] both = Arrays.copyOf(ASKING, ASKING.length + commands.length());
    System.arraycopy(commands.array(), 0, both, ASKING.length, commands.length());
    return OwnedBytes.wrap(both);
  }

  private static boolean hasCode(OwnedBytes reply, String code) {
    return reply.array()[0] == '-' && Replies.hasCode(reply.array(), code);
  }

  private static boolean isRedirection(OwnedBytes reply) {
    return reply.array()[0] == '-'
        && Proxy.isRedirection(Bytes.string(reply.array(), 1, reply.length() - 1));
  }

  /** The error of a script comes with a second minus sign. */
  private static OwnedBytes unescape(OwnedBytes reply) {
    byte[] a = reply.array();
    return a[0] == '-' && a[1] == '-'
        ? OwnedBytes.wrap(Arrays.copyOfRange(a, 1, reply.length()))
        : reply;
  }

  private void take(Call call, @Nullable OwnedBytes received) {
    OwnedBytes reply = received == null ? OwnedBytes.wrap(UNREACHABLE) : received;
    boolean isFinal;
    boolean resumes = false;
    synchronized (this) {
      isFinal = !isRedirection(reply) || attempts >= ATTEMPTS_MAX;
      if (!isFinal) {
        redirects.add(new Redirect(call, hasCode(reply, "ASK")));
      }
      inFlight--;
      if (isIdle()) {
        attempts = 0;
        resumes = isPostponed;
        isPostponed = false;
      } else if (inFlight == 0) {
        var unused = timers.after(Math.min(attempts++, RETRY_MILLIS), this::sendAgain);
      }
    }
    if (isFinal) {
      release(call.bytes());
      if (received != null) { // a link that has failed may still be reading them
        call.commands.release();
      }
      call.then.accept(unescape(reply));
    }
    if (resumes) {
      session.output().resume();
    }
  }

  private void sendAgain() {
    List<Redirect> round;
    synchronized (this) {
      round = List.copyOf(redirects);
      redirects.clear();
      inFlight += round.size();
    }
    Topology topology = newest.get();
    round.forEach(each -> transmit(each.call, topology, each.asks));
  }

  /** Sends a command to a node, whatever its slots. The client must wait for the reply. */
  void ask(
      ForwardedClient caller, Node node, boolean mayBlock, byte[] command, Consumer<byte[]> then) {
    Consumer<byte @Nullable []> answer = reply -> then.accept(reply == null ? UNREACHABLE : reply);
    if (!mayBlock) {
      // The other node may not know the client's store yet.
      long known = caller.database() == 0 ? 0 : newest().epoch();
      transport.pooled(caller, node, false).send(caller, known, command, 1, answer);
      return;
    }
    ForwardingTransport.Link link = transport.dedicated(caller, node);
    waits.put(link, node);
    link.send(
        caller,
        0,
        command,
        1,
        reply -> {
          waits.remove(link);
          answer.accept(reply);
        });
  }

  @Override
  public boolean isBlocked() {
    return !waits.isEmpty();
  }

  // ---- watched keys

  /** The slot of the keys that the client watches on another node; negative if there are none. */
  int watchedSlot() {
    Watch current = watch;
    return current == null ? -1 : current.slot;
  }

  private void watched(Watch next) {
    if (watch instanceof Watch before && before.link != next.link) {
      unwatch();
      session.watched().setDirty(true); // changes to the earlier keys may have gone unnoticed
    }
    watch = next;
  }

  /** Sends a transaction to the node that watches its keys. It fails if they have moved since. */
  void exec(Call call) {
    Watch current = watch;
    watch = null;
    if (current == null || current.link.isClosed()) {
      call.then.accept(aborted(call.caller));
      return;
    }
    current.link.send(
        call.caller,
        0,
        call.commands,
        call.count,
        reply -> {
          if (reply == null) {
            call.then.accept(OwnedBytes.wrap(UNREACHABLE));
          } else {
            call.commands.release();
            call.then.accept(isRedirection(reply) ? aborted(call.caller) : reply);
          }
        });
  }

  /** The reply to EXEC when a watched key has changed. */
  static OwnedBytes aborted(ForwardedClient caller) {
    return OwnedBytes.wrap(Bytes.of(caller.isResp3() ? "_\r\n" : "*-1\r\n"));
  }

  @Override
  public void unwatch() {
    Watch current = watch;
    watch = null;
    if (current != null) {
      current.link.send(asNode(), 0, UNWATCH, 1, reply -> {});
    }
  }

  @Override
  public CompletableFuture<byte[]> unblock(boolean withError) {
    CompletableFuture<byte[]> result = CompletableFuture.completedFuture(Bytes.of(":0\r\n"));
    for (Map.Entry<ForwardingTransport.Link, Node> wait : List.copyOf(waits.entrySet())) {
      String id = Long.toString(wait.getKey().clientId());
      byte[] command = RespWriter.command("CLIENT", "UNBLOCK", id, withError ? "ERROR" : "TIMEOUT");
      CompletableFuture<byte[]> reply = new CompletableFuture<>();
      ask(asNode(), wait.getValue(), false, command, reply::complete);
      result =
          result.thenCombine(reply, (old, next) -> Arrays.equals(next, UNBLOCKED) ? next : old);
    }
    return result;
  }

  /** Ends the wait, which may not have begun yet; the command is then sent again. */
  @Override
  public void checkPermissions() {
    if (blocked instanceof Call call && !isClosed && hasOldRules(call)) {
      ownUnblocks.incrementAndGet();
      var unused =
          unblock(true)
              .thenAccept(
                  reply -> {
                    if (!Arrays.equals(reply, UNBLOCKED)) {
                      takeOwnUnblock();
                    }
                    var unusedTimer = timers.after(RETRY_MILLIS, this::checkPermissions);
                  });
    }
  }

  private boolean takeOwnUnblock() {
    return ownUnblocks.getAndUpdate(count -> Math.max(0, count - 1)) > 0;
  }

  private boolean hasOldRules(Call call) {
    return call.caller.rules() != ForwardedClient.of(session).rules();
  }

  private ForwardedClient asNode() {
    return ForwardedClient.node(session.output(), false);
  }

  @Override
  public void close() {
    isClosed = true;
    transport.forget(session.output());
  }
}
