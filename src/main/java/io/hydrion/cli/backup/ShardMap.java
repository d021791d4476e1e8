package io.hydrion.cli.backup;

import io.hydrion.util.Slots;
import java.io.IOException;
import java.util.BitSet;
import java.util.Comparator;
import java.util.HashMap;
import java.util.List;
import java.util.Map;

/**
 * The nodes of a deployment as one of them sees it. A single server has all slots. Immutable.
 *
 * @param isCluster whether it is a sharded cluster
 * @param isGroup whether it is a replication group, whose primary has all slots
 * @param nodes in the order of their first slots
 */
record ShardMap(boolean isCluster, boolean isGroup, List<Member> nodes) {
  /** Fetches the slot map from a node that was reached at the given host and port. */
  static ShardMap of(NodeClient node, String host, int port) throws IOException {
    Map<String, String> info = node.fields("INFO", "cluster");
    boolean isGroup = info.containsKey("replication_group");
    if (!isGroup && NodeClient.number(info, "cluster_enabled") == 0) {
      return new ShardMap(false, false, List.of(Member.alone(host, port)));
    }
    return new ShardMap(
        !isGroup,
        isGroup,
        NodeClient.text(node.call("CLUSTER", isGroup ? "MEMBERS" : "NODES"))
            .lines()
            .map(line -> Member.parse(line, host, node.isEncrypted()))
            .sorted(Comparator.comparingInt(member -> member.slots().nextSetBit(0)))
            .toList());
  }

  /**
   * Parses slot ranges such as {@code 0-99} and {@code 200}.
   *
   * @throws IllegalArgumentException if a range is malformed
   */
  static BitSet parse(List<String> ranges) {
    BitSet slots = new BitSet();
    for (String range : ranges) {
      String[] ends = range.split("-", 2);
      int first = Integer.parseInt(ends[0]);
      int last = Integer.parseInt(ends[ends.length - 1]);
      if (first > last || last >= Slots.COUNT) {
        throw new IllegalArgumentException("no range of slots: " + range);
      }
      slots.set(first, last + 1);
    }
    return slots;
  }

  static List<String> ranges(BitSet slots) {
    return Slots.ranges(slots).stream().map(range -> range.first() + "-" + range.last()).toList();
  }

  /** Whether each slot is in exactly one of the sets. */
  static boolean isPartition(List<BitSet> sets) {
    BitSet all = new BitSet();
    sets.forEach(all::or);
    return all.cardinality() == Slots.COUNT
        && sets.stream().mapToInt(BitSet::cardinality).sum() == Slots.COUNT;
  }

  static int slot(byte[] key) {
    return Slots.of(key, 0, key.length);
  }

  boolean isStandalone() {
    return !isCluster && !isGroup;
  }

  /** The nodes that have slots. */
  List<Member> primaries() {
    return nodes.stream().filter(node -> !node.slots().isEmpty()).toList();
  }

  /** The slots of each primary. */
  List<BitSet> slots() {
    return primaries().stream().map(Member::slots).toList();
  }

  /** The slots of each primary by its address. */
  Map<String, BitSet> owners() {
    Map<String, BitSet> owners = new HashMap<>();
    primaries().forEach(node -> owners.put(node.address(), node.slots()));
    return owners;
  }

  Member owner(int slot) throws IOException {
    for (Member node : nodes) {
      if (node.slots().get(slot)) {
        return node;
      }
    }
    throw new IOException("no node has slot " + slot);
  }

  /** Returns this map if every slot has a working primary, and throws otherwise. */
  ShardMap requireServed() throws IOException {
    if (!isPartition(slots()) || primaries().stream().anyMatch(Member::hasFailed)) {
      throw new IOException(
          isGroup ? "the group has no working primary" : "the cluster does not serve all slots");
    }
    return this;
  }

  /** Throws unless the queried node owns exactly the expected slots and is not migrating keys. */
  void requireOwn(Member expected) throws IOException {
    if (nodes.stream()
        .noneMatch(
            node ->
                node.isSelf() && !node.isResharding() && node.slots().equals(expected.slots()))) {
      throw new IOException(
          isGroup
              ? expected.address() + " is no longer the primary"
              : "slots of " + expected.address() + " are moving");
    }
  }
}
