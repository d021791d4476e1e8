package io.hydrion.simulation;

import static io.hydrion.simulation.SimulatedCluster.require;

/** Fills a database once, and then checks that DBSIZE and KEYS always find each key once. */
final class KeyCountModel implements Workload.Model {
  private static final int DATABASE = 1;
  private static final int KEYS = 80;

  private final Client client;

  /** Writes the keys. The cluster must be healthy. */
  KeyCountModel(Client client) {
    this.client = client;
    for (int i = 0; i < KEYS; i++) {
      String key = (i % 2 == 0 ? Workload.tag(0) : "") + "counted" + i;
      String reply = client.callProxy(DATABASE, "SET", key, "v".repeat(i % 2 == 0 ? 6000 : 1));
      require("+OK\r\n".equals(reply), () -> "A healthy cluster replies " + reply);
    }
  }

  @Override
  public void step() {
    check();
  }

  @Override
  public boolean check() {
    String size = client.callProxy(DATABASE, "DBSIZE");
    require(size == null || size.equals(":" + KEYS + "\r\n"), () -> "DBSIZE is " + size);
    String keys = client.callProxy(DATABASE, "KEYS", "*");
    require(keys == null || keys.startsWith("*" + KEYS + "\r\n"), () -> "KEYS finds " + keys);
    return size != null && keys != null;
  }
}
