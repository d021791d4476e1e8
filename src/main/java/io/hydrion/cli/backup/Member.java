package io.hydrion.cli.backup;

import io.hydrion.util.Slots;
import java.util.BitSet;
import java.util.List;

/**
 * A node as described by one line of CLUSTER NODES. Only primaries have slots.
 *
 * @param primary the ID of the node's primary, or {@code -} if it has none
 * @param isSelf whether this is the node that was queried
 * @param isResharding whether the node is migrating or importing a slot key by key; known only for
 *     the queried node
 */
public record Member(
    String id,
    String host,
    int port,
    String primary,
    BitSet slots,
    boolean isWitness,
    boolean hasFailed,
    boolean isSelf,
    boolean isResharding) {
  private static final String NONE = "-";

  /** Returns a member that represents a standalone server, which owns all slots. */
  static Member alone(String host, int port) {
    BitSet all = new BitSet();
    all.set(0, Slots.COUNT);
    return new Member("", host, port, NONE, all, false, false, true, false);
  }

  /**
   * Parses a line of CLUSTER NODES. With TLS, the hostname is preferred to the IP address, because
   * certificates contain hostnames.
   */
  public static Member parse(String line, String askedHost, boolean isEncrypted) {
    String[] words = line.split(" ", -1);
    String[] names = words[1].split("[@,]", -1);
    int colon = names[0].lastIndexOf(':');
    String host =
        isEncrypted && names.length > 2 && !names[2].isEmpty()
            ? names[2]
            : names[0].substring(0, colon);
    List<String> flags = List.of(words[2].split(",", -1));
    List<String> ranges = List.of(words).subList(8, words.length);
    return new Member(
        words[0],
        host.isEmpty() ? askedHost : host,
        Integer.parseInt(names[0].substring(colon + 1)),
        words[3],
        ShardMap.parse(ranges.stream().filter(range -> !range.startsWith("[")).toList()),
        flags.contains("witness"),
        flags.contains("fail") || flags.contains("noaddr") || flags.contains("handshake"),
        flags.contains("myself"),
        ranges.stream().anyMatch(range -> range.startsWith("[")));
  }

  public boolean isPrimary() {
    return primary.equals(NONE);
  }

  public String address() {
    return host + ":" + port;
  }
}
