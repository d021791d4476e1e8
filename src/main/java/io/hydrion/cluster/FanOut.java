package io.hydrion.cluster;

import io.hydrion.cluster.topology.Node;
import io.hydrion.cluster.topology.Topology;
import io.hydrion.cluster.topology.TopologyView;
import io.hydrion.execution.Request;
import io.hydrion.execution.Suspension;
import io.hydrion.execution.session.Session;
import io.hydrion.memory.Budget;
import io.hydrion.memory.BudgetException;
import io.hydrion.protocol.CommandError;
import io.hydrion.protocol.RespWriter;
import io.hydrion.util.Bytes;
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
import java.util.stream.Stream;
import org.jspecify.annotations.Nullable;

/**
 * Runs a read that names no keys on all shards of a cluster, so that it covers every slot or fails.
 * Each primary gets the client's command with a mark, finds its {@link Part} in it, and replies in
 * whatever form the coordinator can merge. Used by one thread at a time.
 */
public final class FanOut {
  /*
   * The slots of a part follow from the coordinator's topology. A node answers only if it has that
   * very topology, with a lease and no handover, both before and after it has read its keys. If one
   * has not, both learn the newer topology, and all parts are asked for again.
   *
   * A slot that moves key by key is on two nodes. Its target is asked after its owner has answered,
   * so a key that moves in between is found twice rather than never.
   */
  private static final String MARK = "_part";
  private static final int MARK_WORDS = 4;

  /** How long the topology may keep changing before the client gets TRYAGAIN. */
  private static final long RETRY_MILLIS_MAX = 10_000;

  private static final long RETRY_NANOS = 5_000_000;
  private static final long CHECK_MILLIS = 20;

  private final Cluster cluster;
  private final Clock clock;
  private final Session session;
  private final BiFunction<Node, byte[], CompletableFuture<byte[]>> sender;

  /**
   * Prepares it in a command's handler.
   *
   * @throws CommandError in a transaction or script, which cannot wait for other nodes
   */
  public FanOut(Cluster cluster, Request request) {
    if (!request.mayBlock()) {
      throw new CommandError(
          "ERR '%s' spans all shards of a cluster, so it cannot run in a transaction or script"
              .formatted(request.command().fullName()));
    }
    this.cluster = cluster;
    clock = request.clock();
    session = request.session();
    sender = cluster.senderFor(request.session());
  }

  /**
   * Whether a command of a transaction or script can do without other nodes: this one has all keys,
   * and the command's locks keep them here.
   */
  public static boolean isNeedless(Request request, Cluster cluster) {
    TopologyView view = cluster.view();
    return !request.mayBlock()
        && view.isUp()
        && view.hasAllSlots()
        && view.topology().moves().isEmpty();
  }

  /**
   * Asks all primaries, with the client's permissions and in its database. It blocks, so it is for
   * the task of {@link Suspension#await}. For a client of the proxy, it waits for a failover.
   *
   * @param command its words, to which the mark is added
   * @param budget counts the replies, and may end the wait
   * @return their replies, in the client's protocol version. A key of a slot that {@linkplain
   *     Part#isMoving moves} may be in two; the later is newer.
   * @throws CommandError with CLUSTERDOWN, TRYAGAIN, or the error of a node
   * @throws NoMemoryException when the budget lacks the memory
   */
  public List<byte[]> run(List<byte[]> command, Budget budget) {
    long reserved = budget.bytes();
    FailoverWait.Wait wait = null;
    while (true) {
      try {
        return askAll(command, budget);
      } catch (CommandError e) {
        wait = wait == null ? cluster.beginWait(session) : wait;
        if (wait == null
            || !FailoverWait.isOutage(String.valueOf(e.getMessage()))
            || !wait.mayRetry()) {
          throw e;
        }
      }
      budget.release(budget.bytes() - reserved);
      clock.park(TimeUnit.MILLISECONDS.toNanos(FailoverWait.POLL_MILLIS));
      budget.check();
    }
  }

  /** Repeats the command until all nodes have answered it under the same topology. */
  private List<byte[]> askAll(List<byte[]> command, Budget budget) {
    long until = clock.monotonicMillis() + RETRY_MILLIS_MAX;
    long reserved = budget.bytes();
    while (true) {
      Topology topology = cluster.view().topology();
      Round round = new Round(topology, command, budget);
      List<Node> targets =
          topology.moves().keySet().stream()
              .flatMap(slot -> Stream.ofNullable(topology.target(slot)))
              .distinct()
              .toList();
      if (round.ask(owners(topology), false) && round.ask(targets, true)) {
        return round.replies;
      } else if (clock.monotonicMillis() > until) {
        throw new CommandError(SlotInterceptor.SLOTS_MOVING);
      }
      budget.release(budget.bytes() - reserved);
      clock.park(RETRY_NANOS);
      budget.check();
    }
  }

  /**
   * Deletes keys that {@link #run} has found, wherever they are, and blocks until they are gone.
   *
   * @throws CommandError with the error of a node, such as TRYAGAIN for a key that has moved since
   */
  public void delete(List<byte[]> keys, Budget budget) {
    Topology topology = cluster.view().topology();
    List<CompletableFuture<byte[]>> pending = new ArrayList<>();
    for (byte[] key : keys) {
      Node owner = topology.owner(Slots.of(key, 0, key.length));
      if (owner == null) {
        throw new CommandError(Cluster.DOWN);
      }
      RespWriter command = new RespWriter();
      command.array(2);
      command.bulk("DEL");
      command.bulk(key);
      pending.add(sender.apply(owner, command.toBytes()));
    }
    for (CompletableFuture<byte[]> each : pending) {
      String error = errorOf(await(each, budget));
      if (error != null) {
        throw new CommandError(Proxy.isRedirection(error) ? SlotInterceptor.SLOTS_MOVING : error);
      }
    }
  }

  private static @Nullable String errorOf(byte[] reply) {
    return reply[0] == '-' ? Bytes.string(reply, 1, reply.length - 3) : null;
  }

  /** Waits for another node's reply, for as long as a budget allows. */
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

  private static List<Node> owners(Topology topology) {
    List<Node> owners = ScatterGather.primaries(topology);
    int covered =
        owners.stream()
            .filter(node -> !node.hasFailed())
            .mapToInt(node -> topology.slots(node.id()).cardinality())
            .sum();
    if (covered < Slots.COUNT) {
      throw new CommandError(Cluster.DOWN);
    }
    return owners;
  }

  /** One attempt, under one topology. */
  private final class Round {
    final List<byte[]> replies = new ArrayList<>();
    private final Topology topology;
    private final List<byte[]> command;
    private final Budget budget;

    Round(Topology topology, List<byte[]> command, Budget budget) {
      this.topology = topology;
      this.command = command;
      this.budget = budget;
    }

    /** False if a node has another topology. */
    boolean ask(List<Node> nodes, boolean isForImports) {
      RespWriter out = new RespWriter();
      out.array(command.size() + MARK_WORDS);
      command.forEach(out::bulk);
      List.of(MARK, Long.toString(topology.epoch()), isForImports ? "1" : "0", cluster.id())
          .forEach(out::bulk);
      byte[] bytes = out.toBytes();
      List<CompletableFuture<byte[]>> pending =
          nodes.stream().map(node -> sender.apply(node, bytes)).toList();
      boolean isComplete = true;
      long replyBytes = 0;
      for (int i = 0; i < nodes.size(); i++) {
        byte[] reply = await(pending.get(i), budget);
        String error = errorOf(reply);
        if (error == null) {
          replyBytes += reply.length;
          replies.add(reply);
          continue;
        }
        if (error.equals(Forwarder.IN_DOUBT)) {
          throw new CommandError(ForwardingTransport.UNREACHABLE); // a read leaves no doubt
        } else if (!error.equals(SlotInterceptor.SLOTS_MOVING)) {
          throw new CommandError(error);
        }
        cluster.learn(nodes.get(i).id());
        isComplete = false;
      }
      budget.reserve(
          replyBytes); // not earlier: it may wait for memory that this node's own part needs
      return isComplete;
    }
  }

  /**
   * The part of a command that a coordinator asks this node for.
   *
   * @return null if the command is a client's own
   * @throws CommandError when this node cannot answer just now
   */
  public static @Nullable Part part(Request request, Cluster cluster) {
    int mark = request.argc() - MARK_WORDS;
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
    BitSet slots = new BitSet();
    if (request.integer(mark + 2) == 0) {
      slots.or(topology.slots(cluster.id()));
    } else {
      topology.moves().forEach((slot, target) -> slots.set(slot, target.equals(cluster.id())));
    }
    if (epoch != topology.epoch()) {
      throw new CommandError(SlotInterceptor.SLOTS_MOVING);
    }
    Part part = new Part(cluster, topology, slots, mark);
    part.confirm();
    return part;
  }

  /** The slots that one node answers for. It may have keys of others, too. Thread-safe. */
  public static final class Part {
    private final Cluster cluster;
    private final long epoch;
    private final BitSet slots;
    private final BitSet moving = new BitSet();
    private final int argc;

    private Part(Cluster cluster, Topology topology, BitSet slots, int argc) {
      this.cluster = cluster;
      epoch = topology.epoch();
      topology.moves().keySet().forEach(moving::set);
      this.slots = slots;
      this.argc = argc;
    }

    /** How many words the command has without the mark. */
    public int argc() {
      return argc;
    }

    public boolean contains(int slot) {
      return slots.get(slot);
    }

    /** Whether a slot is moving key by key, so that two nodes answer for it. */
    public boolean isMoving(int slot) {
      return moving.get(slot);
    }

    public boolean hasMovingSlots() {
      return moving.intersects(slots);
    }

    /**
     * Checks that the slots have been here throughout. Call it after the last key has been read,
     * and before the reply is written.
     *
     * @throws CommandError if not; the coordinator then asks again
     */
    public void confirm() {
      TopologyView view = cluster.view();
      if (!cluster.hasMajority() && !cluster.quorum().isInGracePeriod()) {
        throw new CommandError(Cluster.DOWN);
      } else if (view.topology().epoch() != epoch || view.isHolding() || !cluster.hasMajority()) {
        throw new CommandError(SlotInterceptor.SLOTS_MOVING);
      }
    }
  }
}
