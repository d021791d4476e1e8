package io.hydrion.command;

import static io.hydrion.execution.Row.row;
import static io.hydrion.model.Flags.*;
import static java.util.Objects.requireNonNull;

import io.hydrion.cluster.Change;
import io.hydrion.cluster.Cluster;
import io.hydrion.cluster.Node;
import io.hydrion.cluster.Topology;
import io.hydrion.cluster.View;
import io.hydrion.cluster.move.Moves;
import io.hydrion.engine.Engine;
import io.hydrion.execution.Effects;
import io.hydrion.execution.Handler;
import io.hydrion.execution.Request;
import io.hydrion.execution.Row;
import io.hydrion.protocol.Errors;
import io.hydrion.protocol.RespWriter;
import io.hydrion.store.Partition;
import io.hydrion.store.Shard;
import io.hydrion.util.Bytes;
import io.hydrion.util.Slots;
import java.util.ArrayList;
import java.util.BitSet;
import java.util.List;
import java.util.concurrent.CompletableFuture;
import java.util.function.Supplier;
import org.jspecify.annotations.Nullable;

/** CLUSTER, and what clients of a cluster say about their connection. */
final class ClusterCommands {
  static final String DISABLED = "ERR This instance has cluster support disabled";
  static final String BAD_SLOT = "ERR Invalid or out of range slot";
  private static final int CHANGES_CLUSTER = ADMIN | STALE | NO_ASYNC_LOADING;
  private static final int PORT_MAX = 65_535;
  private static final int BUS_PORT_DISTANCE = 10_000;

  private final Engine engine;
  private final ClusterReport report;

  /** Runs a command on a node of a cluster. */
  private interface Action {
    void run(Cluster cluster, Request q, RespWriter out);
  }

  ClusterCommands(Engine engine) {
    this.engine = engine;
    report = new ClusterReport(engine);
  }

  private Handler onNode(Action action) {
    return (q, out) -> {
      Cluster cluster = engine.cluster();
      if (cluster == null) {
        out.error(DISABLED);
      } else {
        action.run(cluster, q, out);
      }
    };
  }

  /** The rows of the family. */
  List<Row> table() {
    return List.of(
        connection("ASKING", FAST, "Lets the next command use a slot that is still being moved.")
            .run(onNode(ClusterCommands::asking)),
        connection(
                "READONLY",
                LOADING | STALE | FAST,
                "Lets this connection read from a replica of a cluster.")
            .run(onNode((cluster, q, out) -> readFromReplicas(q, true, out))),
        connection("READWRITE", LOADING | STALE | FAST, "Ends what READONLY began.")
            .run(onNode((cluster, q, out) -> readFromReplicas(q, false, out))),
        cluster());
  }

  private static Row.Builder connection(String name, int flags, String summary) {
    return row(name, 1, "cluster", "3.0.0", flags, "")
        .acl("connection")
        .complexity("O(1)")
        .summary(summary);
  }

  private static void asking(Cluster cluster, Request q, RespWriter out) {
    q.session().setKnowsCluster(true);
    q.session().setAsking(true);
    out.ok();
  }

  private static void readFromReplicas(Request q, boolean value, RespWriter out) {
    q.session().setKnowsCluster(true);
    q.session().setReadsFromReplicas(value);
    out.ok();
  }

  private Row cluster() {
    Row c =
        row("CLUSTER", -2, "cluster", "3.0.0", 0, "")
            .complexity("by subcommand")
            .summary("Shows and changes the cluster.")
            .container();
    addReports(c);
    addChanges(c);
    return c;
  }

  private void addReports(Row c) {
    c.sub("COUNT-FAILURE-REPORTS", 3, "3.0.0", ADMIN | STALE, "node-id")
        .tips("nondeterministic_output")
        .complexity("O(1)")
        .summary("Tells whether the cluster has agreed that a node has failed, as 1 or 0.")
        .run(onNode(this::countFailureReports));
    c.sub("COUNTKEYSINSLOT", 3, "3.0.0", STALE, "slot")
        .complexity("O(1)")
        .summary("Counts the keys of this node in a slot.")
        .run(onNode(ClusterCommands::countKeysInSlot));
    c.sub("GETKEYSINSLOT", 4, "3.0.0", STALE, "slot count")
        .tips("nondeterministic_output")
        .complexity("O(N), N = keys asked for")
        .summary("Lists keys of this node in a slot.")
        .run(onNode(ClusterCommands::getKeysInSlot));
    c.sub("HELP", 2, "5.0.0", LOADING | STALE, "")
        .complexity("O(1)")
        .summary("Lists the subcommands.")
        .run(onNode((cluster, q, out) -> ClusterReport.help(out)));
    report(c, "INFO", "3.0.0", STALE, "O(N), N = nodes", "Returns the state of the cluster.")
        .run(onNode(report::info));
    c.sub("KEYSLOT", 3, "3.0.0", STALE, "key:string")
        .complexity("O(N), N = length of the key")
        .summary("Returns the slot of a key.")
        .run(onNode((cluster, q, out) -> out.integer(q.slot(2))));
    report(c, "LINKS", "7.0.0", STALE, "O(N), N = nodes", "Lists connections to other nodes.")
        .run(onNode(report::links));
    report(
            c,
            "MOVES",
            "8.0.0",
            STALE,
            "O(1)",
            "Tells which slots are on their way from node to node.")
        .run(onNode((cluster, q, out) -> ClusterReport.moves(moves(), out)));
    c.sub("MYID", 2, "3.0.0", STALE, "")
        .complexity("O(1)")
        .summary("Returns the id of this node.")
        .run(onNode((cluster, q, out) -> out.bulk(cluster.id())));
    report(c, "MYSHARDID", "7.2.0", STALE, "O(N), N = nodes", "Returns the id of this shard.")
        .run(onNode(report::myShardId));
    report(c, "NODES", "3.0.0", STALE, "O(N), N = nodes", "Describes all nodes, a line each.")
        .run(onNode(report::nodes));
    c.sub("REPLICAS", 3, "5.0.0", ADMIN | STALE, "node-id")
        .tips("nondeterministic_output")
        .complexity("O(N), N = nodes")
        .summary("Describes the replicas of a node.")
        .run(onNode(report::replicas));
    report(
            c,
            "SHARDS",
            "7.0.0",
            LOADING | STALE,
            "O(N), N = nodes",
            "Describes the slots and nodes of each shard.")
        .run(onNode(report::shards));
    c.sub("SLAVES", 3, "3.0.0", ADMIN | STALE, "node-id")
        .tips("nondeterministic_output")
        .deprecated("5.0.0", "`CLUSTER REPLICAS`")
        .complexity("O(N), N = nodes")
        .summary("Describes the replicas of a node.")
        .run(onNode(report::replicas));
    c.sub(
            "SLOT-STATS",
            -4,
            "8.2.0",
            STALE,
            "filter=<slotsrange=[SLOTSRANGE start:integer end:integer] | orderby=[ORDERBY metric"
                + " [LIMIT limit:integer] order=[ASC | DESC]]>")
        .complexity("O(N), N = slots")
        .summary("Returns how many keys the slots of this node have.")
        .run(onNode(SlotStats::reply));
    report(
            c,
            "SLOTS",
            "3.0.0",
            LOADING | STALE,
            "O(N), N = nodes",
            "Lists ranges of slots, and which nodes have them.")
        .deprecated("7.0.0", "`CLUSTER SHARDS`")
        .history("4.0.0", "the ids of the nodes")
        .history("7.0.0", "further names of the nodes")
        .run(onNode(report::slots));
  }

  private static Row.Builder report(
      Row c, String name, String since, int flags, String complexity, String summary) {
    return c.sub(name, 2, since, flags, "")
        .tips("nondeterministic_output")
        .complexity(complexity)
        .summary(summary);
  }

  private void addChanges(Row c) {
    c.sub("ADDSLOTS", -3, "3.0.0", CHANGES_CLUSTER, "slot [slot ...]")
        .complexity("O(N), N = slots")
        .summary("Gives free slots to this node.")
        .run(onNode((cluster, q, out) -> assign(cluster, q, slots(q, out), true, out)));
    c.sub(
            "ADDSLOTSRANGE",
            -4,
            "7.0.0",
            CHANGES_CLUSTER,
            "range=<start-slot end-slot> [start-slot end-slot ...]")
        .complexity("O(N), N = slots")
        .summary("Gives ranges of free slots to this node.")
        .run(onNode((cluster, q, out) -> assign(cluster, q, ranges(q, out), true, out)));
    c.sub("BUMPEPOCH", 2, "3.0.0", CHANGES_CLUSTER, "")
        .tips("nondeterministic_output")
        .complexity("O(1)")
        .summary("Gives this node the highest epoch. Here it always has one of its own.")
        .run(onNode((cluster, q, out) -> out.simple("STILL " + ClusterReport.epoch(cluster))));
    c.sub("CONFIG", -2, "8.0.0", CHANGES_CLUSTER, "json=[json]")
        .complexity("O(N), N = nodes")
        .summary("Returns or replaces the file that all nodes have in common.")
        .run(onNode(ClusterCommands::configure));
    c.sub("DELSLOTS", -3, "3.0.0", CHANGES_CLUSTER, "slot [slot ...]")
        .complexity("O(N), N = slots")
        .summary("Takes slots away from their nodes.")
        .run(onNode((cluster, q, out) -> assign(cluster, q, slots(q, out), false, out)));
    c.sub(
            "DELSLOTSRANGE",
            -4,
            "7.0.0",
            CHANGES_CLUSTER,
            "range=<start-slot end-slot> [start-slot end-slot ...]")
        .complexity("O(N), N = slots")
        .summary("Takes ranges of slots away from their nodes.")
        .run(onNode((cluster, q, out) -> assign(cluster, q, ranges(q, out), false, out)));
    c.sub("FAILOVER", -2, "3.0.0", CHANGES_CLUSTER, "options=[FORCE | TAKEOVER]")
        .complexity("O(1)")
        .summary("Makes this replica the primary.")
        .run(onNode(this::failOver));
    c.sub("FLUSHSLOTS", 2, "3.0.0", CHANGES_CLUSTER, "")
        .complexity("O(1)")
        .summary("Takes all slots away from this node, which must be empty.")
        .run(onNode(ClusterCommands::flushSlots));
    c.sub("FORGET", 3, "3.0.0", CHANGES_CLUSTER, "node-id")
        .complexity("O(1)")
        .summary("Removes a node from the cluster.")
        .run(onNode(ClusterCommands::forget));
    c.sub("LEAVE", 2, "8.0.0", CHANGES_CLUSTER, "")
        .complexity("O(N), N = keys")
        .summary("Gives all slots of this node to others, and removes it from the cluster.")
        .run(
            onNode(
                (cluster, q, out) ->
                    change(q, out, () -> moves().leave(Long.MAX_VALUE / 2, false))));
    c.sub(
            "MEET",
            -4,
            "3.0.0",
            CHANGES_CLUSTER,
            "ip port cluster-bus-port=[cluster-bus-port:integer]^4.0.0")
        .history("4.0.0", "the port for other nodes")
        .complexity("O(1)")
        .summary("Unites the cluster with that of another node.")
        .run(onNode(ClusterCommands::meet));
    c.sub(
            "MIGRATESLOTS",
            -7,
            "9.0.0",
            CHANGES_CLUSTER,
            "slotsrange=SLOTSRANGE range=<start-slot end-slot> [start-slot end-slot ...] node=NODE"
                + " node-id")
        .complexity("O(1)")
        .summary("Begins to move slots of this node, with all their keys, to another one.")
        .run(onNode(this::migrateSlots));
    c.sub("REPLICATE", 3, "3.0.0", CHANGES_CLUSTER, "node-id")
        .complexity("O(1)")
        .summary("Makes this node a replica of another one.")
        .run(onNode(ClusterCommands::replicate));
    c.sub("RESET", -2, "3.0.0", ADMIN | STALE | NOSCRIPT | ALL_SHARDS, "reset-type=[HARD | SOFT]")
        .complexity("O(N), N = nodes, and keys of a replica")
        .summary("Takes this node out of its cluster, as a primary without slots or keys.")
        .run(onNode(this::reset));
    c.sub("SAVECONFIG", 2, "3.0.0", CHANGES_CLUSTER, "")
        .complexity("O(1)")
        .summary("Makes sure that the state of the cluster is on disk. Here it always is.")
        .run(onNode((cluster, q, out) -> out.ok()));
    c.sub("SET-CONFIG-EPOCH", 3, "3.0.0", CHANGES_CLUSTER, "config-epoch")
        .complexity("O(1)")
        .summary("Sets the epoch of a fresh node. Here each has one of its own already.")
        .run(onNode(ClusterCommands::setConfigEpoch));
    c.sub(
            "SETSLOT",
            -4,
            "3.0.0",
            CHANGES_CLUSTER,
            "slot subcommand=<importing=IMPORTING node-id | migrating=MIGRATING node-id | node=NODE"
                + " node-id | STABLE>")
        .complexity("O(1)")
        .summary("Begins, ends or cancels the move of a slot.")
        .run(onNode(this::setSlot));
  }

  // ---- what this node has

  private void countFailureReports(Cluster cluster, Request q, RespWriter out) {
    Node node = knownNode(cluster, q, 2, out);
    if (node != null) {
      out.integer(node.hasFailed() ? 1 : 0);
    }
  }

  private static void countKeysInSlot(Cluster cluster, Request q, RespWriter out) {
    if (!q.isLong(2)) {
      out.error(Errors.NOT_INTEGER);
    } else if (!isSlot(q.longAt(2))) {
      out.error("ERR Invalid slot");
    } else {
      int slot = (int) q.longAt(2);
      Shard shard = q.keyspace().shardOfSlot(slot);
      q.beginStep(shard.index());
      try {
        Partition partition = shard.partition(0);
        out.integer(partition == null ? 0 : partition.slotSize(slot));
      } finally {
        q.endStep(shard.index());
      }
    }
  }

  private static void getKeysInSlot(Cluster cluster, Request q, RespWriter out) {
    if (!q.isLong(2) || !q.isLong(3)) {
      out.error(Errors.NOT_INTEGER);
      return;
    } else if (!isSlot(q.longAt(2)) || q.longAt(3) < 0) {
      out.error("ERR Invalid slot or number of keys");
      return;
    }
    int slot = (int) q.longAt(2);
    long most = q.longAt(3);
    List<byte[]> keys = new ArrayList<>();
    Shard shard = q.keyspace().shardOfSlot(slot);
    q.beginStep(shard.index());
    try {
      Partition partition = shard.partition(0);
      if (partition != null && most > 0) {
        long cursor = 0;
        do {
          cursor = partition.scan(slot, cursor, q.walker(), e -> keys.add(e.copyKey()));
        } while (cursor != 0 && keys.size() < most);
      }
    } finally {
      q.endStep(shard.index());
    }
    int count = (int) Math.min(most, keys.size());
    out.array(count);
    keys.subList(0, count).forEach(out::bulk);
  }

  private static boolean isSlot(long number) {
    return number >= 0 && number < Slots.COUNT;
  }

  // ---- arguments

  private static @Nullable Node knownNode(Cluster cluster, Request q, int i, RespWriter out) {
    Node node = cluster.view().topology().node(q.text(i));
    if (node == null) {
      out.error("ERR Unknown node " + q.textOfC(i));
    }
    return node;
  }

  /** The slots that a command names one by one; null: an error has been replied. */
  private static @Nullable BitSet slots(Request q, RespWriter out) {
    BitSet slots = new BitSet(Slots.COUNT);
    for (int i = 2; i < q.argc(); i++) {
      if (!q.isLong(i) || !isSlot(q.longAt(i))) {
        out.error(BAD_SLOT);
        return null;
      }
    }
    for (int i = 2; i < q.argc(); i++) {
      if (!add(slots, (int) q.longAt(i), out)) {
        return null;
      }
    }
    return slots;
  }

  private static boolean add(BitSet slots, int slot, RespWriter out) {
    if (slots.get(slot)) {
      out.error("ERR Slot " + slot + " specified multiple times");
      return false;
    }
    slots.set(slot);
    return true;
  }

  /** The slots of the ranges that a command names; null: an error has been replied. */
  private static @Nullable BitSet ranges(Request q, RespWriter out) {
    return ranges(q, 2, q.argc(), out);
  }

  private static @Nullable BitSet ranges(Request q, int from, int to, RespWriter out) {
    if ((to - from) % 2 == 1) {
      out.error(Errors.wrongArity(q.command().fullName()));
      return null;
    }
    for (int i = from; i < to; i += 2) {
      if (!q.isLong(i) || !isSlot(q.longAt(i)) || !q.isLong(i + 1) || !isSlot(q.longAt(i + 1))) {
        out.error(BAD_SLOT);
        return null;
      } else if (q.longAt(i) > q.longAt(i + 1)) {
        out.error(
            "ERR start slot number "
                + q.longAt(i)
                + " is greater than end slot number "
                + q.longAt(i + 1));
        return null;
      }
    }
    BitSet slots = new BitSet(Slots.COUNT);
    for (int i = from; i < to; i += 2) {
      for (int slot = (int) q.longAt(i); slot <= q.longAt(i + 1); slot++) {
        if (!add(slots, slot, out)) {
          return null;
        }
      }
    }
    return slots;
  }

  // ---- changes

  /** Changes the cluster without blocking other clients, and replies OK or an error. */
  static void change(Request q, RespWriter out, Supplier<@Nullable String> task) {
    PersistenceCommands.done(
        q,
        out,
        () -> {
          String error = task.get();
          return error == null ? "" : error;
        },
        (error, reply) -> {
          if (error.isEmpty()) {
            reply.ok();
          } else {
            reply.error(error);
          }
        });
  }

  private static void change(Cluster cluster, Request q, RespWriter out, Change change) {
    change(q, out, () -> cluster.change(change));
  }

  private void migrateSlots(Cluster cluster, Request q, RespWriter out) {
    int last = q.argc() - 2;
    if (!q.is(2, "slotsrange") || !q.is(last, "node")) {
      out.error(Errors.SYNTAX);
      return;
    }
    BitSet slots = ranges(q, 3, last, out);
    if (slots != null) {
      String error = moves().request(slots, q.text(last + 1));
      if (error == null) {
        out.ok();
      } else {
        out.error(error);
      }
    }
  }

  private static void configure(Cluster cluster, Request q, RespWriter out) {
    String file = cluster.view().topology().file();
    if (q.argc() == 3) {
      byte[] json = q.copy(2);
      change(q, out, () -> cluster.configure(json));
    } else if (q.argc() > 3) {
      out.error(Errors.SYNTAX);
    } else if (file == null) {
      out.nil();
    } else {
      out.bulk(Bytes.utf8(file));
    }
  }

  private static void assign(
      Cluster cluster, Request q, @Nullable BitSet slots, boolean adds, RespWriter out) {
    if (slots == null) {
      return;
    }
    Topology topology = cluster.view().topology();
    for (int slot = slots.nextSetBit(0); slot >= 0; slot = slots.nextSetBit(slot + 1)) {
      if (adds == (topology.owner(slot) != null)) {
        out.error("ERR Slot " + slot + (adds ? " is already busy" : " is already unassigned"));
        return;
      }
    }
    change(cluster, q, out, new Change.Assign(slots, adds ? cluster.id() : null, true));
  }

  private static void flushSlots(Cluster cluster, Request q, RespWriter out) {
    if (q.keyspace().size(0) > 0) {
      out.error("ERR DB must be empty to perform CLUSTER FLUSHSLOTS.");
      return;
    }
    BitSet own = cluster.view().topology().slots(cluster.id());
    change(cluster, q, out, new Change.Assign(own, null, false));
  }

  private static void forget(Cluster cluster, Request q, RespWriter out) {
    String id = q.text(2);
    Topology topology = cluster.view().topology();
    Node self = cluster.view().self();
    if (topology.node(id) == null) {
      if (cluster.hasForgotten(id)) {
        out.ok(); // tools tell every node
      } else {
        out.error("ERR Unknown node " + q.textOfC(2));
      }
    } else if (id.equals(cluster.id())) {
      out.error("ERR I tried hard but I can't forget myself...");
    } else if (self != null && id.equals(self.primary())) {
      out.error("ERR Can't forget my master!");
    } else {
      change(cluster, q, out, new Change.Forget(id));
    }
  }

  private static void meet(Cluster cluster, Request q, RespWriter out) {
    if (!q.isLong(3)) {
      out.error("ERR Invalid base port specified: " + q.textOfC(3));
      return;
    } else if (q.argc() > 4 && !q.isLong(4)) {
      out.error("ERR Invalid bus port specified: " + q.textOfC(4));
      return;
    }
    long port = q.longAt(3);
    long busPort = q.argc() > 4 ? q.longAt(4) : port + BUS_PORT_DISTANCE;
    String host = q.text(2);
    if (port < 1 || port > PORT_MAX || busPort < 1 || busPort > PORT_MAX || !isAddress(host)) {
      out.error("ERR Invalid node address specified: " + q.textOfC(2) + ":" + q.textOfC(3));
      return;
    }
    change(q, out, () -> cluster.meet(host, (int) port, (int) busPort));
  }

  /** Whether a text is an IP address, not a name. */
  private static boolean isAddress(String host) {
    return host.indexOf(':') >= 0 || host.matches("\\d{1,3}(\\.\\d{1,3}){3}");
  }

  private static void replicate(Cluster cluster, Request q, RespWriter out) {
    Node node = knownNode(cluster, q, 2, out);
    Node self = cluster.view().self();
    if (node == null) {
      return;
    } else if (self != null && self.id().equals(node.id())) {
      out.error("ERR Can't replicate myself");
    } else if (!node.isPrimary()) {
      out.error("ERR I can only replicate a master, not a replica.");
    } else if (self != null
        && self.isPrimary()
        && (!cluster.view().topology().slots(self.id()).isEmpty() || q.keyspace().size(0) > 0)) {
      out.error("ERR To set a master the node must be empty and without assigned slots.");
    } else {
      change(cluster, q, out, new Change.Replicate(cluster.id(), node.id()));
    }
  }

  private void failOver(Cluster cluster, Request q, RespWriter out) {
    boolean isForced = q.argc() > 2 && (q.is(2, "force") || q.is(2, "takeover"));
    Node self = cluster.view().self();
    if (q.argc() > 3 || (q.argc() == 3 && !isForced)) {
      out.error(Errors.SYNTAX);
    } else if (self == null || self.isPrimary()) {
      out.error("ERR You should send CLUSTER FAILOVER to a replica");
    } else if (isForced) {
      change(cluster, q, out, new Change.Promote(cluster.id(), true));
    } else {
      change(q, out, () -> moves().takeOver());
    }
  }

  private Moves moves() {
    return requireNonNull(engine.moves()); // each node has them
  }

  private void reset(Cluster cluster, Request q, RespWriter out) {
    View view = cluster.view();
    boolean isHard = q.argc() == 3 && q.is(2, "hard");
    Node self = view.self();
    boolean isPrimary = engine.replication().link() == null || (self != null && self.isPrimary());
    if (q.argc() > 3 || (q.argc() == 3 && !q.is(2, "hard") && !q.is(2, "soft"))) {
      out.error(Errors.SYNTAX);
    } else if (isPrimary && q.keyspace().size(0) > 0) {
      out.error("ERR CLUSTER RESET can't be called with master nodes containing keys");
    } else {
      CompletableFuture<@Nullable String> error = new CompletableFuture<>();
      Handler then = (reset, reply) -> endReset(reset, error.join(), isPrimary, reply);
      if (q.mayBlock()) {
        q.await(() -> error.complete(cluster.reset(view, isHard)), then);
      } else {
        error.complete(cluster.reset(view, isHard));
        then.handle(q, out);
      }
    }
  }

  private static void endReset(
      Request q, @Nullable String error, boolean wasPrimary, RespWriter out) {
    if (error != null) {
      out.error(error);
      return;
    } else if (!wasPrimary) { // its keys were its primary's
      q.db().flush(false);
      Effects unused = q.effect(1).word("FLUSHDB");
    }
    out.ok();
  }

  private static void setConfigEpoch(Cluster cluster, Request q, RespWriter out) {
    if (!q.isLong(2)) {
      out.error(Errors.NOT_INTEGER);
    } else if (q.longAt(2) < 0) {
      out.error("ERR Invalid config epoch specified: " + q.longAt(2));
    } else if (cluster.view().topology().nodes().size() > 1) {
      out.error(
          "ERR The user can assign a config epoch only when the node does not know any other"
              + " node.");
    } else {
      out.ok();
    }
  }

  private void setSlot(Cluster cluster, Request q, RespWriter out) {
    if (!q.isLong(2) || !isSlot(q.longAt(2))) {
      out.error(BAD_SLOT);
      return;
    }
    int slot = (int) q.longAt(2);
    if (q.is(3, "stable") && q.argc() == 4) {
      change(cluster, q, out, new Change.Move(slot, null));
    } else if (q.argc() == 5 && (q.is(3, "migrating") || q.is(3, "importing"))) {
      move(cluster, q, slot, out);
    } else if (q.argc() == 5 && q.is(3, "node")) {
      give(cluster, q, slot, out);
    } else {
      out.error("ERR Invalid CLUSTER SETSLOT action or number of arguments. Try CLUSTER HELP");
    }
  }

  /** Begins to move a slot; both nodes are told, and the second one changes nothing. */
  private void move(Cluster cluster, Request q, int slot, RespWriter out) {
    boolean leaves = q.is(3, "migrating");
    Node owner = cluster.view().topology().owner(slot);
    Node other = cluster.view().topology().node(q.text(4));
    boolean isOwner = cluster.view().isSelf(owner);
    if (leaves && !isOwner) {
      out.error("ERR I'm not the owner of hash slot " + slot);
    } else if (!leaves && isOwner) {
      out.error("ERR I'm already the owner of hash slot " + slot);
    } else if (other == null) {
      out.error("ERR I don't know about node " + q.textOfC(4));
    } else if (!other.isPrimary()) {
      out.error("ERR Target node is not a master");
    } else {
      Change move = new Change.Move(slot, leaves ? other.id() : cluster.id());
      change(
          q,
          out,
          () -> {
            String refusal = leaves ? moves().refuseMoveByKeys(slot) : null;
            String error = cluster.change(refusal == null ? move : new Change.Move(slot, null));
            return refusal == null ? error : refusal;
          });
    }
  }

  /** Ends the move of a slot; all nodes may be told, and only the first one changes anything. */
  private static void give(Cluster cluster, Request q, int slot, RespWriter out) {
    Node to = knownNode(cluster, q, 4, out);
    if (to == null) {
      return;
    }
    Node owner = cluster.view().topology().owner(slot);
    Shard shard = q.keyspace().shardOfSlot(slot);
    q.beginStep(shard.index());
    Partition partition = shard.partition(0);
    boolean hasKeys = partition != null && partition.slotSize(slot) > 0;
    q.endStep(shard.index());
    if (!to.isPrimary()) {
      out.error("ERR Target node is not a master");
    } else if (cluster.view().isSelf(owner) && !cluster.view().isSelf(to) && hasKeys) {
      out.error(
          "ERR Can't assign hashslot "
              + slot
              + " to a different node while I still hold keys for this hash slot.");
    } else if (to.equals(owner) && cluster.view().topology().target(slot) == null) {
      out.ok();
    } else if (owner != null
        && !owner.hasFailed()
        && !to.equals(owner)
        && !cluster.view().isSelf(owner)
        && !cluster.view().isSelf(to)) {
      change(q, out, () -> cluster.confirmOwner(slot, to.id())); // it may still have keys
    } else {
      BitSet slots = new BitSet();
      slots.set(slot);
      change(cluster, q, out, new Change.Assign(slots, to.id(), true));
    }
  }
}
