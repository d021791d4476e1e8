package io.hydrion.simulation;

import static io.hydrion.simulation.SimulatedCluster.require;

import java.util.ArrayList;
import java.util.List;
import java.util.LongSummaryStatistics;
import java.util.Random;

/** Sets keys that expire, and checks that each keeps its expiry time, and is gone after it. */
final class ExpiryModel implements Workload.Model {
  private record Key(String name, long expiryMillis) {}

  private final SimulatedCluster cluster;
  private final Client client;
  private final Random random;
  private final List<Key> keys = new ArrayList<>();
  private int sent;

  ExpiryModel(SimulatedCluster cluster, Client client, Random random) {
    this.cluster = cluster;
    this.client = client;
    this.random = random;
  }

  /** Returns the times that the hosts' clocks show. */
  private LongSummaryStatistics clocks() {
    return cluster.nodes.stream().mapToLong(node -> node.host.millis()).summaryStatistics();
  }

  @Override
  public void step() {
    Key key =
        new Key(
            Workload.tag(Workload.anyTag(random)) + "expiring" + sent++,
            clocks().getMax() + random.nextLong(8000));
    if (client.callValid("SET", key.name, "v", "PXAT", "" + key.expiryMillis) != null) {
      keys.add(key);
    }
    check();
  }

  @Override
  public boolean check() {
    if (keys.isEmpty()) {
      return false;
    }
    Key key = keys.get(random.nextInt(keys.size()));
    boolean hasExpired = clocks().getMin() > key.expiryMillis;
    String reply = client.callValid("PEXPIRETIME", key.name);
    boolean mayHaveExpired = clocks().getMax() >= key.expiryMillis;
    require(
        reply == null
            || (reply.equals(":-2\r\n")
                ? mayHaveExpired
                : !hasExpired && reply.equals(":" + key.expiryMillis + "\r\n")),
        () -> key + " has the expiry time " + reply);
    return reply != null;
  }
}
