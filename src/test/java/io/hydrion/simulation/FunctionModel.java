package io.hydrion.simulation;

import static io.hydrion.simulation.SimulatedCluster.require;

import java.util.HashSet;
import java.util.Random;
import java.util.Set;

/**
 * Loads, replaces and deletes one function, which changes its library at times. Each call must run
 * the last acknowledged version, or one whose change got no reply.
 */
final class FunctionModel implements Workload.Model {
  private static final String DELETED = "-ERR Function not found\r\n";

  private final Client client;
  private final Random random;
  private final Set<String> unacknowledged = new HashSet<>();
  private String expected = DELETED;
  private int version;

  FunctionModel(Client client, Random random) {
    this.client = client;
    this.random = random;
  }

  @Override
  public void step() {
    if (random.nextInt(8) > 0) {
      check();
    } else if (random.nextBoolean()) {
      change(DELETED, "FUNCTION", "FLUSH");
    } else {
      version++;
      String code =
          "#!lua name=lib%s\nredis.register_function('f', function() return %s end)"
              .formatted(random.nextInt(2), version);
      change(":" + version + "\r\n", "FUNCTION", "LOAD", "REPLACE", code);
    }
  }

  private void change(String result, String... command) {
    String reply = client.callProxy(0, command);
    if (reply == null) {
      unacknowledged.add(result);
    } else if (!reply.contains("Function f already exists")) {
      Client.valid(reply, command);
      expected = result;
    }
  }

  @Override
  public boolean check() {
    String reply = client.call("FCALL", "f", "1", "key" + random.nextInt(1000));
    require(
        reply == null || reply.equals(expected) || unacknowledged.contains(reply),
        () -> "A function replies " + reply + " instead of " + expected);
    return reply != null;
  }
}
