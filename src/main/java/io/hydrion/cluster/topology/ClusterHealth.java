package io.hydrion.cluster.topology;

import io.hydrion.util.text.Printable;
import java.util.ArrayList;
import java.util.Comparator;
import java.util.LinkedHashMap;
import java.util.List;
import java.util.Map;
import java.util.Objects;
import java.util.TreeMap;
import java.util.function.Function;
import java.util.stream.Stream;
import org.jspecify.annotations.Nullable;

/**
 * What the leader knows about the state of its cluster. Nodes are named by their ids.
 *
 * @param leader empty: unknown
 * @param quorumTolerance how many more voters may fail; negative: there is no majority
 * @param shardTolerance by primary, how many more nodes of its cluster shard may fail; negative: it
 *     is down
 * @param problems what is wrong, and what an operator can do, in sentences
 */
public record ClusterHealth(
    String leader,
    List<String> voters,
    int quorumTolerance,
    Map<String, Integer> shardTolerance,
    List<String> problems) {
  private static final int PROBLEM_LENGTH_MAX = 600;
  private static final int DIFFERENCES_MAX = 10;

  /** The health reported by a node that cannot reach a leader. */
  public static final ClusterHealth NO_LEADER =
      withoutLeader(
          "This node does not reach a leader, which needs a majority of the voters. They may be"
              + " serving on the other side of a network partition: ask another node. Start those"
              + " that are down. If they are lost for good, read docs/operate/disasters.md.");

  /** The health of an in-process cluster, which needs no leader. */
  public static final ClusterHealth LOCAL =
      new ClusterHealth("", List.of(), 0, Map.of(), List.of());

  /**
   * Sanitizes the strings, because they come from another node and are shown verbatim in status
   * reports.
   */
  public ClusterHealth {
    leader = Printable.host(leader);
    voters = voters.stream().map(Printable::host).toList();
    problems = problems.stream().map(Printable::line).toList();
  }

  public static ClusterHealth withoutLeader(String problem) {
    return new ClusterHealth("", List.of(), -1, Map.of(), List.of(problem));
  }

  /** Returns a copy with an additional problem that only this node knows about. */
  public ClusterHealth with(String problem) {
    List<String> all = Stream.concat(Stream.of(problem), problems.stream()).toList();
    return new ClusterHealth(leader, voters, quorumTolerance, shardTolerance, all);
  }

  /**
   * Returns a copy with a node's self-reported problems added, without duplicates.
   *
   * @param own see {@link MetadataQuorum.Service#problems}
   */
  public ClusterHealth withProblemsOf(NodeInfo node, List<String> own) {
    Stream<String> sentences =
        own.stream()
            .map(text -> Printable.abbreviate(node.address() + ' ' + text, PROBLEM_LENGTH_MAX))
            .map(Printable::line);
    List<String> all = Stream.concat(problems.stream(), sentences).distinct().toList();
    return new ClusterHealth(leader, voters, quorumTolerance, shardTolerance, all);
  }

  /**
   * Returns a copy that names the running nodes whose settings differ from the most common ones. It
   * shows no value, since CLUSTER INFO has the problems too. Witnesses have no data, and may
   * differ.
   *
   * @param settings by node ID, see {@link MetadataQuorum.Service#settings}; null if unknown
   */
  public ClusterHealth withDifferences(
      Topology topology, Function<String, @Nullable Map<String, Integer>> settings) {
    Map<Map<String, Integer>, List<String>> groups = new LinkedHashMap<>();
    for (Node node : topology.nodes()) {
      Map<String, Integer> own = settings.apply(node.id());
      if (own != null && !node.hasFailed() && !node.info().isWitness()) {
        groups.computeIfAbsent(own, any -> new ArrayList<>()).add(node.info().address());
      }
    }
    var bySize =
        groups.entrySet().stream()
            .sorted(Comparator.comparingInt(group -> -group.getValue().size()))
            .limit(1 + DIFFERENCES_MAX)
            .toList();
    List<String> all = new ArrayList<>(problems);
    for (int i = 1; i < bySize.size(); i++) {
      Map<String, Integer> usual = bySize.getFirst().getKey();
      Map<String, Integer> other = bySize.get(i).getKey();
      List<String> names =
          Stream.concat(usual.keySet().stream(), other.keySet().stream())
              .filter(name -> !Objects.equals(usual.get(name), other.get(name)))
              .distinct()
              .sorted()
              .toList();
      all.add(
          ("The settings of %s differ from those of %s in %s. Compare them with CONFIG GET. Correct"
                  + " the configuration, or use CONFIG SET, which on a proxy port changes a shared"
                  + " setting on all nodes.")
              .formatted(
                  listed(bySize.get(i).getValue()),
                  bySize.getFirst().getValue().getFirst(),
                  listed(names)));
    }
    return new ClusterHealth(leader, voters, quorumTolerance, shardTolerance, all);
  }

  private static String listed(List<String> items) {
    return Printable.abbreviate(String.join(", ", items), PROBLEM_LENGTH_MAX / 3);
  }

  /**
   * Returns a copy whose shard tolerances promise no more than a topology allows. The leader's
   * report may predate a failover, after which no replica is in sync for a moment.
   */
  public ClusterHealth limitedBy(Topology topology) {
    if (leader.isEmpty()) {
      return this;
    }
    Map<String, Integer> limited = new TreeMap<>();
    for (String primary : topology.slots().keySet()) {
      long successors =
          topology.replicas(primary).stream()
              .filter(replica -> replica.isFailoverCandidate() && !replica.hasFailed())
              .count();
      limited.put(primary, Math.min(shardTolerance.getOrDefault(primary, 0), (int) successors));
    }
    return new ClusterHealth(leader, voters, quorumTolerance, limited, problems);
  }

  /** Formats the status message for a node's disk problem. */
  public static String diskProblem(String effect, String error) {
    return effect
        + " because of its disk. Free space or repair it, and the node resumes automatically. The"
        + " error is "
        + error;
  }

  /**
   * Whether a majority would be left if one more voter failed, or there are too few nodes for that.
   */
  public boolean hasSpareVoter(Topology topology) {
    List<String> alive =
        topology.nodes().stream().filter(node -> !node.hasFailed()).map(Node::id).toList();
    return !voters.isEmpty()
        && (alive.size() < 3
            || voters.stream().filter(alive::contains).count() > voters.size() / 2 + 1);
  }

  /** The number of further node failures that the weakest cluster shard can tolerate. */
  public int leastShardTolerance() {
    return shardTolerance.values().stream().mapToInt(count -> count).min().orElse(0);
  }
}
