package io.hydrion.command.cluster;

import static io.hydrion.config.Directives.CLUSTER_ENABLED;
import static io.hydrion.execution.CommandDefinition.row;
import static io.hydrion.protocol.spec.CommandFlags.*;
import static io.hydrion.protocol.spec.CommandFlags.NOSCRIPT;
import static io.hydrion.protocol.spec.CommandFlags.NO_MULTI;
import static java.util.Objects.requireNonNull;

import io.hydrion.cluster.Cluster;
import io.hydrion.cluster.migration.SlotMigrations;
import io.hydrion.cluster.migration.Switchover;
import io.hydrion.cluster.topology.Announcement;
import io.hydrion.cluster.topology.Node;
import io.hydrion.cluster.topology.Topology;
import io.hydrion.cluster.topology.TopologyChange;
import io.hydrion.cluster.topology.TopologyView;
import io.hydrion.command.BulkList;
import io.hydrion.command.Help;
import io.hydrion.command.Offload;
import io.hydrion.config.Settings;
import io.hydrion.execution.CommandDefinition;
import io.hydrion.execution.CommandHandler;
import io.hydrion.execution.Database;
import io.hydrion.execution.Databases;
import io.hydrion.execution.Request;
import io.hydrion.execution.session.Session;
import io.hydrion.memory.NoMemoryException;
import io.hydrion.protocol.CommandError;
import io.hydrion.protocol.Errors;
import io.hydrion.protocol.RespWriter;
import io.hydrion.protocol.spec.AuditPolicy;
import io.hydrion.protocol.spec.CommandSpec;
import io.hydrion.protocol.spec.CommandTable;
import io.hydrion.protocol.spec.CommandTrait;
import io.hydrion.protocol.spec.DatabaseSpec;
import io.hydrion.replication.PrimaryLink;
import io.hydrion.replication.Replication;
import io.hydrion.store.Partition;
import io.hydrion.store.PartitionScanner;
import io.hydrion.store.Shard;
import io.hydrion.util.Bytes;
import io.hydrion.util.Slots;
import io.hydrion.util.io.OsErrors;
import java.io.IOException;
import java.nio.ByteBuffer;
import java.util.BitSet;
import java.util.List;
import java.util.concurrent.CompletableFuture;
import java.util.function.Supplier;
import org.jspecify.annotations.Nullable;

/** The CLUSTER command, and the connection commands ASKING, READONLY and READWRITE. */
public final class ClusterCommands {

  private static final int CHANGES_CLUSTER = ADMIN | STALE | NO_ASYNC_LOADING;
  private static final int WORD_MAX = 128;
  private static final int CALL_BYTES_MAX = 4096;

  private static final int PORT_MAX = 65_535;

  private final Replication replication;
  private final Supplier<@Nullable Cluster> currentCluster;
  private final Supplier<@Nullable SlotMigrations> migrations;
  private final ClusterReport report;

  /** Runs a command on a node of a cluster. */
  private interface Action {
    void run(Cluster cluster, Request request, RespWriter out);
  }

  public ClusterCommands(
      Settings settings,
      Replication replication,
      Supplier<@Nullable Cluster> currentCluster,
      Supplier<@Nullable SlotMigrations> migrations) {
    this.replication = replication;
    this.currentCluster = currentCluster;
    this.migrations = migrations;
    report = new ClusterReport(settings, replication);
  }

  private CommandHandler onNode(Action action) {
    return (request, out) -> {
      Cluster cluster = currentCluster.get();
      if (cluster == null) {
        out.error(
            request.settings().get(CLUSTER_ENABLED) ? Errors.LOADING : Errors.CLUSTER_DISABLED);
      } else {
        action.run(cluster, request, out);
      }
    };
  }

  /**
   * Wraps the handler of a command that concerns slots, or by which client libraries detect a
   * cluster. A replication group rejects these commands as a standalone server does.
   */
  private CommandHandler onShardedNode(Action action) {
    CommandHandler handler = onNode(action);
    return (request, out) -> {
      if (request.settings().isReplicationGroup()) {
        throw new CommandError(Errors.CLUSTER_DISABLED);
      }
      handler.handle(request, out);
    };
  }

  /** Returns the definitions of the commands that this class implements. */
  public List<CommandDefinition> table() {
    return List.of(
        connection("ASKING", FAST, "Does nothing, since no slot is ever half moved.")
            .trait(CommandTrait.BINDS_CONNECTION)
            .trait(CommandTrait.NOT_RATE_LIMITED)
            .trait(CommandTrait.SENT_BY_PROXY)
            .run(onShardedNode((cluster, request, out) -> out.ok())),
        connection(
                "READONLY",
                LOADING | STALE | FAST,
                "Lets this connection read from a replica of a cluster.")
            .trait(CommandTrait.BINDS_CONNECTION)
            .trait(CommandTrait.NOT_RATE_LIMITED)
            .run(onShardedNode((cluster, request, out) -> readFromReplicas(request, true, out))),
        connection(
                "READWRITE", LOADING | STALE | FAST, "Turns off READONLY mode for this connection.")
            .trait(CommandTrait.BINDS_CONNECTION)
            .trait(CommandTrait.NOT_RATE_LIMITED)
            .run(onShardedNode((cluster, request, out) -> readFromReplicas(request, false, out))),
        cluster());
  }

  private static CommandDefinition.Builder connection(String name, int flags, String summary) {
    return row(name, 1, "cluster", "3.0.0", flags)
        .acl("connection")
        .complexity("O(1)")
        .summary(summary);
  }

  private static void readFromReplicas(Request request, boolean value, RespWriter out) {
    request.session().cluster().setReadsFromReplicas(value);
    out.ok();
  }

  private CommandDefinition cluster() {
    CommandDefinition container =
        row("CLUSTER", -2, "cluster", "3.0.0", 0)
            .summary("Shows and changes the cluster.")
            .container();
    addReports(container);
    addChanges(container);
    return container;
  }

  private void addReports(CommandDefinition container) {
    container
        .sub("COUNT-FAILURE-REPORTS", 3, "3.0.0", ADMIN | STALE, "node-id")
        .tips("nondeterministic_output")
        .audit(AuditPolicy.NONE)
        .complexity("O(1)")
        .summary("Tells whether the cluster has agreed that a node has failed, as 1 or 0.")
        .run(onNode(this::countFailureReports));
    container
        .sub("COUNTKEYSINSLOT", 3, "3.0.0", STALE, "slot")
        .databases(new DatabaseSpec.Selected())
        .complexity("O(1)")
        .summary("Counts the keys of this node in a slot.")
        .run(onShardedNode(ClusterCommands::countKeysInSlot));
    container
        .sub("GETKEYSINSLOT", 4, "3.0.0", STALE, "slot count")
        .tips("nondeterministic_output")
        .databases(new DatabaseSpec.Selected())
        .complexity("O(N), N = keys asked for")
        .summary("Lists keys of this node in a slot.")
        .run(onShardedNode(ClusterCommands::getKeysInSlot));
    container.help("5.0.0").run(onNode((cluster, request, out) -> Help.subcommands(request, out)));
    report(
            container,
            "INFO",
            "3.0.0",
            STALE,
            "O(N), N = nodes",
            "Returns the state of the cluster.")
        .trait(CommandTrait.MONITORING)
        .run(onNode(report::info));
    container
        .sub("KEYSLOT", 3, "3.0.0", STALE, "key:string")
        .complexity("O(N), N = length of the key")
        .summary("Returns the slot of a key.")
        .run(onShardedNode((cluster, request, out) -> out.integer(request.slot(2))));
    report(
            container,
            "LINKS",
            "7.0.0",
            STALE,
            "O(N), N = nodes",
            "Lists connections to other nodes.")
        .run(onNode(report::links));
    report(
            container,
            "MEMBERS",
            "8.0.0",
            STALE,
            "O(N), N = nodes",
            "Describes all nodes as CLUSTER NODES does, also in a replication group.")
        .trait(CommandTrait.MONITORING)
        .run(onNode(report::nodes));
    report(container, "MOVES", "8.0.0", STALE, "O(1)", "Lists the slots that are being migrated.")
        .run(onNode((cluster, request, out) -> ClusterReport.moves(moves(), out)));
    container
        .sub("MYID", 2, "3.0.0", STALE)
        .complexity("O(1)")
        .summary("Returns the id of this node.")
        .run(onNode((cluster, request, out) -> out.bulk(cluster.id())));
    report(
            container,
            "MYSHARDID",
            "7.2.0",
            STALE,
            "O(N), N = nodes",
            "Returns the id of this shard.")
        .run(onNode(report::myShardId));
    report(
            container,
            "NODES",
            "3.0.0",
            STALE,
            "O(N), N = nodes",
            "Describes all nodes, one per line.")
        .trait(CommandTrait.MONITORING)
        .run(onShardedNode(report::nodes));
    report(
            container,
            "PROBLEMS",
            "8.0.0",
            STALE,
            "O(N), N = nodes",
            "Lists the cluster's problems and how to fix them.")
        .run(onNode(ClusterReport::problems));
    container
        .sub("REPLICAS", 3, "5.0.0", ADMIN | STALE, "node-id")
        .tips("nondeterministic_output")
        .audit(AuditPolicy.NONE)
        .complexity("O(N), N = nodes")
        .summary("Describes the replicas of a node.")
        .run(onNode(report::replicas));
    report(
            container,
            "SHARDS",
            "7.0.0",
            LOADING | STALE,
            "O(N), N = nodes",
            "Describes the slots and nodes of each shard.")
        .run(onShardedNode(report::shards));
    container
        .sub("SLAVES", 3, "3.0.0", ADMIN | STALE, "node-id")
        .tips("nondeterministic_output")
        .deprecated("5.0.0", "`CLUSTER REPLICAS`")
        .audit(AuditPolicy.NONE)
        .complexity("O(N), N = nodes")
        .summary("Describes the replicas of a node.")
        .run(onNode(report::replicas));
    container
        .sub("SLOT-STATS", -4, "8.2.0", STALE)
        .syntax(
            "filter=<slotsrange=[SLOTSRANGE start:integer end:integer] | orderby=[ORDERBY metric"
                + " [LIMIT limit:integer] order=[ASC | DESC]]>")
        .complexity("O(N), N = slots")
        .summary("Returns how many keys the slots of this node have.")
        .run(onShardedNode(SlotStats::reply));
    report(
            container,
            "SLOTS",
            "3.0.0",
            LOADING | STALE,
            "O(N), N = nodes",
            "Lists ranges of slots, and which nodes have them.")
        .deprecated("7.0.0", "`CLUSTER SHARDS`")
        .history("4.0.0", "the ids of the nodes")
        .history("7.0.0", "further names of the nodes")
        .run(onShardedNode(report::slots));
  }

  private static CommandDefinition.Builder report(
      CommandDefinition container,
      String name,
      String since,
      int flags,
      String complexity,
      String summary) {
    return container
        .sub(name, 2, since, flags)
        .tips("nondeterministic_output")
        .complexity(complexity)
        .summary(summary);
  }

  private void addChanges(CommandDefinition container) {
    container
        .sub("ADDSLOTS", -3, "3.0.0", CHANGES_CLUSTER, "slot [slot ...]")
        .complexity("O(N), N = slots")
        .summary("Gives free slots to this node.")
        .run(
            onShardedNode(
                (cluster, request, out) -> assign(cluster, request, slots(request), true, out)));
    container
        .sub("ADDSLOTSRANGE", -4, "7.0.0", CHANGES_CLUSTER)
        .syntax("range=<start-slot end-slot> [start-slot end-slot ...]")
        .complexity("O(N), N = slots")
        .summary("Gives ranges of free slots to this node.")
        .run(
            onShardedNode(
                (cluster, request, out) -> assign(cluster, request, ranges(request), true, out)));
    container
        .sub("BUMPEPOCH", 2, "3.0.0", CHANGES_CLUSTER)
        .tips("nondeterministic_output")
        .complexity("O(1)")
        .summary(
            "Gives this node the highest epoch. In Hydrion, every node already has a unique epoch.")
        .run(
            onNode((cluster, request, out) -> out.simple("STILL " + ClusterReport.epoch(cluster))));
    container
        .sub("CALL", -4, "8.0.0", STALE | NOSCRIPT | NO_MULTI, "node-id command [arg [arg ...]]")
        .acl("dangerous")
        .tips("nondeterministic_output")
        .trait(CommandTrait.MONITORING)
        .complexity("depends on the command")
        .summary("Runs a report, CLUSTER FAILOVER or CLUSTER LEAVE on another node.")
        .run(onNode(ClusterCommands::call));
    container
        .sub("CONFIG", -2, "8.0.0", CHANGES_CLUSTER, "json=[json]")
        .complexity("O(N), N = nodes")
        .summary("Returns or replaces the file that all nodes have in common.")
        .run(
            (request, out) -> {
              if (request.settings().get(CLUSTER_ENABLED)) {
                onNode(ClusterCommands::configure).handle(request, out);
              } else {
                SingleNodeFile.configure(request, out);
              }
            });
    container
        .sub("DELSLOTS", -3, "3.0.0", CHANGES_CLUSTER, "slot [slot ...]")
        .complexity("O(N), N = slots")
        .summary("Takes slots away from their nodes.")
        .run(
            onShardedNode(
                (cluster, request, out) -> assign(cluster, request, slots(request), false, out)));
    container
        .sub("DELSLOTSRANGE", -4, "7.0.0", CHANGES_CLUSTER)
        .syntax("range=<start-slot end-slot> [start-slot end-slot ...]")
        .complexity("O(N), N = slots")
        .summary("Takes ranges of slots away from their nodes.")
        .run(
            onShardedNode(
                (cluster, request, out) -> assign(cluster, request, ranges(request), false, out)));
    container
        .sub("CLEARLOSSES", 2, "8.0.0", CHANGES_CLUSTER)
        .complexity("O(1)")
        .summary("Removes the warnings that acknowledged writes may have been lost in a crash.")
        .run(onNode(ClusterCommands::clearLosses));
    container
        .sub("FAILOVER", -2, "3.0.0", CHANGES_CLUSTER, "options=[FORCE | TAKEOVER]")
        .trait(CommandTrait.REMOTELY_CALLABLE)
        .complexity("O(1)")
        .summary("Makes this replica the primary.")
        .run(onNode(this::failOver));
    container
        .sub("FLUSHSLOTS", 2, "3.0.0", CHANGES_CLUSTER)
        .complexity("O(1)")
        .summary("Takes all slots away from this node, which must be empty.")
        .run(onShardedNode(ClusterCommands::flushSlots));
    container
        .sub("FORGET", 3, "3.0.0", CHANGES_CLUSTER, "node-id")
        .complexity("O(1)")
        .summary("Removes a node from the cluster.")
        .run(onNode(ClusterCommands::forget));
    container
        .sub("LEAVE", 2, "8.0.0", CHANGES_CLUSTER | NOSCRIPT | NO_MULTI)
        .trait(CommandTrait.REMOTELY_CALLABLE)
        .complexity("O(N), N = keys")
        .summary("Gives all slots of this node to others, and removes it from the cluster.")
        .run(
            onNode(
                (cluster, request, out) -> Offload.replyOk(request, out, () -> moves().leave())));
    container
        .sub("MEET", -4, "3.0.0", CHANGES_CLUSTER)
        .syntax("ip port cluster-bus-port=[cluster-bus-port:integer]^4.0.0")
        .history("4.0.0", "the port for other nodes")
        .complexity("O(1)")
        .summary("Adds an empty node to a cluster.")
        .run(onNode(ClusterCommands::meet));
    container
        .sub("MIGRATESLOTS", -7, "9.0.0", CHANGES_CLUSTER)
        .syntax(
            "slotsrange=SLOTSRANGE range=<start-slot end-slot> [start-slot end-slot ...] node=NODE"
                + " node-id")
        .complexity("O(1)")
        .summary("Begins to move slots of this node, with all their keys, to another one.")
        .run(onShardedNode(this::migrateSlots));
    container
        .sub("RECOVER", -2, "8.0.0", CHANGES_CLUSTER, "forget=[FORGET]")
        .complexity("O(N), N = nodes")
        .summary("Recovers the cluster with the nodes that answer, even without a majority.")
        .run(onNode(ClusterCommands::recover));
    container
        .sub("REPLICATE", 3, "3.0.0", CHANGES_CLUSTER, "node-id")
        .complexity("O(1)")
        .summary("Makes this node a replica of another one.")
        .run(onShardedNode(ClusterCommands::replicate));
    container
        .sub("RESET", -2, "3.0.0", ADMIN | STALE | NOSCRIPT | ALL_SHARDS)
        .syntax("reset-type=[HARD | SOFT]")
        .complexity("O(N), N = nodes, and keys of a replica")
        .summary("Takes this node out of its cluster, as a primary without slots or keys.")
        .run(onNode(this::reset));
    container
        .sub("SAVECONFIG", 2, "3.0.0", CHANGES_CLUSTER)
        .complexity("O(1)")
        .summary("Makes sure that the state of the cluster is on disk. In Hydrion, it always is.")
        .run(onNode((cluster, request, out) -> out.ok()));
    container
        .sub("SET-CONFIG-EPOCH", 3, "3.0.0", CHANGES_CLUSTER, "config-epoch")
        .complexity("O(1)")
        .summary(
            "Sets the epoch of a fresh node. In Hydrion, every node already has a unique epoch.")
        .run(onNode(ClusterCommands::setConfigEpoch));
    container
        .sub("SETSLOT", -4, "3.0.0", CHANGES_CLUSTER)
        .syntax(
            "slot subcommand=<importing=IMPORTING node-id | migrating=MIGRATING node-id | node=NODE"
                + " node-id | STABLE>")
        .complexity("O(1)")
        .summary("Moves a slot, with all its data, to another node.")
        .run(onShardedNode(this::setSlot));
  }

  // ---- queries about this node

  private void countFailureReports(Cluster cluster, Request request, RespWriter out) {
    Node node = knownNode(cluster, request, 2);
    out.integer(node.hasFailed() ? 1 : 0);
  }

  private static void countKeysInSlot(Cluster cluster, Request request, RespWriter out) {
    if (!request.isLong(2)) {
      out.error(Errors.NOT_INTEGER);
    } else if (!isSlot(request.longAt(2))) {
      out.error("ERR Invalid slot");
    } else {
      int slot = (int) request.longAt(2);
      Shard shard = request.keyspace().shardOfSlot(slot);
      request.locks().beginStep(shard.index());
      try {
        out.integer(request.keyspace().slotSize(request.db().index(), slot));
      } finally {
        request.locks().endStep(shard.index());
      }
    }
  }

  private static void getKeysInSlot(Cluster cluster, Request request, RespWriter out) {
    if (!request.isLong(2) || !request.isLong(3)) {
      throw new CommandError(Errors.NOT_INTEGER);
    } else if (!isSlot(request.longAt(2)) || request.longAt(3) < 0) {
      throw new CommandError("ERR Invalid slot or number of keys");
    }
    int slot = (int) request.longAt(2);
    long most = request.longAt(3);
    BulkList keys = new BulkList(request);
    PartitionScanner.Visitor collect =
        entry -> {
          if (keys.count() < most) {
            keys.add(ByteBuffer.wrap(entry.keyBytes()), entry.keyOffset(), entry.keyLength());
          }
        };
    Shard shard = request.keyspace().shardOfSlot(slot);
    request.locks().beginStep(shard.index());
    try {
      Partition partition = shard.partition(request.db().index());
      if (partition != null && most > 0 && !request.keyspace().isHidden(slot)) {
        long cursor = 0;
        do {
          cursor = partition.scanner().scan(slot, cursor, request.walker(), collect);
        } while (cursor != 0 && keys.count() < most && !keys.isFull());
      }
    } finally {
      request.locks().endStep(shard.index());
    }
    if (keys.isFull()) {
      throw new CommandError(NoMemoryException.WORK_ERROR);
    }
    keys.writeTo(out);
  }

  private static boolean isSlot(long number) {
    return number >= 0 && number < Slots.COUNT;
  }

  // ---- arguments

  /**
   * Implements CLUSTER CALL. The remote node checks the user's ACL permissions, as for any
   * forwarded command.
   */
  private static void call(Cluster cluster, Request request, RespWriter out) {
    CommandTable commands = request.worker().context().commands();
    CommandSpec command = commands.find(request.text(3, WORD_MAX));
    if (command != null && !command.subcommands().isEmpty() && request.argc() > 4) {
      command = command.subcommands().get(Bytes.lower(request.text(4, WORD_MAX)));
    }
    if (command == null || !command.has(CommandTrait.REMOTELY_CALLABLE)) {
      List<String> callable =
          commands.all().stream()
              .filter(each -> each.has(CommandTrait.REMOTELY_CALLABLE))
              .map(CommandSpec::fullName)
              .sorted()
              .toList();
      throw new CommandError("ERR CLUSTER CALL runs only " + String.join(", ", callable));
    } else if (request.byteCount() > CALL_BYTES_MAX) {
      throw new CommandError("ERR the command is too long");
    }
    Offload.toNode(request, cluster, knownNode(cluster, request, 2), 3);
  }

  private static Node knownNode(Cluster cluster, Request request, int i) {
    Node node = cluster.view().topology().node(request.text(i));
    if (node == null) {
      throw new CommandError("ERR Unknown node " + request.textUpToNul(i));
    }
    return node;
  }

  /** Parses a command's arguments as individual slot numbers. */
  private static BitSet slots(Request request) {
    BitSet slots = new BitSet(Slots.COUNT);
    for (int i = 2; i < request.argc(); i++) {
      if (!request.isLong(i) || !isSlot(request.longAt(i))) {
        throw new CommandError(Errors.BAD_SLOT);
      }
    }
    for (int i = 2; i < request.argc(); i++) {
      add(slots, (int) request.longAt(i));
    }
    return slots;
  }

  private static void add(BitSet slots, int slot) {
    if (slots.get(slot)) {
      throw new CommandError("ERR Slot " + slot + " specified multiple times");
    }
    slots.set(slot);
  }

  /** Parses a command's arguments as slot ranges, each a start and an end. */
  private static BitSet ranges(Request request) {
    return ranges(request, 2, request.argc());
  }

  private static BitSet ranges(Request request, int from, int to) {
    if ((to - from) % 2 == 1) {
      throw new CommandError(Errors.wrongArity(request.command().fullName()));
    }
    for (int i = from; i < to; i += 2) {
      if (!request.isLong(i)
          || !isSlot(request.longAt(i))
          || !request.isLong(i + 1)
          || !isSlot(request.longAt(i + 1))) {
        throw new CommandError(Errors.BAD_SLOT);
      } else if (request.longAt(i) > request.longAt(i + 1)) {
        throw new CommandError(
            "ERR start slot number "
                + request.longAt(i)
                + " is greater than end slot number "
                + request.longAt(i + 1));
      }
    }
    BitSet slots = new BitSet(Slots.COUNT);
    for (int i = from; i < to; i += 2) {
      for (int slot = (int) request.longAt(i); slot <= request.longAt(i + 1); slot++) {
        add(slots, slot);
      }
    }
    return slots;
  }

  // ---- topology changes

  private static void change(
      Cluster cluster, Request request, RespWriter out, TopologyChange change) {
    Offload.replyOk(request, out, () -> cluster.change(change));
  }

  private void migrateSlots(Cluster cluster, Request request, RespWriter out) {
    int last = request.argc() - 2;
    if (!request.is(2, "slotsrange") || !request.is(last, "node")) {
      throw new CommandError(Errors.SYNTAX);
    }
    BitSet slots = ranges(request, 3, last);
    String error = moves().request(slots, request.text(last + 1));
    if (error == null) {
      out.ok();
    } else {
      out.error(error);
    }
  }

  private static void configure(Cluster cluster, Request request, RespWriter out) {
    String file = cluster.view().topology().file();
    if (request.argc() == 3) {
      byte[] json = request.copy(2);
      Offload.replyOk(request, out, () -> cluster.membership().configure(json));
    } else if (request.argc() > 3) {
      out.error(Errors.SYNTAX);
    } else if (file == null) {
      out.nil();
    } else {
      out.bulk(Bytes.utf8(file));
    }
  }

  private void assign(
      Cluster cluster, Request request, @Nullable BitSet slots, boolean adds, RespWriter out) {
    if (slots == null) {
      return;
    }
    Topology topology = cluster.view().topology();
    for (int slot = slots.nextSetBit(0); slot >= 0; slot = slots.nextSetBit(slot + 1)) {
      if (adds == (topology.owner(slot) != null)) {
        throw new CommandError(
            "ERR Slot " + slot + (adds ? " is already busy" : " is already unassigned"));
      }
    }
    if (adds) {
      Offload.replyOk(request, out, () -> moves().claim(slots));
    } else {
      change(cluster, request, out, new TopologyChange.Assign(slots, null, true));
    }
  }

  private static void flushSlots(Cluster cluster, Request request, RespWriter out) {
    if (request.keyspace().size() > 0) {
      throw new CommandError("ERR DB must be empty to perform CLUSTER FLUSHSLOTS.");
    }
    BitSet own = cluster.view().topology().slots(cluster.id());
    change(cluster, request, out, new TopologyChange.Assign(own, null, false));
  }

  private static void forget(Cluster cluster, Request request, RespWriter out) {
    String id = request.text(2);
    Topology topology = cluster.view().topology();
    Node self = cluster.view().self();
    if (topology.node(id) == null) {
      if (topology.left().contains(id)) {
        out.ok(); // already forgotten: tools send CLUSTER FORGET to every node
      } else {
        out.error("ERR Unknown node " + request.textUpToNul(2));
      }
    } else if (id.equals(cluster.id())) {
      out.error("ERR I tried hard but I can't forget myself...");
    } else if (self != null && id.equals(self.primary())) {
      out.error("ERR Can't forget my master!");
    } else {
      change(cluster, request, out, new TopologyChange.Forget(id));
    }
  }

  private static void meet(Cluster cluster, Request request, RespWriter out) {
    if (!request.isLong(3)) {
      throw new CommandError("ERR Invalid base port specified: " + request.textUpToNul(3));
    } else if (request.argc() > 4 && !request.isLong(4)) {
      throw new CommandError("ERR Invalid bus port specified: " + request.textUpToNul(4));
    }
    long port = request.longAt(3);
    long busPort = request.argc() > 4 ? request.longAt(4) : port + Announcement.BUS_PORT_DISTANCE;
    String host = request.text(2);
    if (port < 1 || port > PORT_MAX || busPort < 1 || busPort > PORT_MAX || !isAddress(host)) {
      throw new CommandError(
          "ERR Invalid node address specified: "
              + request.textUpToNul(2)
              + ":"
              + request.textUpToNul(3));
    }
    Offload.replyOk(request, out, () -> cluster.membership().meet(host + ':' + busPort));
  }

  /** Whether a text is an IP address, not a name. */
  private static boolean isAddress(String host) {
    return host.indexOf(':') >= 0 || host.matches("\\d{1,3}(\\.\\d{1,3}){3}");
  }

  private static void replicate(Cluster cluster, Request request, RespWriter out) {
    Node node = knownNode(cluster, request, 2);
    Node self = cluster.view().self();
    if (self != null && self.id().equals(node.id())) {
      out.error("ERR Can't replicate myself");
    } else if (!node.isPrimary()) {
      out.error("ERR I can only replicate a master, not a replica.");
    } else if (self != null
        && self.isPrimary()
        && (!cluster.view().topology().slots(self.id()).isEmpty()
            || request.keyspace().size() > 0)) {
      out.error("ERR To set a master the node must be empty and without assigned slots.");
    } else {
      change(cluster, request, out, new TopologyChange.Replicate(cluster.id(), node.id()));
    }
  }

  private void failOver(Cluster cluster, Request request, RespWriter out) {
    boolean isForced = request.argc() > 2 && (request.is(2, "force") || request.is(2, "takeover"));
    Node self = cluster.view().self();
    if (request.argc() > 3 || (request.argc() == 3 && !isForced)) {
      out.error(Errors.SYNTAX);
    } else if (isForced && request.is(2, "takeover") && mayTakeOver(cluster.view())) {
      Offload.replyOk(request, out, cluster.recovery()::takeOver);
    } else if (isForced && self != null && self.isPrimary() && cluster.acceptLoss()) {
      out.ok();
    } else if (self == null || self.isPrimary()) {
      out.error("ERR You should send CLUSTER FAILOVER to a replica");
    } else {
      Switchover switchover = moves().switchover();
      Offload.replyOk(request, out, isForced ? switchover::forceTakeOver : switchover::takeOver);
    }
  }

  private static void clearLosses(Cluster cluster, Request request, RespWriter out) {
    change(
        cluster, request, out, new TopologyChange.ClearLosses(cluster.view().topology().epoch()));
  }

  /**
   * Whether CLUSTER FAILOVER TAKEOVER is accepted here. Besides replicas, this includes a node that
   * restarted without a majority and does not know its role, and a replica that was promoted
   * automatically after the operator's TAKEOVER on another node.
   */
  private static boolean mayTakeOver(TopologyView view) {
    Node self = view.self();
    return self == null
        ? !view.hasLeft()
        : !self.isPrimary() || view.topology().hasJustTakenOver(self);
  }

  private static void recover(Cluster cluster, Request request, RespWriter out) {
    boolean forgets = request.argc() == 3 && request.is(2, "forget");
    if (request.argc() > 2 && !forgets) {
      throw new CommandError(Errors.SYNTAX);
    }
    Offload.replyOk(request, out, () -> cluster.recovery().recover(forgets));
  }

  private SlotMigrations moves() {
    // The slot migration manager always exists on a cluster node.
    return requireNonNull(migrations.get());
  }

  private void reset(Cluster cluster, Request request, RespWriter out) {
    TopologyView view = cluster.view();
    boolean isHard = request.argc() == 3 && request.is(2, "hard");
    Node self = view.self();
    boolean isPrimary = replication.link() == null || (self != null && self.isPrimary());
    if (request.argc() > 3
        || (request.argc() == 3 && !request.is(2, "hard") && !request.is(2, "soft"))) {
      out.error(Errors.SYNTAX);
    } else if (isPrimary && request.keyspace().size() > 0) {
      out.error("ERR CLUSTER RESET can't be called with master nodes containing keys");
    } else {
      PrimaryLink link = replication.link();
      boolean isCopy = !isPrimary && link != null && link.isUp() && cluster.isUp();
      boolean savesKeys = !isPrimary && !isCopy && request.keyspace().size() > 0;
      CompletableFuture<@Nullable String> error = new CompletableFuture<>();
      CommandHandler then = (reset, reply) -> endReset(reset, error.join(), isPrimary, reply);
      if (request.suspension().mayBlock()) {
        request
            .suspension()
            .await(() -> error.complete(reset(cluster, view, isHard, isCopy, savesKeys)), then);
      } else {
        error.complete(reset(cluster, view, isHard, isCopy, savesKeys));
        then.handle(request, out);
      }
    }
  }

  /**
   * Performs CLUSTER RESET.
   *
   * @param isCopy whether this node is a replica whose primary is running
   * @param savesKeys whether it has keys that must be quarantined first
   */
  private @Nullable String reset(
      Cluster cluster, TopologyView view, boolean isHard, boolean isCopy, boolean savesKeys) {
    try {
      if (moves().leftovers().ownsEvents()) {
        return "ERR CLUSTER RESET can't be called with master nodes containing events; use CLUSTER"
            + " LEAVE first, or CLUSTER FLUSHSLOTS to give them up";
      } else if (savesKeys) {
        replication.quarantine().save("reset", null, nothing -> {}, cluster::isClosed);
      }
      String error = cluster.membership().reset(view, isHard);
      if (error == null) {
        moves().leftovers().dropEvents(isCopy);
      }
      return error;
    } catch (IOException e) {
      return "ERR The data of this node cannot be quarantined or dropped: " + OsErrors.text(e);
    }
  }

  private static void endReset(
      Request request, @Nullable String error, boolean wasPrimary, RespWriter out) {
    if (error != null) {
      throw new CommandError(error);
    } else if (!wasPrimary) { // a replica that is reset drops its copy of the data
      Database db = request.db();
      int selected = db.index();
      for (int i = 0; i < request.keyspace().databases(); i++) {
        db.select(i);
        Databases.flush(db, false);
      }
      db.select(selected);
      request.propagation().effect(1).word("FLUSHALL");
    }
    out.ok();
  }

  private static void setConfigEpoch(Cluster cluster, Request request, RespWriter out) {
    if (!request.isLong(2)) {
      out.error(Errors.NOT_INTEGER);
    } else if (request.longAt(2) < 0) {
      out.error("ERR Invalid config epoch specified: " + request.longAt(2));
    } else if (cluster.view().topology().nodes().size() > 1) {
      out.error(
          "ERR The user can assign a config epoch only when the node does not know any other"
              + " node.");
    } else {
      out.ok();
    }
  }

  /**
   * Implements CLUSTER SETSLOT for tools that expect to move a slot key by key. MIGRATING or NODE,
   * whichever comes first, moves all of it, and the other steps find nothing to do.
   */
  private void setSlot(Cluster cluster, Request request, RespWriter out) {
    if (!request.isLong(2) || !isSlot(request.longAt(2))) {
      throw new CommandError(Errors.BAD_SLOT);
    } else if (request.argc() == 4 && request.is(3, "stable")) {
      out.ok();
      return;
    }
    boolean isMigrating = request.is(3, "migrating");
    boolean isImporting = request.is(3, "importing");
    if (request.argc() != 5 || !(isMigrating || isImporting || request.is(3, "node"))) {
      throw new CommandError(
          "ERR Invalid CLUSTER SETSLOT action or number of arguments. Try CLUSTER HELP");
    }
    int slot = (int) request.longAt(2);
    TopologyView view = cluster.view();
    Node owner = view.topology().owner(slot);
    Node named = view.topology().node(request.text(4));
    boolean hasMoved = named != null && named.equals(owner);
    if (isMigrating && !view.isSelf(owner) && !(hasMoved && hasGivenUp(view, view.self(), slot))) {
      out.error("ERR I'm not the owner of hash slot " + slot);
    } else if (isImporting && view.isSelf(owner) && !hasGivenUp(view, named, slot)) {
      out.error("ERR I'm already the owner of hash slot " + slot);
    } else if (named == null) {
      String unknown = isMigrating || isImporting ? "I don't know about node " : "Unknown node ";
      out.error("ERR " + unknown + request.textUpToNul(4));
    } else if (!named.isPrimary()) {
      out.error("ERR Target node is not a master");
    } else if (isImporting || (isMigrating && hasMoved)) {
      out.ok();
    } else if (hasMoved) {
      Offload.replyOk(request, out, () -> moves().followLastSlot(slot));
    } else {
      give(cluster, request, slot, named, out);
    }
  }

  /** Whether a node may have been a slot's owner when a tool began to move the slot. */
  private static boolean hasGivenUp(TopologyView view, @Nullable Node node, int slot) {
    return node != null && view.topology().copies(node.id()).stale().get(slot);
  }

  /** Has a slot's owner move it to a node. That node takes it empty if no owner is running. */
  private void give(Cluster cluster, Request request, int slot, Node to, RespWriter out) {
    Node owner = cluster.view().topology().owner(slot);
    Node actor = owner == null || owner.hasFailed() ? to : owner;
    if (!request.suspension().mayBlock()) {
      out.error("ERR A slot cannot move in a transaction or script");
    } else if (!cluster.view().isSelf(actor) && request.session().peer() == Session.Peer.NODE) {
      out.error("TRYAGAIN Slot " + slot + " has changed its owner");
    } else if (!cluster.view().isSelf(actor)) {
      Offload.toNode(request, cluster, actor, 0);
    } else if (actor.equals(to)) {
      Offload.replyOk(request, out, () -> moves().claim(Slots.only(slot)));
    } else {
      Offload.replyOk(request, out, () -> moves().move(slot, to.id()));
    }
  }
}
