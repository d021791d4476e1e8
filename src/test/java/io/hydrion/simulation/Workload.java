package io.hydrion.simulation;

import static io.hydrion.simulation.SimulatedCluster.require;

import java.util.ArrayList;
import java.util.List;
import java.util.Random;

/** Runs clients with real commands, each in a thread of its own and judged by its {@link Model}. */
final class Workload {
  /** How many of the {@link History#SLOTS} the clients use, so that most moves concern them all. */
  static final int TAGS = 2;

  private static final long PAUSE_MILLIS_MAX = 400;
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
    for (ValueModel.Type type : ValueModel.Type.values()) {
      models.add(new ValueModel(client, random, type, anyTag(random)));
    }
    for (int tag = 0; tag < TAGS; tag++) {
      for (BlockedReadModel.Type type : BlockedReadModel.Type.values()) {
        models.add(new BlockedReadModel(cluster, client, type, tag));
      }
    }
    models.add(new ExpiryModel(cluster, client, random));
    models.add(new FunctionModel(client, random));
    models.add(new KeyCountModel(client));
  }

  static String tag(int number) {
    return "{" + number % TAGS + "}";
  }

  static String anyTag(Random random) {
    return tag(random.nextInt(TAGS));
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
