package io.hydrion.server.resp;

import static io.hydrion.cluster.proxy.ForwardingTransport.NOT_SENT;

import io.hydrion.cluster.proxy.ForwardedClient;
import io.hydrion.execution.session.ClientMemory;
import io.hydrion.execution.session.ClientOutput;
import io.hydrion.execution.session.ClusterState;
import io.hydrion.memory.OwnedBytes;
import io.netty.channel.EventLoop;
import java.util.ArrayDeque;
import java.util.ArrayList;
import java.util.Deque;
import java.util.HashMap;
import java.util.LinkedHashMap;
import java.util.List;
import java.util.Map;
import java.util.SequencedMap;
import java.util.concurrent.TimeUnit;
import java.util.function.Consumer;
import java.util.function.Supplier;
import org.jspecify.annotations.Nullable;

/**
 * The pool of connections through which one event loop's clients forward commands to one other
 * node. Confined to that loop.
 */
final class LinkPool {
  /*
   * A connection replies in order, and neither a command's duration nor its reply size is known in
   * advance. So a connection is lent to one batch at a time: the commands that one user's clients
   * have sent in one event loop cycle. A client joins a batch only behind a few constant-time
   * commands, and only the last client of a batch may add to it. Other clients take another
   * connection.
   *
   * A client's commands stay in order, because it switches connections only after receiving all its
   * replies.
   */

  /**
   * The maximum number of other clients' commands that may be ahead of a client's own on a shared
   * connection.
   */
  private static final int AHEAD_MAX = 32;

  private static final int OPENING_MAX = 8;
  private static final long REFUSED_MILLIS = 1000;
  private static final long IDLE_NANOS_MAX = 10_000_000_000L;

  /** The arguments of {@link NodeLink#send}, and whether the commands take constant time. */
  record Commands(
      ForwardedClient caller,
      long epoch,
      OwnedBytes bytes,
      int count,
      boolean isConstantTime,
      Consumer<@Nullable OwnedBytes> then) {}

  /**
   * Identifies the clients that may share a batch of forwarded commands: those with the same user
   * and acknowledgement mode.
   */
  private record Group(String user, ClusterState.Acks acks) {}

  private record Idle(NodeLink link, long sinceNanos) {}

  /** A client whose forwarded commands have not all been answered yet. */
  private static final class Borrower {
    final ClientOutput output;
    final Deque<Commands> unsent = new ArrayDeque<>(2);
    int unanswered;

    /** Whether the client has left, though it may still take its replies. */
    boolean hasLeft;

    boolean isGone;

    /** The batch that carries this client's unanswered commands, or null if there are none. */
    @Nullable Batch batch;

    /** Accounts for the memory of unsent commands after their client has disconnected. */
    @Nullable LinkMemory leftovers;

    Borrower(ClientOutput output) {
      this.output = output;
    }

    void endLeftovers() {
      if (leftovers != null) {
        leftovers.end();
        leftovers = null;
      }
    }
  }

  private static final class Batch {
    final NodeLink link;

    /** The clients with unanswered commands in this batch, in sending order. */
    final Deque<Borrower> borrowers = new ArrayDeque<>();

    int credit = AHEAD_MAX;

    Batch(NodeLink link) {
      this.link = link;
    }
  }

  private final EventLoop loop;
  private final Supplier<NodeLink> connect;
  private final ClientMemory memory;
  private final String node;
  private final Map<ClientOutput, Borrower> borrowers = new HashMap<>();

  /** The clients that are waiting for a connection, by group. Groups are served round-robin. */
  private final SequencedMap<Group, Deque<Borrower>> waiting = new LinkedHashMap<>();

  /** The idle connections, with the most recently used one last. */
  private final Deque<Idle> idle = new ArrayDeque<>();

  private int lent;
  private int opening;

  /**
   * Whether opening a connection failed recently. If so, clients queue for the existing connections
   * for a while.
   */
  private boolean isRefused;

  private boolean isLendingPlanned;
  private boolean isRetryPlanned;
  private boolean isTrimPlanned;

  LinkPool(EventLoop loop, String node, Supplier<NodeLink> connect, ClientMemory memory) {
    this.node = node;
    this.loop = loop;
    this.connect = connect;
    this.memory = memory;
  }

  /** Forwards commands, preserving their order with the same client's earlier commands. */
  void send(Commands commands) {
    assert loop.inEventLoop();
    Borrower client = borrowers.computeIfAbsent(commands.caller.output(), Borrower::new);
    client.unsent.add(commands);
    Batch batch = client.batch;
    if (batch != null && batch.borrowers.peekLast() == client && !batch.link.isClosed()) {
      transmit(client, batch);
    } else if (batch == null && client.unsent.size() == 1) {
      enqueue(client);
    }
  }

  private void enqueue(Borrower client) {
    ForwardedClient caller = client.unsent.element().caller;
    waiting
        .computeIfAbsent(new Group(caller.user(), caller.acks()), group -> new ArrayDeque<>())
        .add(client);
    planLending();
  }

  private void planLending() {
    if (!isLendingPlanned && !loop.isShuttingDown()) {
      isLendingPlanned = true;
      loop.execute(this::lend);
    }
  }

  private void lend() {
    isLendingPlanned = false;
    while (!waiting.isEmpty() && !idle.isEmpty()) {
      NodeLink link = idle.removeLast().link;
      if (!link.isClosed()) {
        lend(link);
      }
    }
    if (!isRefused) {
      int wanted = waiting.values().stream().mapToInt(Deque::size).sum();
      for (int i = Math.min(wanted, OPENING_MAX) - opening; i > 0; i--) {
        open();
      }
    } else if (opening == 0 && lent == 0) {
      isRefused = false;
      List<Borrower> all = new ArrayList<>();
      waiting.values().forEach(all::addAll);
      waiting.clear();
      all.forEach(this::fail);
    } else if (opening == 0 && !isRetryPlanned) {
      isRetryPlanned = true;
      loop.schedule(this::retry, REFUSED_MILLIS, TimeUnit.MILLISECONDS);
    }
  }

  private void lend(NodeLink link) {
    Map.Entry<Group, Deque<Borrower>> group = waiting.pollFirstEntry();
    Deque<Borrower> clients = group.getValue();
    Batch batch = new Batch(link);
    lent++;
    while (batch.credit > 0 && !clients.isEmpty()) {
      Borrower client = clients.remove();
      // Skip a client with nothing left to forward: its queued commands may have been dropped to
      // enforce the client memory limit.
      if (!client.unsent.isEmpty()) {
        client.batch = batch;
        batch.borrowers.add(client);
        transmit(client, batch);
      }
    }
    if (!clients.isEmpty()) {
      waiting.put(group.getKey(), clients);
    }
    settle(batch);
  }

  private void transmit(Borrower client, Batch batch) {
    client.endLeftovers();
    for (Commands next; (next = client.unsent.poll()) != null; ) {
      Consumer<@Nullable OwnedBytes> then = next.then;
      Consumer<@Nullable OwnedBytes> answered = reply -> answer(client, batch, then, reply);
      client.unanswered++;
      batch.credit = next.isConstantTime ? Math.max(0, batch.credit - 1) : 0;
      if (!batch.link.trySend(next.caller, next.epoch, next.bytes, next.count, answered)) {
        loop.execute(() -> answered.accept(NOT_SENT));
      }
    }
  }

  private void answer(
      Borrower client,
      Batch batch,
      Consumer<@Nullable OwnedBytes> then,
      @Nullable OwnedBytes reply) {
    assert loop.inEventLoop();
    List<Commands> failed = List.of();
    if (--client.unanswered == 0) {
      client.batch = null;
      batch.borrowers.remove(client);
      settle(batch);
      if (reply != null && reply != NOT_SENT && !client.unsent.isEmpty()) {
        enqueue(client);
      } else {
        failed = remove(client);
      }
    }
    then.accept(reply);
    failed.forEach(each -> each.then.accept(NOT_SENT));
  }

  /**
   * Returns a finished batch's connection to the pool, or tells the other node if all of its
   * clients have left.
   */
  private void settle(Batch batch) {
    if (batch.borrowers.isEmpty()) {
      lent--;
      release(batch.link);
      return;
    }
    boolean awaitsReplies = false;
    for (Borrower client : batch.borrowers) {
      if (!client.hasLeft) {
        return;
      }
      awaitsReplies |= !client.isGone;
    }
    batch.link.closeWhenSent(awaitsReplies);
  }

  private void release(NodeLink link) {
    if (!link.isClosed()) {
      idle.add(new Idle(link, System.nanoTime()));
      planTrim();
    }
    if (!waiting.isEmpty() || isRefused) {
      planLending();
    }
  }

  private void open() {
    opening++;
    NodeLink link = connect.get();
    link.accepted()
        .thenAcceptAsync(
            isAccepted -> {
              opening--;
              isRefused |= !isAccepted;
              release(link);
            },
            loop);
  }

  private void retry() {
    isRetryPlanned = false;
    isRefused = false;
    lend();
  }

  private void planTrim() {
    if (idle.size() > 1 && !isTrimPlanned) {
      isTrimPlanned = true;
      loop.schedule(this::trim, IDLE_NANOS_MAX, TimeUnit.NANOSECONDS);
    }
  }

  private void trim() {
    isTrimPlanned = false;
    while (idle.size() > 1 && System.nanoTime() - idle.element().sinceNanos >= IDLE_NANOS_MAX) {
      idle.remove().link.close();
    }
    planTrim();
  }

  /** Removes a client that has no replies outstanding, and returns its unsent commands. */
  private List<Commands> remove(Borrower client) {
    borrowers.remove(client.output, client);
    client.endLeftovers();
    List<Commands> unsent = client.unsent.isEmpty() ? List.of() : List.copyOf(client.unsent);
    client.unsent.clear();
    return unsent;
  }

  private void fail(Borrower client) {
    assert loop.inEventLoop();
    remove(client).forEach(each -> each.then.accept(NOT_SENT));
  }

  /** Handles a client that has left, but still takes the replies to its commands. */
  void tellDeparture(ClientOutput output) {
    assert loop.inEventLoop();
    Borrower client = borrowers.get(output);
    if (client != null) {
      client.hasLeft = true;
      if (client.batch != null) {
        settle(client.batch);
      }
    }
  }

  /**
   * Handles a disconnected client: its commands are still forwarded, but their replies are not
   * awaited.
   */
  void forget(ClientOutput output) {
    assert loop.inEventLoop();
    Borrower client = borrowers.remove(output);
    if (client == null) {
      return;
    }
    client.hasLeft = true;
    client.isGone = true;
    if (!client.unsent.isEmpty()) {
      long bytes =
          client.unsent.stream()
              .mapToLong(each -> each.bytes.length() + NodeLink.ENTRY_BYTES)
              .sum();
      LinkMemory leftovers =
          new LinkMemory(memory, node, () -> bytes, () -> loop.execute(() -> fail(client)));
      client.leftovers = leftovers;
      leftovers.begin();
      leftovers.update();
    }
    if (client.batch != null) {
      settle(client.batch);
    }
  }
}
