package io.hydrion.backup;

import io.hydrion.util.Slots;
import java.io.IOException;
import java.util.ArrayList;
import java.util.BitSet;
import java.util.Comparator;
import java.util.HashMap;
import java.util.List;
import java.util.Map;

/**
 * The nodes of a deployment as one of them sees it. A single server has all slots. Immutable.
 *
 * @param nodes in the order of their first slots
 */
record ShardMap(boolean isCluster, List<ShardMap.Member> nodes) {
  /**
   * A node; only primaries have slots.
   *
   * @param isSelf whether it is the one that was asked
   * @param isResharding whether keys move from it or to it one by one; known only if it was asked
   */
  record Member(
      String host,
      int port,
      BitSet slots,
      boolean hasFailed,
      boolean isSelf,
      boolean isResharding) {
    String address() {
      return host + ":" + port;
    }
  }

  /** Asks a node that has been reached at this address. */
  static ShardMap of(NodeClient node, String host, int port) throws IOException {
    if (node.infoNumber("cluster", "cluster_enabled") == 0) {
      BitSet all = new BitSet();
      all.set(0, Slots.COUNT);
      return new ShardMap(false, List.of(new Member(host, port, all, false, true, false)));
    }
    return new ShardMap(
        true,
        NodeClient.text(node.call("CLUSTER", "NODES"))
            .lines()
            .map(line -> member(line.split(" ", -1), host, node.isEncrypted()))
            .sorted(Comparator.comparingInt(member -> member.slots.nextSetBit(0)))
            .toList());
  }

  /** Parses a line of CLUSTER NODES. Certificates name hosts, so TLS prefers those to addresses. */
  private static Member member(String[] words, String askedHost, boolean isEncrypted) {
    String[] names = words[1].split("[@,]", -1);
    int colon = names[0].lastIndexOf(':');
    String host =
        isEncrypted && names.length > 2 && !names[2].isEmpty()
            ? names[2]
            : names[0].substring(0, colon);
    List<String> flags = List.of(words[2].split(",", -1));
    List<String> ranges = List.of(words).subList(8, words.length);
    return new Member(
        host.isEmpty() ? askedHost : host,
        Integer.parseInt(names[0].substring(colon + 1)),
        parse(ranges.stream().filter(range -> !range.startsWith("[")).toList()),
        flags.contains("fail") || flags.contains("noaddr") || flags.contains("handshake"),
        flags.contains("myself"),
        ranges.stream().anyMatch(range -> range.startsWith("[")));
  }

  /**
   * The slots of ranges such as {@code 0-99} and {@code 200}.
   *
   * @throws IllegalArgumentException for anything else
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
    List<String> ranges = new ArrayList<>();
    for (int first = slots.nextSetBit(0); first >= 0; ) {
      int end = slots.nextClearBit(first);
      ranges.add(first + "-" + (end - 1));
      first = slots.nextSetBit(end);
    }
    return ranges;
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

  /** The nodes that have slots. */
  List<Member> primaries() {
    return nodes.stream().filter(node -> !node.slots.isEmpty()).toList();
  }

  /** The slots of each primary. */
  List<BitSet> slots() {
    return primaries().stream().map(Member::slots).toList();
  }

  /** The slots of each primary by its address. */
  Map<String, BitSet> owners() {
    Map<String, BitSet> owners = new HashMap<>();
    primaries().forEach(node -> owners.put(node.address(), node.slots));
    return owners;
  }

  Member owner(int slot) throws IOException {
    for (Member node : nodes) {
      if (node.slots.get(slot)) {
        return node;
      }
    }
    throw new IOException("no node has slot " + slot);
  }

  /** Returns this map if all slots have a primary that works. */
  ShardMap requireServed() throws IOException {
    if (!isPartition(slots()) || primaries().stream().anyMatch(Member::hasFailed)) {
      throw new IOException("the cluster does not serve all slots");
    }
    return this;
  }

  /** Fails unless the node that was asked has exactly these slots, each with all of its keys. */
  void requireOwn(Member expected) throws IOException {
    if (nodes.stream()
        .noneMatch(
            node -> node.isSelf && !node.isResharding && node.slots.equals(expected.slots))) {
      throw new IOException("slots of " + expected.address() + " are moving");
    }
  }
}
