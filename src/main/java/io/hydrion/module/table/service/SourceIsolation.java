package io.hydrion.module.table.service;

import io.hydrion.cluster.Cluster;
import io.hydrion.cluster.FanOut;
import io.hydrion.cluster.topology.ClusterVersions;
import io.hydrion.cluster.topology.Node;
import io.hydrion.cluster.topology.Topology;
import io.hydrion.execution.Authorization;
import io.hydrion.execution.Request;
import io.hydrion.execution.change.KeyChange;
import io.hydrion.execution.query.ReadIsolation;
import io.hydrion.memory.Budget;
import io.hydrion.module.ModuleContext;
import io.hydrion.module.timeseries.command.SeriesSearch;
import io.hydrion.protocol.CommandError;
import io.hydrion.protocol.Replies;
import io.hydrion.protocol.RespReader;
import io.hydrion.protocol.RespWriter;
import io.hydrion.security.acl.KeyPermission;
import io.hydrion.util.Bytes;
import io.hydrion.util.text.Glob;
import java.util.ArrayList;
import java.util.BitSet;
import java.util.List;
import java.util.Objects;
import java.util.concurrent.CompletableFuture;
import java.util.function.BiFunction;
import java.util.random.RandomGenerator;
import org.jspecify.annotations.Nullable;

/**
 * Lets one command see all or nothing of each transaction in the live keys and tables that it
 * reads. Its sources may call it from several threads.
 */
final class SourceIsolation {
  /*
   * A server that has all keys uses ReadIsolation. A node of a sharded cluster must not wait for
   * others while it holds locks. But a transaction stays within a slot there, and a source usually
   * reads a slot in one step. So only a slot that is read in several steps can show half of one: a
   * very large slot, or one that several sources read. For such a query, the primaries watch its
   * keys. If they report a conflict in one of those slots, it starts over, and finally fails.
   */

  /** The pattern that stands for all time series. */
  static final byte[] SERIES = Bytes.EMPTY;

  private static final int WATCHED_ATTEMPTS_MAX = 3;

  private static final String CONFLICT =
      "TRYAGAIN Transactions keep changing these keys while they are read";

  private final ReadIsolation local;
  private final ClusterWatches watches;
  private final int database;
  private final KeyPermission permission;
  private final RandomGenerator random;
  private final @Nullable Cluster cluster;
  private final @Nullable BiFunction<Node, byte[], CompletableFuture<byte[]>> sender;
  private final List<byte[]> patterns = new ArrayList<>();

  // The slots that the current attempt has read, and has read in several steps. Guarded by this.
  private BitSet read = new BitSet();
  private BitSet reread = new BitSet();

  /** Whether an attempt is running that must not read a slot in several steps. */
  private volatile boolean isUnwatched;

  SourceIsolation(ModuleContext context, ClusterWatches watches, Request request) {
    this.watches = watches;
    database = request.db().index();
    local = new ReadIsolation(context.data(), database, request.clock());
    permission = Authorization.keys(request, false);
    random = context.environment().random();
    cluster = context.cluster();
    sender = cluster == null ? null : cluster.proxy().senderFor(request.session());
  }

  /** Whether a changed key may be among those of a pattern. */
  static boolean covers(byte[] pattern, KeyChange change) {
    return pattern.length == 0
        ? SeriesSearch.mayBeSeries(change)
        : Glob.match(pattern, change.key().bytes()) != Glob.Outcome.MISMATCH;
  }

  /** Adds the keys of a pattern, or {@link #SERIES}, before they are read. */
  void include(byte[] pattern) {
    if (cluster == null) {
      local.include(change -> covers(pattern, change));
    } else {
      patterns.add(pattern);
    }
  }

  /** Records that a step has read the slots from one to another, exclusive. */
  synchronized void noteRead(int from, int to) {
    if (cluster != null) {
      read.get(from, to).stream().forEach(slot -> reread.set(from + slot));
      read.set(from, to);
    }
  }

  /** Returns an action that forgets the reads from now on, for a pass whose rows are discarded. */
  synchronized Runnable mark() {
    BitSet readBefore = (BitSet) read.clone();
    BitSet rereadBefore = (BitSet) reread.clone();
    return () -> reset((BitSet) readBefore.clone(), (BitSet) rereadBefore.clone());
  }

  private synchronized void reset(BitSet once, BitSet again) {
    read = once;
    reread = again;
  }

  private synchronized BitSet reread() {
    return (BitSet) reread.clone();
  }

  /** Ends an attempt that cannot succeed. Call it between steps. */
  void check() {
    local.check();
    if (isUnwatched && !reread().isEmpty()) {
      throw new CommandError(CONFLICT);
    }
  }

  /**
   * Reads beside the writers, in a sharded cluster perhaps several times.
   *
   * @param isCombined whether the read is likely to visit a slot twice
   * @return false if it must be repeated with {@link #readLocked}
   */
  boolean tryRead(Budget budget, boolean isCombined, Runnable attempt) {
    if (cluster == null || patterns.isEmpty() || topology().version() < ClusterVersions.SECOND) {
      return local.tryRead(budget, attempt);
    }
    long reserved = budget.bytes();
    for (int i = isCombined ? 1 : 0; i <= WATCHED_ATTEMPTS_MAX; i++) {
      reset(new BitSet(), new BitSet());
      if (i == 0 ? tryUnwatched(attempt) : tryWatched(budget, attempt)) {
        return true;
      }
      budget.release(Math.max(0, budget.bytes() - reserved));
    }
    throw new CommandError(CONFLICT);
  }

  /** See {@link ReadIsolation#readLocked}. */
  void readLocked(Runnable attempt) {
    local.readLocked(attempt);
  }

  private Topology topology() {
    return Objects.requireNonNull(cluster).view().topology();
  }

  private boolean tryUnwatched(Runnable attempt) {
    isUnwatched = true;
    try {
      attempt.run();
    } catch (RuntimeException e) {
      if (reread().isEmpty()) {
        throw e;
      }
    } finally {
      isUnwatched = false;
    }
    return reread().isEmpty();
  }

  private boolean tryWatched(Budget budget, Runnable attempt) {
    Topology before = topology();
    List<Node> others =
        before.slotOwners().stream()
            .filter(
                node -> !node.hasFailed() && !Objects.requireNonNull(cluster).view().isSelf(node))
            .toList();
    long id = random.nextLong() >>> 1;
    boolean fits =
        patterns.stream().mapToLong(it -> 1L + it.length).sum() <= ClusterWatches.PATTERN_BYTES_MAX;
    List<byte[]> watched = fits ? List.copyOf(patterns) : List.of(Bytes.of("*"));
    BitSet conflicts;
    List<CompletableFuture<byte[]>> endings;
    watches.start(id, database, permission, watched);
    try {
      send(others, id, "WATCH", watched).forEach(reply -> await(reply, budget));
      attempt.run();
    } finally {
      conflicts = watches.end(id);
      endings = send(others, id, "UNWATCH", List.of(Bytes.EMPTY));
    }
    endings.forEach(reply -> conflicts.or(BitSet.valueOf((byte[]) await(reply, budget))));
    return !conflicts.intersects(reread()) && topology().ownersHash() == before.ownersHash();
  }

  private List<CompletableFuture<byte[]>> send(
      List<Node> nodes, long id, String action, List<byte[]> arguments) {
    RespWriter command = new RespWriter();
    command.array(3 + arguments.size());
    List.of("TABLE.SCAN", Long.toString(id), action).forEach(command::bulk);
    arguments.forEach(command::bulk);
    byte[] bytes = command.toBytes();
    return nodes.stream().map(node -> Objects.requireNonNull(sender).apply(node, bytes)).toList();
  }

  private static Object await(CompletableFuture<byte[]> future, Budget budget) {
    byte[] reply = FanOut.await(future, budget);
    String error = Replies.errorText(reply, reply.length);
    if (error != null) {
      throw new CommandError(error);
    }
    return Objects.requireNonNull(new RespReader(reply, reply.length).next());
  }
}
