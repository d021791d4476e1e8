package io.hydrion.cluster;

import io.hydrion.cluster.proxy.FailoverWait;
import io.hydrion.cluster.proxy.Forwarder;
import io.hydrion.cluster.proxy.ForwardingTransport;
import io.hydrion.cluster.proxy.Proxy;
import io.hydrion.cluster.proxy.ScatterGather;
import io.hydrion.cluster.topology.Node;
import io.hydrion.cluster.topology.Topology;
import io.hydrion.cluster.topology.TopologyView;
import io.hydrion.execution.Request;
import io.hydrion.execution.Suspension;
import io.hydrion.execution.session.Session;
import io.hydrion.memory.Budget;
import io.hydrion.memory.BudgetException;
import io.hydrion.protocol.CommandError;
import io.hydrion.protocol.Errors;
import io.hydrion.protocol.Replies;
import io.hydrion.protocol.RespWriter;
import io.hydrion.util.Slots;
import io.hydrion.util.time.Clock;
import java.util.ArrayList;
import java.util.BitSet;
import java.util.List;
import java.util.concurrent.CompletableFuture;
import java.util.concurrent.ExecutionException;
import java.util.concurrent.TimeUnit;
import java.util.concurrent.TimeoutException;
import java.util.function.BiFunction;
import java.util.function.Function;
import org.jspecify.annotations.Nullable;

/**
 * Runs a keyless read on all cluster shards, so that it covers every slot or fails. The
 * coordinating node sends each primary the client's command with extra marker arguments. From these
 * the primary derives its {@link Part}, the slots to answer for, and replies in a form that the
 * coordinator can merge. Used by one thread at a time.
 */
public final class FanOut {
  /*
   * The coordinator's topology determines which slots each node answers for. A node answers only if
   * it has exactly that topology, holds a lease and is not handing over slots, both before and
   * after reading its keys. Otherwise the two nodes exchange the newer topology, and the whole
   * fan-out is retried.
   */
  private static final String MARK = "_part";
  private static final int MARK_ARGUMENTS = 4;

  /** How long the topology may keep changing before the client gets TRYAGAIN. */
  private static final long RETRY_MILLIS_MAX = 10_000;

  private static final long RETRY_NANOS = 5_000_000;
  private static final long CHECK_MILLIS = 20;

  private final Cluster cluster;
  private final Clock clock;
  private final Session session;
  private final BiFunction<Node, byte[], CompletableFuture<byte[]>> sender;

  /**
   * Prepares a fan-out; call this from the command's handler.
   *
   * @throws CommandError in a transaction or script, which cannot wait for other nodes
   */
  public FanOut(Cluster cluster, Request request) {
    if (!request.suspension().mayBlock()) {
      throw new CommandError(
          "ERR '%s' spans all shards of a cluster, so it cannot run in a transaction or script"
              .formatted(request.command().fullName()));
    }
    this.cluster = cluster;
    clock = request.clock();
    session = request.session();
    sender = cluster.proxy().senderFor(request.session());
  }

  /**
   * Whether a command in a transaction or script can run without a fan-out, because this node owns
   * all slots and the command's locks prevent them from moving.
   */
  public static boolean canRunLocally(Request request, Cluster cluster) {
    TopologyView view = cluster.view();
    return !request.suspension().mayBlock() && view.isUp() && view.hasAllSlots();
  }

  /**
   * Sends the command to all primaries, with the client's permissions and in its database. It
   * blocks, so call it from the task passed to {@link Suspension#await}. For a client of the proxy,
   * it waits for a failover.
   *
   * @param command the command's arguments, to which the fan-out marker is appended
   * @param budget counts the replies, and may end the wait
   * @return their replies, in the client's protocol version
   * @throws CommandError with CLUSTERDOWN, TRYAGAIN, or the error of a node
   * @throws NoMemoryException when the budget lacks the memory
   */
  public List<byte[]> run(List<byte[]> command, Budget budget) {
    long reserved = budget.bytes();
    long until = clock.monotonicMillis() + RETRY_MILLIS_MAX;
    FailoverWait.Wait wait = null;
    while (true) {
      long pauseNanos = RETRY_NANOS;
      try {
        List<byte[]> replies = askAll(cluster.view().topology(), command, budget);
        if (replies != null) {
          return replies;
        } else if (clock.monotonicMillis() > until) {
          throw new CommandError(ScatterGather.SLOTS_MOVING);
        }
      } catch (CommandError e) {
        wait = wait == null ? cluster.proxy().beginWait(session) : wait;
        if (wait == null
            || !FailoverWait.isOutage(String.valueOf(e.getMessage()))
            || !wait.mayRetry()) {
          throw e;
        }
        until = clock.monotonicMillis() + RETRY_MILLIS_MAX;
        pauseNanos = TimeUnit.MILLISECONDS.toNanos(FailoverWait.POLL_MILLIS);
      }
      budget.release(budget.bytes() - reserved);
      clock.park(pauseNanos);
      budget.check();
    }
  }

  /**
   * Runs a command for each key that {@link #run} has found, on the key's owner, and blocks until
   * all have replied.
   *
   * @throws CommandError with the error of a node, such as TRYAGAIN for a key that has moved since
   */
  public void runForEach(
      Function<byte[], List<byte[]>> commandOf, List<byte[]> keys, Budget budget) {
    Topology topology = cluster.view().topology();
    List<CompletableFuture<byte[]>> pending = new ArrayList<>();
    for (byte[] key : keys) {
      Node owner = topology.owner(Slots.of(key, 0, key.length));
      if (owner == null) {
        throw new CommandError(Errors.CLUSTER_DOWN);
      }
      RespWriter command = new RespWriter();
      List<byte[]> words = commandOf.apply(key);
      command.array(words.size());
      words.forEach(command::bulk);
      pending.add(sender.apply(owner, command.toBytes()));
    }
    for (CompletableFuture<byte[]> each : pending) {
      byte[] reply = await(each, budget);
      String error = Replies.errorText(reply, reply.length);
      if (error != null) {
        throw new CommandError(Proxy.isRedirection(error) ? ScatterGather.SLOTS_MOVING : error);
      }
    }
  }

  /** Waits for another node's reply until the command's budget times out or is cancelled. */
  public static byte[] await(CompletableFuture<byte[]> reply, Budget budget) {
    while (true) {
      try {
        return reply.get(CHECK_MILLIS, TimeUnit.MILLISECONDS);
      } catch (TimeoutException e) {
        budget.check();
      } catch (InterruptedException e) {
        Thread.currentThread().interrupt();
        throw BudgetException.cancelled();
      } catch (ExecutionException e) {
        throw new IllegalStateException(e);
      }
    }
  }

  /** Asks all primaries once. Returns their replies, or null if one has a different topology. */
  private @Nullable List<byte[]> askAll(Topology topology, List<byte[]> command, Budget budget) {
    if (topology.liveSlots().cardinality() < Slots.COUNT) {
      throw new CommandError(Errors.CLUSTER_DOWN);
    }
    List<Node> nodes = topology.slotOwners();
    List<byte[]> replies = new ArrayList<>();
    RespWriter out = new RespWriter();
    out.array(command.size() + MARK_ARGUMENTS);
    command.forEach(out::bulk);
    // The third argument is unused, and keeps the message in its format.
    List.of(MARK, Long.toString(topology.epoch()), "0", cluster.id()).forEach(out::bulk);
    byte[] bytes = out.toBytes();
    List<CompletableFuture<byte[]>> pending =
        nodes.stream().map(node -> sender.apply(node, bytes)).toList();

    long replyBytes = 0;
    for (int i = 0; i < nodes.size(); i++) {
      byte[] reply = await(pending.get(i), budget);
      String error = Replies.errorText(reply, reply.length);
      if (error == null) {
        replyBytes += reply.length;
        replies.add(reply);
        continue;
      }
      if (error.equals(Forwarder.IN_DOUBT)) {
        // Report the node as unreachable instead of replying INDOUBT (outcome unknown), because a
        // read is always safe to retry.
        throw new CommandError(ForwardingTransport.UNREACHABLE);
      } else if (!error.equals(ScatterGather.SLOTS_MOVING)) {
        throw new CommandError(error);
      }
      cluster.learn(nodes.get(i).id());
    }
    // Reserve memory for the replies only after all have arrived. Otherwise we could wait for
    // memory that this node's own part of the query needs.
    budget.reserve(replyBytes);
    return replies.size() == nodes.size() ? replies : null;
  }

  /**
   * Returns the slots that a fan-out coordinator asks this node to answer for.
   *
   * @return null if the command came directly from a client
   * @throws CommandError if this node cannot answer right now
   */
  public static @Nullable Part part(Request request, Cluster cluster) {
    int mark = request.argc() - MARK_ARGUMENTS;
    if (request.session().peer() != Session.Peer.NODE
        || request.isNested()
        || mark < 1
        || !request.is(mark, MARK)) {
      return null;
    }
    Topology topology = cluster.view().topology();
    long epoch = request.integer(mark + 1);
    if (epoch > topology.epoch()) {
      cluster.learn(request.text(mark + 3));
    }
    if (epoch != topology.epoch()) {
      throw new CommandError(ScatterGather.SLOTS_MOVING);
    }
    Part part = new Part(cluster, epoch, topology.slots(cluster.id()), mark);
    part.confirm();
    return part;
  }

  /**
   * The slots that one node answers for in a fan-out. The node may also hold keys of other slots.
   * Thread-safe.
   *
   * @param argc the command's argument count, excluding the fan-out marker
   */
  public record Part(Cluster cluster, long epoch, BitSet slots, int argc) {
    public boolean contains(int slot) {
      return slots.get(slot);
    }

    /**
     * Checks that this node has owned the slots for the whole read. Call it after the last key has
     * been read, and before the reply is written.
     *
     * @throws CommandError if not; the coordinator then asks again
     */
    public void confirm() {
      TopologyView view = cluster.view();
      if (!cluster.hasLease() && !cluster.quorum().isInGracePeriod()) {
        throw new CommandError(Errors.CLUSTER_DOWN);
      } else if (view.topology().epoch() != epoch || view.mayMissKeys() || !cluster.hasLease()) {
        throw new CommandError(ScatterGather.SLOTS_MOVING);
      }
    }
  }
}
