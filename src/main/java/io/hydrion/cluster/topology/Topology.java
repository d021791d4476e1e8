package io.hydrion.cluster.topology;

import static java.util.Objects.requireNonNull;

import io.hydrion.util.Slots;
import java.util.ArrayList;
import java.util.Arrays;
import java.util.BitSet;
import java.util.Collection;
import java.util.Collections;
import java.util.List;
import java.util.Map;
import java.util.NavigableMap;
import java.util.Objects;
import java.util.TreeMap;
import java.util.stream.Stream;
import org.jspecify.annotations.Nullable;

/** The nodes of a cluster, and which of them serves each slot. Immutable. */
public final class Topology {
  /** The topology with no nodes and no assigned slots. */
  public static final Topology EMPTY =
      new Topology(
          new Parts(0, List.of(), Map.of(), new BitSet(), Map.of(), null, null, null, null));

  /** The key under which the {@link #shared} map stores the cluster {@link #version}. */
  private static final String VERSION = "version";

  /**
   * The keys under which the shared map stores {@link #leaseMillis} and {@link
   * #longestLeaseMillis}.
   */
  private static final String LEASE = "lease";

  private static final String LONGEST_LEASE = "longest lease";

  /** The prefix of the shared keys of {@link #possibleLosses}, which end with the epoch. */
  private static final String LOSS = "possible loss ";

  private static final int LOSSES_MAX = 20;

  /** The maximum number of removed nodes that the topology remembers. */
  private static final int LEFT_MAX = 1000;

  /** How many characters the shared users, settings and definitions may have. */
  private static final int SHARED_MAX = 1 << 20;

  /**
   * The amount by which a recovery advances the epoch, to exceed any epoch that the lost nodes may
   * have committed.
   */
  private static final long RECOVERY_EPOCHS = 1_000_000;

  private final long epoch;
  private final Map<String, Node> nodes;

  /**
   * Each owner's slots, by node ID; no set is empty. Changes operate on these bit sets, because
   * looping over every slot is slow before JIT compilation.
   */
  private final Map<String, BitSet> slots;

  private final @Nullable String[] owners = new String[Slots.COUNT];
  private final BitSet pinned;
  private final Map<Integer, String> splitSlots;
  private final List<String> left;
  private final @Nullable String file;
  private final Map<String, UnownedSlots> copies;
  private final Map<String, String> shared;

  /** The named stores, parsed lazily from the shared map. */
  private volatile @Nullable StoreCatalog stores;

  /**
   * What a topology consists of, as nodes exchange and store it.
   *
   * @param slots by the id of their primary
   * @param moves see {@link #splitSlots}
   */
  public record Parts(
      long epoch,
      List<Node> nodes,
      Map<String, BitSet> slots,
      BitSet pinned,
      Map<Integer, String> moves,
      @Nullable List<String> left,
      @Nullable String file,
      @Nullable Map<String, UnownedSlots> copies,
      @Nullable Map<String, String> shared) {}

  public Topology(Parts parts) {
    Map<String, Node> byId = new TreeMap<>();
    parts.nodes.forEach(node -> byId.put(node.id(), node));
    epoch = parts.epoch;
    nodes = Collections.unmodifiableMap(byId);
    slots = copy(parts.slots);
    slots.forEach(this::index);
    pinned = (BitSet) parts.pinned.clone();
    splitSlots = Collections.unmodifiableMap(new TreeMap<>(parts.moves));
    left = parts.left == null ? List.of() : List.copyOf(parts.left);
    file = parts.file;
    copies = parts.copies == null ? Map.of() : Map.copyOf(parts.copies);
    shared = parts.shared == null ? Map.of() : Map.copyOf(parts.shared);
  }

  public Parts parts() {
    return new Draft(this).parts(epoch);
  }

  private static Map<String, BitSet> copy(Map<String, BitSet> slots) {
    Map<String, BitSet> copy = new TreeMap<>();
    slots.forEach(
        (id, own) -> {
          if (!own.isEmpty()) {
            copy.put(id, (BitSet) own.clone());
          }
        });
    return copy;
  }

  private void index(String id, BitSet own) {
    Slots.ranges(own).forEach(range -> Arrays.fill(owners, range.first(), range.last() + 1, id));
  }

  /** The topology's epoch, which increases with each change. */
  public long epoch() {
    return epoch;
  }

  /**
   * The cluster version, which never decreases. Nodes use no features of later versions, so that
   * older builds can take part.
   */
  public int version() {
    String version = shared.get(VERSION);
    return version == null ? ClusterVersions.FIRST : Integer.parseInt(version);
  }

  /**
   * The cluster-wide lease duration, regardless of a node's own settings. The leader sets it to its
   * {@code cluster-node-timeout}; it is 0 until a leader has done so.
   */
  public long leaseMillis() {
    return Long.parseLong(shared.getOrDefault(LEASE, "0"));
  }

  /** The longest lease that a node may hold. For a while after a decrease, it is the old length. */
  public long longestLeaseMillis() {
    return Long.parseLong(shared.getOrDefault(LONGEST_LEASE, "0"));
  }

  /**
   * The newest cluster version that all nodes support. A failed node's build is unknown, so it
   * counts as supporting only the current version.
   */
  public int commonVersion() {
    return nodes.values().stream()
        .mapToInt(node -> node.hasFailed() ? version() : node.info().versions().newest())
        .min()
        .orElse(version());
  }

  /**
   * Whether a node that supports these cluster versions can join. The first node determines the
   * cluster's version.
   */
  public boolean admits(ClusterVersions versions) {
    return epoch == 0 || versions.contains(version());
  }

  /** Whether a node's {@code cluster-shards} setting matches that of the existing nodes. */
  public boolean hasModeOf(NodeInfo info) {
    return nodes.values().stream().allMatch(node -> node.info().hasModeOf(info));
  }

  /**
   * Whether the nodes form a replication group, in which a single primary always owns all slots.
   */
  public boolean isReplicationGroup() {
    return nodes.values().stream().anyMatch(node -> node.info().group() != null);
  }

  /** All nodes, sorted by id. */
  public Collection<Node> nodes() {
    return nodes.values();
  }

  public @Nullable Node node(String id) {
    return nodes.get(id);
  }

  /** The primary that serves a slot; null: nobody does. */
  public @Nullable Node owner(int slot) {
    String id = owners[slot];
    return id == null ? null : nodes.get(id);
  }

  /**
   * The slots that an earlier build left half moved, each with the ID of the node that has the keys
   * which the owner lacks. Such a slot is not served until that node has returned them.
   */
  public Map<Integer, String> splitSlots() {
    return splitSlots;
  }

  /** Whether a node has slots, or keys of a split slot, and so needs failovers. */
  public boolean servesKeys(String id) {
    return hasSlots(id) || splitSlots.containsValue(id);
  }

  /** The ids of nodes that have been removed, and may still run; oldest first. */
  public List<String> left() {
    return left;
  }

  /** The content of the shared {@link io.hydrion.config.ClusterFile}, or null if there is none. */
  public @Nullable String file() {
    return file;
  }

  /** The slots that a primary does not own but may hold keys in. */
  public UnownedSlots copies(String id) {
    return copies.getOrDefault(id, UnownedSlots.NONE);
  }

  /**
   * The cluster-wide key-value entries: users (see {@code SharedState}), settings, store and index
   * definitions, the cluster version and lease durations.
   */
  public Map<String, String> shared() {
    return shared;
  }

  /**
   * Describes the latest unclean recoveries that no operator has cleared, by the epoch at which
   * each took place.
   */
  public NavigableMap<Long, String> possibleLosses() {
    NavigableMap<Long, String> losses = new TreeMap<>();
    shared.forEach(
        (key, value) -> {
          if (key.startsWith(LOSS) && key.matches(LOSS + "[0-9]{1,18}")) {
            losses.put(Long.valueOf(key.substring(LOSS.length())), value);
          }
        });
    return losses;
  }

  /** The named stores of all nodes. */
  public StoreCatalog stores() {
    StoreCatalog parsed = stores;
    if (parsed == null) {
      parsed = new StoreCatalog(shared);
      stores = parsed;
    }
    return parsed;
  }

  /**
   * Returns this topology as a node with the given {@code cluster-name} may use it. An address that
   * was announced under another name is left out, because it belongs to the cluster from which this
   * one was copied.
   */
  public Topology underName(@Nullable String clusterName) {
    Draft own = new Draft(this);
    own.nodes.replaceAll(
        (id, node) ->
            Objects.equals(node.info().clusterName(), clusterName) ? node : node.withoutAddress());
    return own.nodes.equals(nodes) ? this : new Topology(own.parts(epoch));
  }

  Topology withoutShared() {
    Draft bare = new Draft(this);
    bare.shared.clear();
    return new Topology(bare.parts(epoch));
  }

  /** Whether a node has become a primary since a recovery, and no replica has caught up yet. */
  public boolean hasJustTakenOver(Node node) {
    List<Node> replicas = replicas(node.id());
    return node.configEpoch() > RECOVERY_EPOCHS
        && !replicas.isEmpty()
        && replicas.stream().noneMatch(Node::isInSync);
  }

  /** A hash of the owners of all slots, which is the same on all nodes. */
  public int ownersHash() {
    return Arrays.hashCode(owners);
  }

  public boolean isPinned(int slot) {
    return pinned.get(slot);
  }

  /** Whether a node serves any slot. */
  public boolean hasSlots(String id) {
    return slots.containsKey(id);
  }

  /** The slots of a primary. */
  public BitSet slots(String id) {
    BitSet own = slots.get(id);
    return own == null ? new BitSet() : (BitSet) own.clone();
  }

  /** The slots of all primaries that have any, by id. */
  public Map<String, BitSet> slots() {
    return copy(slots);
  }

  /** The slots whose owner differs from that in an earlier topology. */
  public BitSet slotsMovedSince(Topology old) {
    BitSet moved = new BitSet();
    Stream.concat(nodes().stream(), old.nodes().stream())
        .forEach(
            node -> {
              BitSet changed = slots(node.id());
              changed.xor(old.slots(node.id()));
              moved.or(changed);
            });
    return moved;
  }

  /** The slots whose owner has not failed. */
  public BitSet liveSlots() {
    BitSet live = new BitSet();
    slotOwners().stream()
        .filter(node -> !node.hasFailed())
        .forEach(node -> live.or(slots(node.id())));
    return live;
  }

  public List<Node> replicas(String id) {
    return nodes.values().stream().filter(node -> id.equals(node.primary())).toList();
  }

  /** The primaries that own at least one slot, including failed ones. */
  public List<Node> slotOwners() {
    return nodes().stream().filter(node -> node.isPrimary() && hasSlots(node.id())).toList();
  }

  /**
   * Whether a replica is surplus: its primary is healthy, and could fail over equally well without
   * it.
   */
  public boolean isSpare(Node replica) {
    Node primary = replica.primary() == null ? null : nodes.get(replica.primary());
    return primary != null
        && !primary.hasFailed()
        && replicas(primary.id()).stream()
            .filter(other -> !other.id().equals(replica.id()) && !other.hasFailed())
            .filter(other -> !other.info().refusesFailover() || replica.info().refusesFailover())
            .anyMatch(other -> other.isInSync() || !replica.isInSync());
  }

  /** Whether a node has failed, and the cluster does not need its data. */
  public boolean isExpendable(String id) {
    Node old = nodes.get(id);
    if (old == null || !old.hasFailed() || servesKeys(id) || !replicas(id).isEmpty()) {
      return false;
    }
    Node primary = old.primary() == null ? null : nodes.get(old.primary());
    return !old.isInSync() && (primary == null || !primary.hasFailed());
  }

  /**
   * The topology after a change.
   *
   * @throws ChangeRefusedException when it conflicts with this topology
   */
  public Topology with(TopologyChange change) throws ChangeRefusedException {
    return new Draft(this).apply(change);
  }

  /** The next topology, under construction. */
  private static final class Draft {
    private final Topology before;
    private final long epoch;
    private final Map<String, Node> nodes;
    private final Map<String, BitSet> owned;
    private final BitSet pinned;
    private final Map<Integer, String> splitSlots;
    private final List<String> left;
    private final Map<String, UnownedSlots> copies;
    private final Map<String, String> shared;
    private @Nullable String file;

    Draft(Topology from) {
      before = from;
      epoch = from.epoch + 1;
      nodes = new TreeMap<>(from.nodes);
      owned = from.slots();
      pinned = (BitSet) from.pinned.clone();
      splitSlots = new TreeMap<>(from.splitSlots);
      left = new ArrayList<>(from.left);
      file = from.file;
      copies = new TreeMap<>(from.copies);
      shared = new TreeMap<>(from.shared);
    }

    Topology apply(TopologyChange change) throws ChangeRefusedException {
      switch (change) {
        case TopologyChange.Join join -> join(join.id(), join.info());
        case TopologyChange.Rejoin rejoin -> {
          // In a replication group, the node becomes a replica, and the sync replaces its keys.
          if (left.contains(rejoin.id()) && rejoin.info().group() == null) {
            markAllStale(rejoin.id());
          }
          join(rejoin.id(), rejoin.info());
        }
        case TopologyChange.Forget forget -> {
          // Ignore repeats: tools send CLUSTER FORGET to every node.
          if (!left.contains(forget.id())) {
            if (!known(forget.id()).hasFailed()) {
              requireNoSplitSlot(forget.id());
            }
            forget(known(forget.id()));
          }
        }
        case TopologyChange.Withdraw withdraw -> withdraw(withdraw.id(), withdraw.slots());
        case TopologyChange.Prune prune -> prune(prune.id());
        case TopologyChange.Upgrade upgrade -> {
          if (upgrade.version() > before.commonVersion()) {
            throw new ChangeRefusedException("ERR Not all nodes have version " + upgrade.version());
          }
          raiseVersion(upgrade.version());
        }
        case TopologyChange.LeaseLength length -> {
          long longest = Math.max(length.millis(), before.longestLeaseMillis());
          shared.put(LEASE, Long.toString(length.millis()));
          shared.put(LONGEST_LEASE, Long.toString(longest));
        }
        case TopologyChange.LongerLeasesExpired expired -> {
          if (expired.millis() == before.leaseMillis()) {
            shared.put(LONGEST_LEASE, Long.toString(expired.millis()));
          }
        }
        case TopologyChange.Assign assign -> assign(assign);
        case TopologyChange.Place place -> {
          for (Map.Entry<String, BitSet> each : place.slots().entrySet()) {
            assign(new TopologyChange.Assign(each.getValue(), each.getKey(), false));
          }
        }
        case TopologyChange.Split split -> split(split);
        case TopologyChange.CommitMigration handOver -> handOver(handOver);
        case TopologyChange.Replicate replicate ->
            replicate(known(replicate.id()), replicate.primary());
        case TopologyChange.Reassign reassign -> reassign(known(reassign.id()), reassign.primary());
        case TopologyChange.Promote promote ->
            promote(known(promote.id()), promote.isForced(), promote.offset());
        case TopologyChange.Recover recover -> recover(recover);
        case TopologyChange.ClearLosses clear -> clearLosses(clear.epoch());
        case TopologyChange.Configure configure -> file = configure.file();
        case TopologyChange.Receive receive -> {
          requireWhole(receive.slots());
          copies.put(
              knownPrimary(receive.id()).id(), copies(receive.id()).withIncoming(receive.slots()));
        }
        case TopologyChange.Abandon abandon ->
            abandon(knownPrimary(abandon.id()).id(), abandon.slots());
        case TopologyChange.Share share -> share(share);
        case TopologyChange.SwitchOver cede ->
            cede(cede.primary(), known(cede.replica()), cede.offset());
        case TopologyChange.Restore restore -> {
          return restore(restore.base());
        }
        case TopologyChange.Failed failed -> put(known(failed.id()).withFailed(failed.hasFailed()));
        case TopologyChange.InSync inSync -> {
          for (Node node : List.copyOf(nodes.values())) {
            if (inSync.primary().equals(node.primary())) {
              put(
                  inSync.replicas().contains(node.id())
                      ? node.asReplica(inSync.primary(), true)
                      : node.outOfSync(inSync.primary(), inSync.offset()));
            }
          }
        }
      }
      return new Topology(parts(epoch));
    }

    Parts parts(long at) {
      return new Parts(
          at, List.copyOf(nodes.values()), owned, pinned, splitSlots, left, file, copies, shared);
    }

    private Topology restore(Topology base) throws ChangeRefusedException {
      if (before.epoch > 0) {
        throw new ChangeRefusedException("ERR The cluster has a topology already");
      }
      return new Topology(new Draft(base).parts(base.epoch + RECOVERY_EPOCHS));
    }

    private UnownedSlots copies(String id) {
      return copies.getOrDefault(id, UnownedSlots.NONE);
    }

    private void abandon(String id, BitSet slots) {
      BitSet incoming = (BitSet) slots.clone();
      incoming.and(copies(id).incoming());
      incoming.andNot(before.slots(id));
      copies.put(id, copies(id).withStale(incoming));
    }

    private void share(TopologyChange.Share change) throws ChangeRefusedException {
      for (Map.Entry<String, String> entry : change.expected().entrySet()) {
        if (!shared.getOrDefault(entry.getKey(), "").equals(entry.getValue())) {
          throw new ChangeRefusedException(TopologyChange.Share.CONFLICT);
        }
      }
      for (String key : List.of(VERSION, LEASE, LONGEST_LEASE)) {
        if (!change.values().getOrDefault(key, "1").matches("[1-9][0-9]{0,8}")) {
          throw new ChangeRefusedException("ERR Not a cluster " + key);
        }
      }
      try {
        new StoreCatalog(change.values()); // throws if a store definition is invalid
      } catch (IllegalArgumentException e) {
        throw new ChangeRefusedException("ERR Not a store: " + e.getMessage());
      }
      try {
        SharedCatalog.of(change.values());
      } catch (IllegalArgumentException e) {
        throw new ChangeRefusedException("ERR Not a definition: " + e.getMessage());
      }
      shared.putAll(change.values());
      shared
          .entrySet()
          .removeIf(
              each ->
                  each.getValue().isEmpty()
                      && Stream.of(SharedCatalog.ENTRY, SharedLibraries.ENTRY)
                          .anyMatch(each.getKey()::startsWith));
      if (sharedBytes(shared) > SHARED_MAX) {
        throw new ChangeRefusedException(
            "ERR The cluster has too many users, indexes and libraries");
      }
    }

    private Node known(@Nullable String id) throws ChangeRefusedException {
      Node node = id == null ? null : nodes.get(id);
      if (node == null) {
        throw new ChangeRefusedException("ERR Unknown node " + id);
      }
      return node;
    }

    private Node knownPrimary(String id) throws ChangeRefusedException {
      Node node = known(id);
      if (!node.isPrimary()) {
        throw new ChangeRefusedException("ERR Target node is not a master");
      }
      return node;
    }

    /** An atomic migration takes only the owner's keys, so it would lose those that have moved. */
    private void requireWhole(BitSet slots) throws ChangeRefusedException {
      if (splitSlots.keySet().stream().anyMatch(slots::get)) {
        throw new ChangeRefusedException("ERR The keys of a slot are on two nodes");
      }
    }

    private void requireNoSplitSlot(String id) throws ChangeRefusedException {
      if (splitSlots.containsValue(id)) {
        throw new ChangeRefusedException("ERR Node " + id + " has keys of a split slot");
      }
    }

    private void put(Node node) {
      nodes.put(node.id(), node);
    }

    private BitSet slotsOf(String id) {
      return owned.computeIfAbsent(id, any -> new BitSet());
    }

    private boolean hasSlotsOrReplicas(Node node) {
      return !slotsOf(node.id()).isEmpty()
          || nodes.values().stream().anyMatch(other -> node.id().equals(other.primary()));
    }

    private void raiseVersion(int version) {
      if (version > before.version()) {
        shared.put(VERSION, Integer.toString(version));
      }
    }

    private void join(String id, NodeInfo info) throws ChangeRefusedException {
      if (!before.admits(info.versions())) {
        throw new ChangeRefusedException(
            "ERR Node " + id + " lacks cluster version " + before.version());
      } else if (!before.hasModeOf(info)) {
        throw new ChangeRefusedException("ERR Node " + id + " has another value of cluster-shards");
      } else if (before.epoch == 0) {
        raiseVersion(info.versions().newest());
      }
      Node old = nodes.get(id);
      if (old == null && info.group() == null) {
        markForeignStale(id);
      }
      left.remove(id);
      put(old == null ? new Node(id, info, null, false, false, epoch, 0) : old.rejoined(info));
    }

    private void forget(Node node) throws ChangeRefusedException {
      if (hasSlotsOrReplicas(node)) {
        throw new ChangeRefusedException("ERR Node " + node.id() + " has slots or replicas");
      }
      nodes.remove(node.id());
      copies.remove(node.id());
      left.add(node.id());
      if (left.size() > LEFT_MAX) {
        left.removeFirst();
      }
      splitSlots.values().removeIf(node.id()::equals);
    }

    private void withdraw(String id, BitSet slots) throws ChangeRefusedException {
      if (!left.contains(id)) {
        BitSet own = before.slots(id);
        own.and(slots);
        assign(new TopologyChange.Assign(own, null, false));
        before.replicas(id).forEach(replica -> put(replica.asPrimary(epoch)));
        forget(knownPrimary(id));
      }
    }

    private void prune(String id) throws ChangeRefusedException {
      if (!before.isExpendable(id)) {
        throw new ChangeRefusedException("ERR Node " + id + " is still needed");
      }
      nodes.remove(id);
      copies.remove(id);
    }

    private void assign(TopologyChange.Assign change) throws ChangeRefusedException {
      String to = change.to() == null ? null : knownPrimary(change.to()).id();
      owned.values().forEach(own -> own.andNot(change.slots()));
      splitSlots.keySet().removeIf(change.slots()::get);
      if (to != null) {
        slotsOf(to).or(change.slots());
        copies.computeIfPresent(to, (id, old) -> old.without(change.slots()));
      }
      pinned.andNot(change.slots());
      if (change.isPinned() && to != null) {
        pinned.or(change.slots());
      }
    }

    private void split(TopologyChange.Split change) throws ChangeRefusedException {
      if (change.to() == null) {
        splitSlots.remove(change.slot());
      } else {
        splitSlots.put(change.slot(), knownPrimary(change.to()).id());
        copies.computeIfPresent(change.to(), (id, old) -> old.without(Slots.only(change.slot())));
      }
    }

    private void handOver(TopologyChange.CommitMigration change) throws ChangeRefusedException {
      String to = knownPrimary(change.to()).id();
      for (int slot : change.slots().stream().toArray()) {
        String owner = before.owners[slot];
        if (!change.from().equals(owner) && !to.equals(owner)) {
          throw new ChangeRefusedException("ERR Slot " + slot + " belongs to another node");
        } else if (!to.equals(owner) && !copies(to).incoming().get(slot)) {
          throw new ChangeRefusedException("ERR Node " + to + " has given up slot " + slot);
        }
      }
      if (change.slots().intersects(before.slots(change.from()))) {
        requireWhole(change.slots()); // a repeated commit must not be refused
      }
      copies.put(change.from(), copies(change.from()).withStale(change.slots()));
      assign(new TopologyChange.Assign(change.slots(), to, change.isPinned()));
    }

    private void replicate(Node node, @Nullable String primary) throws ChangeRefusedException {
      if (primary != null) {
        if (knownPrimary(primary).id().equals(node.id())) {
          throw new ChangeRefusedException("ERR Can't replicate myself");
        }
        if (hasSlotsOrReplicas(node)) {
          throw new ChangeRefusedException(
              "ERR To set a master the node must be empty and without assigned slots.");
        }
        requireNoSplitSlot(node.id());
      }
      if (primary == null && !node.isPrimary()) {
        markForeignStale(node.id());
      }
      put(primary == null ? node.asPrimary(epoch) : node.asReplica(primary, false));
    }

    private void reassign(Node node, @Nullable String primary) throws ChangeRefusedException {
      if (!before.isSpare(node)) {
        throw new ChangeRefusedException("ERR Node " + node.id() + " is not a spare replica");
      }
      replicate(node, primary);
      if (primary == null) {
        markAllStale(node.id());
      }
    }

    /**
     * Makes a node without slots drop its keys in those of live nodes. It may have been a replica,
     * and would show outdated keys once it has a slot.
     */
    private void markForeignStale(String id) {
      BitSet foreign = before.liveSlots();
      if (!foreign.isEmpty()) {
        copies.put(id, copies(id).withStale(foreign));
      }
    }

    private void markAllStale(String id) {
      copies.put(id, UnownedSlots.NONE.withStale(Slots.all()));
    }

    private void cede(String primary, Node replica, long offset) throws ChangeRefusedException {
      if (primary.equals(replica.primary())) {
        promote(replica, true, offset);
      } else if (!replica.isPrimary() || !replica.id().equals(known(primary).primary())) {
        throw new ChangeRefusedException("ERR Node " + replica.id() + " is not its replica");
      }
    }

    private void promote(Node node, boolean isForced, long offset) throws ChangeRefusedException {
      if (node.isPrimary()) {
        throw new ChangeRefusedException("ERR You should send CLUSTER FAILOVER to a replica");
      } else if (!node.isFailoverCandidate() && !isForced) {
        throw new ChangeRefusedException("ERR Node " + node.id() + " may lack acknowledged writes");
      }
      replace(requireNonNull(node.primary()), node, offset);
    }

    private void recover(TopologyChange.Recover change) throws ChangeRefusedException {
      Node node = known(change.id());
      if (!change.primary().equals(node.isPrimary() ? node.id() : node.primary())) {
        throw new ChangeRefusedException("ERR Node " + node.id() + " has another primary");
      }
      replace(change.primary(), node, change.offset());
      NavigableMap<Long, String> losses = before.possibleLosses();
      if (losses.size() >= LOSSES_MAX) {
        clearLosses(losses.firstKey());
      }
      shared.put(LOSS + epoch, change.loss());
    }

    private void clearLosses(long lastEpoch) {
      before
          .possibleLosses()
          .headMap(lastEpoch, true)
          .keySet()
          .forEach(at -> shared.remove(LOSS + at));
    }

    /**
     * Makes a node the primary of a cluster shard, with no replica in sync. It may be the old one.
     */
    private void replace(String old, Node node, long offset) {
      for (Node other : List.copyOf(nodes.values())) {
        if (other.id().equals(old) || old.equals(other.primary())) {
          put(other.outOfSync(node.id(), offset));
        }
      }
      put(node.asPrimary(epoch));
      UnownedSlots unowned = copies(old);
      BitSet slots = slotsOf(old);
      copies.remove(old);
      owned.remove(old);
      copies.put(node.id(), unowned);
      slotsOf(node.id()).or(slots);
      splitSlots.replaceAll((slot, to) -> to.equals(old) ? node.id() : to);
    }
  }

  public static long sharedBytes(Map<String, String> entries) {
    return entries.entrySet().stream()
        .mapToLong(e -> e.getKey().length() + e.getValue().length())
        .sum();
  }
}
