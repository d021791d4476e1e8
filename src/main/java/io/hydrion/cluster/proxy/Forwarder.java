package io.hydrion.cluster.proxy;

import static io.hydrion.cluster.proxy.ForwardingTransport.NOT_SENT;

import io.hydrion.cluster.topology.Node;
import io.hydrion.cluster.topology.Topology;
import io.hydrion.execution.session.ClientMemory;
import io.hydrion.execution.session.ClientWait;
import io.hydrion.execution.session.ClusterState;
import io.hydrion.execution.session.InterruptedRead;
import io.hydrion.execution.session.Session;
import io.hydrion.memory.OwnedBytes;
import io.hydrion.protocol.Errors;
import io.hydrion.protocol.Replies;
import io.hydrion.protocol.RespWriter;
import io.hydrion.util.Bytes;
import io.hydrion.util.Scheduler;
import java.util.ArrayList;
import java.util.Arrays;
import java.util.Comparator;
import java.util.HashMap;
import java.util.List;
import java.util.Map;
import java.util.Objects;
import java.util.concurrent.CompletableFuture;
import java.util.concurrent.ConcurrentHashMap;
import java.util.concurrent.atomic.AtomicBoolean;
import java.util.concurrent.atomic.AtomicInteger;
import java.util.concurrent.atomic.AtomicLong;
import java.util.function.Consumer;
import java.util.function.Function;
import java.util.function.Supplier;
import org.jspecify.annotations.Nullable;

/** Sends one client's commands to the nodes that own their slots, in order. Thread-safe. */
public final class Forwarder implements ClusterState.Forwarding {
  /*
   * Commands on one slot must not overtake each other while the slot moves. Three rules ensure it:
   *
   *   - All commands in flight were routed by the same topology, so those on one slot take the same
   *     way. When the topology changes, the client's next command waits for their replies.
   *   - A node does not redirect a command before it knows that topology (see SlotInterceptor). So once it
   *     has redirected one, it also redirects the following ones on that slot.
   *   - Redirected commands are sent again together, when all others have their replies.
   *
   * During a failover, a command is held and sent again if it has certainly not run, or only reads.
   * A node that refuses one command may accept the next, so two more rules keep the order:
   *
   *   - Only the oldest held command is tried. The others follow once it has run.
   *   - A held command fails if a later one may have run on the same node.
   */
  private static final int ATTEMPTS_MAX = 100;
  private static final long RETRY_MILLIS = 20;

  /**
   * The delay before other nodes are told that a client has left. Telling them costs a connection,
   * and most commands have their replies by then.
   */
  private static final long TELL_MILLIS = 50;

  /**
   * The number of broken connections after which a forwarded read is no longer retried. The read
   * itself may be the cause, for example if its reply does not fit in memory.
   */
  private static final int BROKEN_LINKS_MAX = 3;

  /** A client's next command waits while its in-flight forwarded commands use this much memory. */
  private static final long IN_FLIGHT_BYTES_MAX = 1 << 20;

  /** The estimated memory overhead of a forwarded call, excluding its command bytes. */
  private static final int CALL_BYTES = 256;

  private static final byte[] UNWATCH = RespWriter.command("UNWATCH");
  private static final byte[] UNBLOCKED = Bytes.of(":1\r\n");
  static final byte[] NO_MEMORY = Bytes.of("-" + Errors.OUT_OF_MEMORY + "\r\n");

  /**
   * The error for a forwarded command whose outcome is unknown. It is not CLUSTERDOWN, which some
   * client libraries retry automatically.
   */
  public static final String IN_DOUBT =
      "INDOUBT The connection to the other node broke. The command may or may not have run";

  private static final OwnedBytes NO_REPLY = OwnedBytes.wrap(Bytes.of("-" + IN_DOUBT + "\r\n"));

  /** The kind of connection that a forwarded command needs. */
  enum Kind {
    /** A constant-time command, which can share a pooled connection with other clients. */
    FAST,
    /** A possibly slow command, behind which no other client's commands may be queued. */
    LONG,
    /** A blocking command, which needs a dedicated connection. */
    BLOCKING,
    /** A WATCH, which needs a dedicated connection that the later EXEC also uses. */
    WATCH;

    boolean isPooled() {
      return this == FAST || this == LONG;
    }
  }

  /**
   * A command or transaction to forward.
   *
   * @param route chooses the destination each time that the call is sent; null: the slot's owner
   * @param isRepeatable whether running it twice is harmless
   * @param count the number of commands
   * @param then receives the reply to the last command
   */
  record Call(
      ForwardedClient caller,
      Kind kind,
      int slot,
      @Nullable Function<Topology, @Nullable Node> route,
      boolean isRepeatable,
      OwnedBytes commands,
      int count,
      Consumer<OwnedBytes> then) {
    Call with(ForwardedClient otherCaller, OwnedBytes otherCommands) {
      return new Call(otherCaller, kind, slot, route, isRepeatable, otherCommands, count, then);
    }

    long bytes() {
      return (long) CALL_BYTES + commands.array().length;
    }

    @Nullable Node destination(Topology topology) {
      return route == null ? topology.owner(slot) : route.apply(topology);
    }
  }

  /**
   * A forwarded call that has no final reply yet. Only the thread that is sending it or handling
   * its reply may access it.
   */
  private static final class Pending {
    /**
     * The call's sequence number among the client's commands. The parts of a split command share
     * one number.
     */
    final long order;

    Call call;

    /** The ID of the node that the call was last routed to. */
    String node = "";

    /** While the call is held for a failover, the error to return if the wait times out. */
    @Nullable OwnedBytes refusal;

    /**
     * The number of connections that broke while carrying this call. They may still be reading its
     * command buffer.
     */
    int brokenLinks;

    Pending(long order, Call call) {
      this.order = order;
      this.call = call;
    }
  }

  private record Watch(ForwardingTransport.Link link, int slot) {}

  private final Session session;
  private final ForwardingTransport transport;
  private final Supplier<Topology> newest;
  private final Scheduler timers;
  private final ClientMemory memory;
  private final FailoverWait failover;
  private final AtomicLong heldBytes = new AtomicLong();
  private volatile @Nullable Watch watch;

  /**
   * The number of outstanding unblock requests sent by {@link #checkPermissions}. A request that
   * arrives late unblocks the client's next blocking command instead.
   */
  private final AtomicInteger ownUnblocks = new AtomicInteger();

  /** The connections to other nodes on which the client's forwarded command is blocked. */
  private final Map<ForwardingTransport.Link, Node> waits = new ConcurrentHashMap<>();

  /** The forwarded command in which the client is blocked on keys, or null. */
  private volatile @Nullable Call blocked;

  private volatile boolean hasWritten;
  private volatile boolean isClosed;
  private final AtomicBoolean isTelling = new AtomicBoolean();

  /**
   * The client's wait for a failover; null unless its oldest command has hit an outage. Changed
   * under this object's lock.
   */
  private volatile FailoverWait.@Nullable Wait wait;

  // The following fields are guarded by this.
  private final List<Pending> retries = new ArrayList<>();

  /**
   * For each node ID, the sequence number of the last call that may have run on that node while
   * other calls were held.
   */
  private final Map<String, Long> lastRun = new HashMap<>();

  private long sent;
  private boolean isRetrying;
  private long epoch;
  private int inFlight;
  private int attempts;
  private @Nullable ClientWait postponed;

  Forwarder(
      Session session,
      ForwardingTransport transport,
      Supplier<Topology> newest,
      Scheduler timers,
      ClientMemory memory,
      FailoverWait failover) {
    this.failover = failover;
    this.memory = memory;
    this.session = session;
    this.transport = transport;
    this.newest = newest;
    this.timers = timers;
  }

  /** Whether the client has a blocking command on another node. */
  public boolean isBlocked() {
    return blocked != null;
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

  // ---- memory accounting

  @Override
  public long heldBytes() {
    return heldBytes.get();
  }

  /**
   * Whether the client's forwarded commands have reached their memory limit, so that further
   * commands must wait for replies.
   */
  boolean isFull() {
    return heldBytes.get() >= IN_FLIGHT_BYTES_MAX;
  }

  /**
   * Charges bytes of a forwarded command or reply to the client until {@link #release}. Returns
   * false if the client has been disconnected.
   */
  boolean hold(long bytes) {
    if (heldBytes.addAndGet(bytes) >= IN_FLIGHT_BYTES_MAX) {
      memory.update(session);
    }
    return !isClosed && !session.isCutOff();
  }

  void release(long bytes) {
    heldBytes.addAndGet(-bytes);
  }

  // ---- command ordering

  /** Whether all of the client's forwarded commands have been answered. */
  public synchronized boolean isIdle() {
    return inFlight == 0 && !isRetrying;
  }

  /**
   * Whether a command routed with this topology is certain not to overtake an in-flight command on
   * the same slot.
   */
  public synchronized boolean keepsOrder(Topology topology) {
    return isIdle() || (epoch == topology.epoch() && !isRetrying);
  }

  /**
   * Postpones the client's current command until all its earlier forwarded commands have been
   * answered.
   */
  public void postpone() {
    ClientWait begun = session.suspend(ClientWait.Reason.CLUSTER, ClientWait.NOTHING_TO_CANCEL);
    synchronized (this) {
      if (!isIdle()) {
        postponed = begun;
        return;
      }
    }
    begun.resume();
  }

  // ---- failovers

  /** Records that the client's oldest command cannot run now, and returns whether it may wait. */
  synchronized boolean mayWait() {
    FailoverWait.Wait current = wait == null ? failover.begin() : wait;
    boolean mayWait = current.mayRetry();
    wait = mayWait ? current : null;
    return mayWait;
  }

  /** Ends the client's wait for a failover, because one of its commands now runs on this node. */
  public void endWait() {
    if (wait != null) {
      synchronized (this) {
        if (isIdle()) {
          wait = null;
        }
      }
    }
  }

  // ---- sending

  /** Sends a call to the owner of its slot, follows redirections, and waits for a failover. */
  void send(Call call, Topology topology) {
    send(List.of(call), topology);
  }

  /**
   * Forwards the parts of a command that was split across nodes or slots. They may run in any
   * order.
   */
  void send(List<Call> parts, Topology topology) {
    for (Call call : parts) {
      hold(call.bytes());
    }
    long order;
    synchronized (this) {
      order = ++sent;
      // Earlier commands are now being retried, so queue these behind them to preserve the client's
      // command order.
      if (isRetrying) {
        parts.forEach(call -> retries.add(new Pending(order, call)));
        return;
      }
      epoch = inFlight == 0 ? topology.epoch() : Math.min(epoch, topology.epoch());
      inFlight += parts.size();
    }
    for (Call call : parts) {
      transmit(new Pending(order, call), topology);
    }
  }

  private void transmit(Pending pending, Topology topology) {
    Call call = pending.call;
    Node to = call.destination(topology);
    pending.node = to == null ? "" : to.id();
    if (to == null || to.hasFailed()) { // a failed node may accept a connection but never answer
      take(pending, NOT_SENT);
      return;
    }
    if (call.kind.isPooled()) {
      transport
          .pooled(call.caller, to, call.kind == Kind.FAST)
          .send(
              call.caller,
              topology.epoch(),
              call.commands,
              call.count,
              reply -> take(pending, reply));
      if (isClosed) {
        close();
      }
      tellDeparture();
      return;
    }
    ForwardingTransport.Link link = transport.dedicated(call.caller, to);
    if (call.kind == Kind.BLOCKING) {
      waits.put(link, to);
      blocked = call;
      checkPermissions();
    }
    if (isClosed || (call.kind == Kind.BLOCKING && session.isClosing())) {
      abandon(); // a blocking pop must not consume an element for a client that is closed
    }
    link.send(
        call.caller,
        topology.epoch(),
        call.commands,
        call.count,
        received -> {
          OwnedBytes reply =
              call.kind == Kind.BLOCKING ? keepResolved(pending, received) : received;
          if (call.kind == Kind.WATCH && reply != null && reply.array()[0] == '+') {
            watched(new Watch(link, call.slot));
          }
          if (call.kind == Kind.BLOCKING) {
            waits.remove(link);
            blocked = null;
          }
          if (reply != null && hasCode(reply, "UNBLOCKED") && takeOwnUnblock()) {
            pending.call = pending.call.with(ForwardedClient.of(session), pending.call.commands);
            transmit(pending, topology);
          } else {
            take(pending, reply);
          }
        });
    tellDeparture();
  }

  /**
   * Makes a call continue as the {@link InterruptedRead} that a reply contains, if any, and returns
   * the reply without it.
   */
  private @Nullable OwnedBytes keepResolved(Pending pending, @Nullable OwnedBytes reply) {
    InterruptedRead read = reply == null ? null : InterruptedRead.parse(reply);
    if (read == null) {
      return reply;
    }
    Call sentCall = pending.call;
    pending.call = sentCall.with(sentCall.caller, read.command());
    hold(pending.call.bytes());
    release(sentCall.bytes());
    return read.error();
  }

  private static boolean hasCode(OwnedBytes reply, String code) {
    return reply.array()[0] == '-' && Replies.hasCode(reply.array(), code);
  }

  /** The text of an error reply; empty for any other reply. */
  static String errorOf(OwnedBytes reply) {
    return Objects.requireNonNullElse(Replies.errorText(reply.array(), reply.length()), "");
  }

  /** Removes the second minus sign with which the remote node escapes a script's error reply. */
  private static OwnedBytes unescape(OwnedBytes reply) {
    byte[] a = reply.array();
    return a[0] == '-' && a[1] == '-'
        ? OwnedBytes.wrap(Arrays.copyOfRange(a, 1, reply.length()))
        : reply;
  }

  /** Handles the reply to a forwarded call. A null reply means that the connection broke. */
  private void take(Pending pending, @Nullable OwnedBytes received) {
    pending.brokenLinks += received == null ? 1 : 0;
    if (received == null && session.departure() != null) {
      session.dropCommands(); // the other node has cancelled the command
    }
    OwnedBytes reply =
        received != null ? received : pending.call.isRepeatable ? NOT_SENT : NO_REPLY;
    String error = errorOf(reply);
    boolean isHeld = FailoverWait.isOutage(error) && pending.brokenLinks < BROKEN_LINKS_MAX;
    boolean isFinal;
    ClientWait resumed;
    synchronized (this) {
      isFinal = !isHeld && (!Proxy.isRedirection(error) || attempts >= ATTEMPTS_MAX);
      if (!isFinal) {
        pending.refusal = isHeld ? reply : null;
        retries.add(pending);
        isRetrying = true;
      } else if (!retries.isEmpty()) {
        lastRun.merge(pending.node, pending.order, Math::max);
      }
      inFlight--;
      resumed = endRound(isHeld);
    }
    if (isFinal) {
      finish(pending, reply);
    }
    if (resumed != null) {
      resumed.resume();
    }
  }

  /**
   * Schedules the pending retries once no forwarded call is in flight.
   *
   * @param isHeld whether the last reply indicated an outage
   * @return the wait of the client's postponed command if that may run now, or else null
   */
  private synchronized @Nullable ClientWait endRound(boolean isHeld) {
    if (inFlight > 0) {
      return null;
    } else if (!retries.isEmpty()) {
      long delay = isHeld ? FailoverWait.POLL_MILLIS : Math.min(attempts++, RETRY_MILLIS);
      timers.after(delay, () -> sendAgain(isHeld));
      return null;
    }
    isRetrying = false;
    attempts = 0;
    wait = null;
    ClientWait resumed = postponed;
    postponed = null;
    return resumed;
  }

  private void finish(Pending pending, OwnedBytes reply) {
    release(pending.call.bytes());
    if (pending.brokenLinks == 0) {
      pending.call.commands.release();
    }
    pending.call.then.accept(unescape(reply));
  }

  /**
   * Resends the calls that await a retry, and fails those that can no longer be retried.
   *
   * @param isHeld whether the outage is still going on, in which case only the oldest call is tried
   */
  private void sendAgain(boolean isHeld) {
    List<Pending> failed = new ArrayList<>();
    List<Pending> round = new ArrayList<>();
    ClientWait resumed;
    synchronized (this) {
      retries.sort(Comparator.comparingLong(each -> each.order));
      boolean hasEnded =
          retries.stream().anyMatch(each -> each.refusal != null)
              && (session.hasLeft() || !mayWait());
      List<Pending> later = new ArrayList<>();
      for (Pending each : retries) {
        if (each.refusal != null
            && (hasEnded || lastRun.getOrDefault(each.node, 0L) > each.order)) {
          failed.add(each);
        } else {
          (isHeld && !round.isEmpty() ? later : round).add(each);
        }
      }
      retries.clear();
      retries.addAll(later);
      lastRun.clear();
      inFlight += round.size();
      resumed = endRound(false);
    }
    failed.forEach(each -> finish(each, Objects.requireNonNull(each.refusal)));
    Topology topology = newest.get();
    round.forEach(each -> transmit(each, topology));
    if (resumed != null) {
      resumed.resume();
    }
  }

  /**
   * Sends a command to a specific node, without slot routing or retries. The client must wait for
   * the reply.
   */
  void ask(
      ForwardedClient caller, Node node, boolean mayBlock, byte[] command, Consumer<byte[]> then) {
    Consumer<byte @Nullable []> answer =
        reply -> then.accept(reply == null ? NO_REPLY.array() : reply);
    if (!mayBlock) {
      // Pass our topology epoch, because the other node may not know the client's named store yet.
      long known = caller.database() == 0 ? 0 : newest().epoch();
      transport.pooled(caller, node, false).send(caller, known, command, 1, answer);
      tellDeparture();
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
    tellDeparture();
  }

  // ---- watched keys

  /** The slot of the keys that the client watches on another node; negative if there are none. */
  public int watchedSlot() {
    Watch current = watch;
    return current == null ? -1 : current.slot;
  }

  private void watched(Watch next) {
    Watch before = watch;
    if (before != null && before.link != next.link) {
      unwatch();
      // Make EXEC abort, because changes to the keys watched on the previous connection may have
      // been missed.
      session.watched().setDirty(true);
    }
    watch = next;
  }

  /**
   * Sends a transaction over the connection on which its keys are watched. The transaction aborts
   * if that node refuses it.
   */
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
            call.then.accept(NO_REPLY);
          } else {
            call.commands.release();
            String error = errorOf(reply);
            boolean isRefused = Proxy.isRedirection(error) || FailoverWait.isOutage(error);
            call.then.accept(isRefused ? aborted(call.caller) : reply);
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

  /**
   * If the client's ACL permissions have changed, unblocks its forwarded blocking command so that
   * it is sent again with the new ones. Retries, because the command may not have blocked yet.
   */
  @Override
  public void checkPermissions() {
    Call call = blocked;
    if (call != null && !isClosed && hasOldRules(call)) {
      ownUnblocks.incrementAndGet();
      unblock(true)
          .thenAccept(
              reply -> {
                if (!Arrays.equals(reply, UNBLOCKED)) {
                  takeOwnUnblock();
                }
                timers.after(RETRY_MILLIS, this::checkPermissions);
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
  public void tellDeparture() {
    if (session.departure() != null) {
      // Without delay, because a blocked command would take the next element.
      waits.keySet().forEach(ForwardingTransport.Link::endOutput);
    }
    if (session.departure() != null && !session.isClosing() && !isTelling.getAndSet(true)) {
      timers.after(
          TELL_MILLIS,
          () -> {
            isTelling.set(false);
            if (session.departure() != null && !isClosed) {
              transport.tellDeparture(session.output());
            }
          });
    }
  }

  @Override
  public void close() {
    isClosed = true;
    abandon();
  }

  @Override
  public void abandon() {
    transport.forget(session.output());
  }
}
