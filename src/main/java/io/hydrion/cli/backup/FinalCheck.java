package io.hydrion.cli.backup;

import io.hydrion.persistence.rdb.FunctionDump;
import io.hydrion.util.ByteKey;
import io.hydrion.util.Bytes;
import java.io.IOException;
import java.util.ArrayList;
import java.util.HashMap;
import java.util.HashSet;
import java.util.List;
import java.util.Map;
import java.util.Set;
import java.util.TreeMap;
import java.util.TreeSet;

/**
 * Compares what an import's {@link KeyComparison} of single keys cannot see. None of it takes
 * longer with more keys. Not thread-safe.
 */
final class FinalCheck {
  /** The fields of a consumer group that each server works out for itself. */
  private static final Set<String> DERIVED_FIELDS = Set.of("position", "lag");

  private final Destination destination;
  private final List<String> firstRevisions;

  /** The run ID of each target primary at the start, by address. */
  private final Map<String, String> runIds = new HashMap<>();

  /** Notes the state of both sides before the source's snapshots. */
  FinalCheck(CommandRouter from, CommandRouter to, Destination destination) throws IOException {
    this.destination = destination;
    firstRevisions = revisions(from);
    for (NodeClient node : to.primaries()) {
      runIds.put(node.address, runId(node));
    }
  }

  static String runId(NodeClient node) throws IOException {
    return node.fields("INFO", "server").getOrDefault("run_id", "");
  }

  /** Throws if something has happened that the replication streams do not show. */
  void requireUndisturbed(CommandRouter from, CommandRouter to) throws IOException {
    for (Member node : from.map().primaries()) {
      ShardMap.of(from.client(node), node.host(), node.port()).requireOwn(node);
    }
    if (!revisions(from).equals(firstRevisions)) {
      throw new TransferException(
          "the indexes, dictionaries or views of the source have changed, which an import from a"
              + " cluster cannot follow");
    }
    requireSameTarget(to);
  }

  /** Throws if a primary of the target has failed over or restarted. */
  void requireSameTarget(CommandRouter to) throws IOException {
    destination.requireSamePrimaries(to);
    for (NodeClient node : to.primaries()) {
      String first = runIds.get(node.address);
      if (first != null && !first.equals(runId(node))) {
        throw new TransferException(node.address + " of the target has restarted");
      }
    }
  }

  /**
   * Returns what the primaries of a Hydrion cluster or group say of its indexes, dictionaries and
   * views. Their changes are not in the replication stream.
   */
  private static List<String> revisions(CommandRouter from) throws IOException {
    Set<String> revisions = new TreeSet<>();
    for (NodeClient node : from.primaries()) {
      if (node.attempt("CLUSTER", "INFO") instanceof byte[] info) {
        Bytes.string(info)
            .lines()
            .filter(line -> line.startsWith("cluster_definitions_revision:"))
            .forEach(revisions::add);
      }
    }
    return List.copyOf(revisions);
  }

  /** The number of keys in each database that has any. */
  static Map<Integer, Long> keyCounts(CommandRouter of) throws IOException {
    Map<Integer, Long> counts = new TreeMap<>();
    for (NodeClient node : of.primaries()) {
      node.keyCounts().forEach((database, count) -> counts.merge(database, count, Long::sum));
    }
    return counts;
  }

  /** Whether the target has the source's function libraries, after copying those of a cluster. */
  static boolean hasSameFunctions(CommandRouter from, CommandRouter to) throws IOException {
    Set<ByteKey> codes = new HashSet<>();
    Set<String> names = new HashSet<>();
    for (NodeClient node : from.primaries()) {
      for (byte[] code : node.functions()) {
        codes.add(new ByteKey(code));
        names.add(Destination.libraryName(code));
      }
    }
    for (NodeClient node : to.primaries()) {
      // A Hydrion cluster keeps its functions in its topology, so their changes are not replicated.
      if (from.map().isCluster() && codes.size() == names.size() && !has(node, codes, names)) {
        byte[] dump = FunctionDump.of(codes.stream().map(ByteKey::bytes).toList());
        node.call("FUNCTION", "RESTORE", dump, "FLUSH");
      }
      if (!has(node, codes, names)) {
        return false;
      }
    }
    return true;
  }

  /** Whether a node has one of the given libraries for each name, and no others. */
  private static boolean has(NodeClient node, Set<ByteKey> codes, Set<String> names)
      throws IOException {
    List<ByteKey> found = node.functions().stream().map(ByteKey::new).toList();
    return found.size() == names.size() && codes.containsAll(found);
  }

  /** Returns the settings and counts of the consumer groups of a server or replication group. */
  static List<String> groups(CommandRouter of) throws IOException {
    List<String> fields = new ArrayList<>();
    for (Object group : NodeClient.list(of.primaries().getFirst().call("EVENT.GROUP", "LIST"))) {
      List<String> words = NodeClient.list(group).stream().map(NodeClient::text).toList();
      for (int i = 0; i + 1 < words.size(); i += 2) {
        if (!DERIVED_FIELDS.contains(words.get(i))) {
          fields.add(words.get(i + 1));
        }
      }
    }
    return fields;
  }
}
