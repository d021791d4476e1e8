package io.hydrion.simulation;

import static io.hydrion.simulation.SimulatedCluster.require;

import java.util.ArrayList;
import java.util.Collections;
import java.util.List;
import java.util.Random;

/**
 * Runs clients with real commands, each in a thread of its own and judged by its {@link Model}. The
 * seed draws which models take part.
 */
final class Workload {
  private static final int VALUE_TYPES = 5;
  private static final int BLOCKED_READ_TYPES = 2;
  private static final long PAUSE_MILLIS_MAX = 300;
  private static final long END_MILLIS_MAX = 120_000;
  private static final int FINAL_ATTEMPTS_MAX = 3;

  /** A client that knows which replies are right, and fails the run on any other. */
  interface Model {
    /** Sends one or a few commands. */
    void step();

    /** Judges the current state, and returns false if the cluster does not tell it. */
    boolean check();
  }

  private final SimulatedCluster cluster;
  private final SimulatedProcess operator;
  private final List<Model> models = new ArrayList<>();
  private int running;
  private int steps;
  private boolean isEnding;

  Workload(SimulatedCluster cluster, SimulatedProcess operator) {
    this.cluster = cluster;
    this.operator = operator;
    Random random = operator.random();
    Client client = new Client(cluster, random);
    for (ValueModel.Type type : some(ValueModel.Type.values(), VALUE_TYPES)) {
      models.add(new ValueModel(client, random, type, tag(anyTag(random))));
    }
    // Events move by a path of their own, so each run has some.
    models.add(new ValueModel(client, random, ValueModel.Type.EVENTS, tag(0) + "always"));
    for (BlockedReadModel.Type type : some(BlockedReadModel.Type.values(), BLOCKED_READ_TYPES)) {
      models.add(new BlockedReadModel(cluster, client, type, anyTag(random)));
    }
    if (random.nextBoolean()) {
      models.add(new ExpiryModel(cluster, client, random));
    }
    if (random.nextBoolean()) {
      models.add(new FunctionModel(client, random));
    }
    if (random.nextBoolean()) {
      models.add(new KeyCountModel(client));
    }
  }

  private <T> List<T> some(T[] all, int count) {
    List<T> shuffled = new ArrayList<>(List.of(all));
    Collections.shuffle(shuffled, operator.random());
    return shuffled.subList(0, count);
  }

  static String tag(int number) {
    return "{" + number + "}";
  }

  /** Draws an index of {@link History#SLOTS}: mostly 0, whose slot {@link Resharding} moves. */
  static int anyTag(Random random) {
    return random.nextInt(5) == 0 ? 1 : 0;
  }

  void start() {
    for (Model model : models) {
      running++;
      operator.spawn(
          () -> {
            for (; !isEnding; steps++) {
              model.step();
              cluster.sleep(1 + operator.random().nextLong(PAUSE_MILLIS_MAX));
            }
            checkLast(model);
            running--;
          });
    }
  }

  private static void checkLast(Model model) {
    for (int attempts = 1; !model.check(); attempts++) {
      require(attempts < FINAL_ATTEMPTS_MAX, () -> "A healthy cluster does not serve " + model);
    }
  }

  /** Stops the clients of a healthy cluster after a last check, and returns their steps. */
  int finish() {
    isEnding = true;
    require(cluster.await(() -> running == 0, END_MILLIS_MAX), () -> "A client does not end");
    return steps;
  }
}
