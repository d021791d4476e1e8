package io.hydrion.cluster.gossip;

import static io.hydrion.config.Directives.CLUSTER_BOOTSTRAP_EXPECT;
import static io.hydrion.config.Directives.CLUSTER_SEEDS;

import io.hydrion.cluster.bus.ClusterBus;
import io.hydrion.cluster.bus.ClusterBus.Kind;
import io.hydrion.cluster.bus.ClusterJson;
import io.hydrion.cluster.gossip.Gossip.MemberMetadata;
import io.hydrion.cluster.topology.Announcement;
import io.hydrion.cluster.topology.NodeInfo;
import io.hydrion.cluster.topology.Topology;
import io.hydrion.config.Settings;
import io.hydrion.util.io.Addresses;
import io.hydrion.util.io.NameResolver;
import java.io.IOException;
import java.net.InetAddress;
import java.util.ArrayList;
import java.util.Collection;
import java.util.HashMap;
import java.util.LinkedHashSet;
import java.util.List;
import java.util.Map;
import java.util.Objects;
import java.util.Set;
import java.util.concurrent.CompletableFuture;
import java.util.concurrent.ConcurrentHashMap;
import java.util.concurrent.Executor;
import java.util.function.Supplier;
import java.util.random.RandomGenerator;
import java.util.stream.Stream;
import org.jspecify.annotations.Nullable;
import org.slf4j.Logger;
import org.slf4j.LoggerFactory;

/**
 * The seed addresses at which a node looks for its cluster, each {@code host:port} or {@code
 * host:port@busport}. Periodically resolves and probes them, and introduces this node to them.
 */
public final class Seeds {
  private static final Logger LOG = LoggerFactory.getLogger(Seeds.class);

  static final long PERIOD_MILLIS = 500;

  /**
   * The timeout for probing a seed. It is generous because a seed that has just started answers
   * slowly.
   */
  private static final long ANSWER_MILLIS = 3000;

  /** The maximum number of seed addresses to try; one hostname may resolve to many. */
  private static final int ADDRESSES_MAX = 1000;

  /**
   * The maximum number of seeds greeted per period, because each of them announces this node to all
   * others.
   */
  private static final int GREETINGS_MAX = 2;

  private static final int NAMED_MAX = 8;

  /**
   * A seed's reply to a probe.
   *
   * @param seeds a hash of that node's own seed addresses
   */
  private record Answer(MemberMetadata member, int seeds) {}

  /**
   * The result of resolving the seeds' hostnames.
   *
   * @param unresolved the seeds that currently have no address
   */
  record Resolved(Set<String> addresses, List<String> unresolved) {}

  private final ClusterBus bus;
  private final Gossip gossip;
  private final Settings settings;
  private final Membership membership;
  private final RandomGenerator random;
  private final Executor loop;
  private final Supplier<Topology> topology;
  private volatile Resolved resolved = new Resolved(Set.of(), List.of());
  private volatile @Nullable String problem;

  /** The seeds that have answered, by address. Modified only on the agent's thread. */
  private final Map<String, MemberMetadata> reached = new ConcurrentHashMap<>();

  // The following fields are confined to the agent's thread.
  private int greetings;
  private boolean hasLookedUp;

  /** The ID of the node that last answered at each seed address. */
  private final Map<String, String> ids = new HashMap<>();

  /**
   * @param loop the executor whose thread uses this object
   * @param own supplies this node's gossip metadata
   * @param topology supplies the last known topology of this node's cluster
   */
  public Seeds(
      ClusterBus bus,
      Gossip gossip,
      Settings settings,
      Membership membership,
      RandomGenerator random,
      Executor loop,
      Supplier<MemberMetadata> own,
      Supplier<Topology> topology) {
    this.topology = topology;
    this.membership = membership;
    this.bus = bus;
    this.gossip = gossip;
    this.settings = settings;
    this.random = random;
    this.loop = loop;
    bus.serve(
        Kind.SEED,
        question ->
            CompletableFuture.completedFuture(
                ClusterJson.write(new Answer(own.get(), resolved.addresses.hashCode()))));
  }

  /**
   * Resolves the seeds periodically until the thread is interrupted. It needs its own thread,
   * because DNS may be slow.
   */
  public void watch() {
    while (!Thread.currentThread().isInterrupted()) {
      try {
        Resolved found = resolve(membership.usesSeeds() ? settings.get(CLUSTER_SEEDS) : "");
        loop.execute(() -> greet(found));
      } catch (RuntimeException e) {
        LOG.warn("Cannot look up cluster-seeds: {}", e.toString());
      }
      loop.execute(() -> hasLookedUp = true);
      try {
        Thread.sleep(PERIOD_MILLIS);
      } catch (InterruptedException e) {
        return;
      }
    }
  }

  /** The bus addresses of all seeds; the last known ones while DNS is down. It may block. */
  static Resolved resolve(String seeds) {
    Set<String> found = new LinkedHashSet<>();
    List<String> unresolved = new ArrayList<>();
    for (String seed : split(seeds)) {
      int colon = seed.lastIndexOf(':');
      if (colon > 0) {
        int port = busPort(seed.substring(colon + 1));
        List<InetAddress> addresses =
            NameResolver.SYSTEM
                .resolveOrLastKnown(seed.substring(0, colon))
                .exceptionally(failure -> List.of())
                .join();
        if (addresses.isEmpty()) {
          unresolved.add(seed);
        }
        for (InetAddress address : addresses) {
          if (found.size() < ADDRESSES_MAX) {
            found.add(Addresses.host(address) + ':' + port);
          }
        }
      }
    }
    return new Resolved(found, unresolved);
  }

  /** The bus addresses of the seeds at this moment. It may block. */
  public static Set<String> busAddresses(Settings settings) {
    return resolve(settings.get(CLUSTER_SEEDS)).addresses;
  }

  /** The IP addresses of the seeds at this moment. */
  public static List<InetAddress> hosts(Settings settings) {
    return busAddresses(settings).stream().map(Addresses::ip).filter(Objects::nonNull).toList();
  }

  private static int busPort(String ports) {
    int at = ports.indexOf('@');
    return at < 0
        ? Integer.parseInt(ports) + Announcement.BUS_PORT_DISTANCE
        : Integer.parseInt(ports.substring(at + 1));
  }

  private void greet(Resolved next) {
    resolved = next;
    Set<String> found = next.addresses;
    greetings = 0;
    reached.keySet().retainAll(found);
    ids.keySet().retainAll(found);
    problem = !membership.usesSeeds() || areEnoughReached() ? null : describe();
    List<String> asked = new ArrayList<>(found);
    if (!gossip.others().isEmpty()
        && reached.size() == found.size()
        && !found.isEmpty()
        && reached.values().stream().allMatch(metadata -> metadata.cluster() != null)) {
      // Probe one random seed, in case gossip lost it.
      asked = List.of(asked.get(random.nextInt(asked.size())));
    }
    for (String address : asked) {
      bus.ask(address, Kind.SEED, new byte[0], ANSWER_MILLIS)
          .whenComplete((json, failure) -> loop.execute(() -> greeted(address, json)));
    }
  }

  private void greeted(String address, byte @Nullable [] json) {
    try {
      Answer answer = json == null ? null : ClusterJson.read(json, Answer.class);
      if (answer == null || answer.member.isDetached() || isStranger(answer)) {
        reached.remove(address);
      } else {
        String id = answer.member.id();
        reached.put(address, answer.member);
        ids.put(address, id);
        if (greetings < GREETINGS_MAX && gossip.greet(id, NodeInfo.addressOf(id, address))) {
          greetings++;
        }
      }
    } catch (IOException e) {
      LOG.warn("Seed {} is not a node of this version: {}", address, e.getMessage());
    }
  }

  /**
   * Whether a seed's address now belongs to a node of another cluster, or to a new node with
   * different seeds. Greeting that node would pull it into this cluster. Always false while this
   * node is alone, so that it follows its seeds.
   */
  private boolean isStranger(Answer answer) {
    String own = membership.cluster();
    return own != null
        && !ClusterIds.areRelated(own, answer.member.cluster())
        && answer.seeds != resolved.addresses.hashCode()
        && topology.get().nodes().size() > 1;
  }

  /** The seeds' bus addresses; null until they have been resolved for the first time. */
  public @Nullable Set<String> addresses() {
    return hasLookedUp ? resolved.addresses : null;
  }

  /** The seed nodes that have answered. May be called from any thread. */
  public Collection<MemberMetadata> reached() {
    return reached.values();
  }

  /**
   * The number of seeds, but at least {@code cluster-bootstrap-expect}. An unresolved hostname
   * counts as one seed.
   */
  private int count() {
    return Math.max(
        resolved.addresses.size() + resolved.unresolved.size(),
        settings.get(CLUSTER_BOOTSTRAP_EXPECT));
  }

  /**
   * How many seeds must answer before a cluster is created. By default that is all of them, because
   * a silent one may hold the data of a cluster whose other seeds have lost their disks.
   */
  private int needed() {
    int expected = settings.get(CLUSTER_BOOTSTRAP_EXPECT);
    return Math.max(expected > 0 ? expected : count(), count() / 2 + 1);
  }

  boolean areEnoughReached() {
    return reached.size() >= needed();
  }

  boolean areAllReached() {
    return reached.size() == count();
  }

  /** Whether these nodes are known to include a majority of the seeds. */
  public boolean haveMajorityAmong(Set<String> nodes) {
    return ids.values().stream().filter(nodes::contains).count() > count() / 2;
  }

  /**
   * Why no new cluster can form, as a sentence; null if enough seeds answer. May be called from any
   * thread.
   */
  public @Nullable String problem() {
    return problem;
  }

  private String describe() {
    List<String> silent =
        Stream.concat(
                resolved.addresses.stream().filter(address -> !reached.containsKey(address)),
                resolved.unresolved.stream())
            .limit(NAMED_MAX)
            .toList();
    return "A new cluster needs more of its seeds: %s of %s answer. %s"
        .formatted(
            reached.size(),
            count(),
            silent.isEmpty()
                ? "Start the others, or lower cluster-bootstrap-expect."
                : "There is no answer from "
                    + String.join(", ", silent)
                    + ". Start what is missing, or correct cluster-seeds. A cluster that forms"
                    + " without a seed does not have that seed's data.");
  }

  /**
   * Whether all seeds have answered, and their number is certain because they are listed
   * individually or {@code cluster-bootstrap-expect} is set.
   */
  boolean areAllListedReached() {
    int listed = split(settings.get(CLUSTER_SEEDS)).length;
    return ((listed > 1 && count() == listed) || settings.get(CLUSTER_BOOTSTRAP_EXPECT) > 0)
        && areAllReached();
  }

  private static String[] split(String seeds) {
    return seeds.trim().split("[\\s,]+", -1);
  }
}
