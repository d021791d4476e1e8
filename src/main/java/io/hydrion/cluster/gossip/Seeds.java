package io.hydrion.cluster.gossip;

import static io.hydrion.config.Directives.CLUSTER_SEEDS;

import io.hydrion.cluster.bus.ClusterBus;
import io.hydrion.cluster.bus.ClusterBus.Kind;
import io.hydrion.cluster.bus.ClusterJson;
import io.hydrion.cluster.gossip.Gossip.MemberMetadata;
import io.hydrion.config.Settings;
import java.io.IOException;
import java.net.InetAddress;
import java.net.UnknownHostException;
import java.util.ArrayList;
import java.util.Collection;
import java.util.HashMap;
import java.util.LinkedHashSet;
import java.util.List;
import java.util.Map;
import java.util.Set;
import java.util.concurrent.Executor;
import java.util.random.RandomGenerator;
import org.apache.logging.log4j.LogManager;
import org.apache.logging.log4j.Logger;
import org.jspecify.annotations.Nullable;

/**
 * Where a node looks for others: {@code host:port}, or {@code host:port@busport}, in a list.
 * Periodically resolves and probes them, and introduces this node to them.
 */
public final class Seeds {
  private static final Logger LOG = LogManager.getLogger(Seeds.class);

  public static final int BUS_PORT_DISTANCE = 10_000;
  static final long PERIOD_MILLIS = 500;

  /** A seed that has just started answers slowly. */
  private static final long ANSWER_MILLIS = 3000;

  /** How many addresses are tried; a name may resolve to many. */
  private static final int ADDRESSES_MAX = 1000;

  /** Per period: each seed that is greeted tells all nodes about this one. */
  private static final int GREETINGS_MAX = 2;

  private final ClusterBus bus;
  private final Gossip gossip;
  private final Settings settings;
  private final Membership membership;
  private final RandomGenerator random;
  private final Executor loop;

  // Confined to the loop:
  private int greetings;
  private boolean hasLookedUp;
  private Set<String> addresses = Set.of();
  private final Map<String, MemberMetadata> reached = new HashMap<>();

  /**
   * @param loop the thread that uses this object
   */
  public Seeds(
      ClusterBus bus,
      Gossip gossip,
      Settings settings,
      Membership membership,
      RandomGenerator random,
      Executor loop) {
    this.membership = membership;
    this.bus = bus;
    this.gossip = gossip;
    this.settings = settings;
    this.random = random;
    this.loop = loop;
  }

  /** Looks the seeds up until the thread is interrupted. Name servers may be slow. */
  public void watch() {
    while (!Thread.currentThread().isInterrupted()) {
      try {
        Set<String> found =
            membership.usesSeeds() ? resolve(settings.get(CLUSTER_SEEDS)) : Set.of();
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

  /** The bus addresses of all seeds at this moment. */
  static Set<String> resolve(String seeds) {
    Set<String> found = new LinkedHashSet<>();
    for (String seed : split(seeds)) {
      int colon = seed.lastIndexOf(':');
      if (colon > 0) {
        try {
          int port = busPort(seed.substring(colon + 1));
          for (InetAddress address : InetAddress.getAllByName(seed.substring(0, colon))) {
            if (found.size() < ADDRESSES_MAX) {
              found.add(address.getHostAddress() + ':' + port);
            }
          }
        } catch (UnknownHostException e) {
          LOG.debug("Seed {} has no address now", seed);
        }
      }
    }
    return found;
  }

  private static int busPort(String ports) {
    int at = ports.indexOf('@');
    return at < 0
        ? Integer.parseInt(ports) + BUS_PORT_DISTANCE
        : Integer.parseInt(ports.substring(at + 1));
  }

  private void greet(Set<String> found) {
    addresses = found;
    greetings = 0;
    reached.keySet().retainAll(found);
    List<String> asked = new ArrayList<>(found);
    if (!gossip.others().isEmpty()
        && reached.size() == found.size()
        && !found.isEmpty()
        && reached.values().stream().allMatch(metadata -> metadata.cluster() != null)) {
      asked = List.of(asked.get(random.nextInt(asked.size()))); // gossip may have lost this one
    }
    for (String address : asked) {
      bus.ask(address, Kind.HELLO, new byte[0], ANSWER_MILLIS)
          .whenComplete((json, failure) -> loop.execute(() -> greeted(address, json)));
    }
  }

  private void greeted(String address, byte @Nullable [] json) {
    try {
      MemberMetadata metadata = json == null ? null : ClusterJson.read(json, MemberMetadata.class);
      if (metadata == null || metadata.isDetached()) {
        reached.remove(address);
      } else {
        reached.put(address, metadata);
        if (greetings < GREETINGS_MAX && gossip.greet(metadata.id(), address)) {
          greetings++;
        }
      }
    } catch (IOException e) {
      LOG.warn("Seed {} is no node of this version: {}", address, e.getMessage());
    }
  }

  /** Their bus addresses; null until they have been looked up for the first time. */
  public @Nullable Set<String> addresses() {
    return hasLookedUp ? addresses : null;
  }

  /** The nodes that have answered. */
  public Collection<MemberMetadata> reached() {
    return reached.values();
  }

  /**
   * Whether a majority of the seeds have answered. This holds on at most one side of a partition.
   */
  boolean areMostReached() {
    return !addresses.isEmpty() && reached.size() > addresses.size() / 2;
  }

  /** Whether there are several seeds, each resolves to one address, and all have answered. */
  boolean areAllListedReached() {
    int listed = split(settings.get(CLUSTER_SEEDS)).length;
    return listed > 1 && addresses.size() == listed && reached.size() == listed;
  }

  private static String[] split(String seeds) {
    return seeds.trim().split("[\\s,]+", -1);
  }
}
