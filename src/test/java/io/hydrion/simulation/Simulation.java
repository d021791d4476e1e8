package io.hydrion.simulation;

import static io.hydrion.simulation.SimulatedCluster.require;
import static io.hydrion.simulation.Timeline.MILLI;
import static java.util.Objects.requireNonNull;

import io.hydrion.cluster.raft.SimulatedRaft;
import io.hydrion.util.io.FileDisk;
import java.io.File;
import java.util.ArrayList;
import java.util.HashMap;
import java.util.List;
import java.util.Map;
import java.util.TreeMap;
import org.apache.logging.log4j.Level;
import org.apache.logging.log4j.LogManager;
import org.apache.logging.log4j.core.LogEvent;
import org.apache.logging.log4j.core.Logger;
import org.apache.logging.log4j.core.appender.AbstractAppender;
import org.apache.logging.log4j.core.config.Configurator;
import org.apache.logging.log4j.core.config.Property;
import org.jspecify.annotations.Nullable;

/**
 * Runs clusters of real servers through random faults, on simulated time, sockets and disks. {@link
 * SimulatedCluster} has the invariants, and {@link Nemesis} the faults.
 *
 * <p>The seed decides the faults, the delays, the clocks, and the order in which threads run. So it
 * repeats a run event by event, with the same build and JDK. But a thread runs until it blocks: the
 * simulation finds no data race, and work takes no time. Ratis and Netty are not part of it. The
 * server sees the real heap usage, which has no effect with so little data.
 */
public final class Simulation extends AbstractAppender {
  /*
   * A model of a node would miss faults in heartbeats, replication and migration, and with real
   * threads no seed would repeat a run. Runs are short: many of them try more timings than a few
   * long ones, and a failure has a short log.
   */

  private static final long RUN_NANOS_MAX = 600_000 * MILLI;

  /** Server log messages that show which scenarios the simulation runs have covered. */
  private static final List<String> MILESTONES =
      List.of(
          "leads the cluster",
          "has been promoted",
          "Unclean recovery",
          "makes no progress",
          "MASTER MODE enabled",
          "sync: Finished with success",
          "Successful partial resynchronization",
          "slots belong to node",
          "has been quarantined");

  /** What a run does with its cluster. */
  enum Scenario {
    /** Only forms it, from seeds; see {@link Formation}. */
    SEEDS,
    /** Only forms it, by CLUSTER MEET. */
    MEET,
    /** Forms it, injects the faults of {@link Nemesis} amid writes, and replaces all hosts. */
    LIFE_CYCLE,
    /** Forms it, and changes its shape amid real commands; see {@link Resharding}. */
    RESHARDING
  }

  private final Scenario scenario;
  private final long seed;
  private final Timeline timeline;
  private final List<String> log = new ArrayList<>();
  private String summary = "";
  private List<SimulatedNode> nodes = List.of();

  private Simulation(Scenario scenario, long seed) {
    super("simulation", null, null, false, Property.EMPTY_ARRAY);
    this.scenario = scenario;
    this.seed = seed;
    timeline = new Timeline(seed);
  }

  /**
   * Runs the {@link Scenario} that the first argument names, once for each seed that follows, and
   * prints the server log of any run that fails. Throws the first failure after the last run.
   */
  public static void main(String[] arguments) {
    Logger root = (Logger) LogManager.getRootLogger();
    Configurator.setRootLevel(Level.INFO);
    List.copyOf(root.getAppenders().values()).forEach(root::removeAppender);
    Map<String, Long> covered = new TreeMap<>();
    Scenario scenario = Scenario.valueOf(arguments[0]);
    AssertionError firstFailure = null;
    for (String seed : List.of(arguments).subList(1, arguments.length)) {
      Simulation simulation = new Simulation(scenario, Long.parseLong(seed));
      simulation.start();
      root.addAppender(simulation);
      Throwable failure = simulation.run();
      root.removeAppender(simulation);
      if (failure == null) {
        System.out.println("seed " + seed + ": " + simulation.summary);
      } else {
        simulation.log.forEach(System.out::println);
        System.out.println("seed " + seed + " FAILS: " + failure);
        if (firstFailure == null) {
          firstFailure = new AssertionError("seed " + seed + ": " + failure.getMessage(), failure);
        } else {
          firstFailure.addSuppressed(failure);
        }
      }
      for (String text : scenario == Scenario.RESHARDING ? Resharding.MILESTONES : MILESTONES) {
        covered.merge(
            text, simulation.log.stream().filter(line -> line.contains(text)).count(), Long::sum);
      }
    }
    System.out.println("covered: " + covered);
    if (firstFailure != null) {
      throw firstFailure;
    }
  }

  private @Nullable Throwable run() {
    SimulatedRaft.reset();
    Thread.setDefaultUncaughtExceptionHandler((thread, thrown) -> timeline.end(thrown));
    SimulatedProcess operator =
        new SimulatedProcess(timeline, new Host("operator", timeline, new HashMap<>()));
    operator.spawn(() -> operate(operator));
    try {
      return timeline.run(RUN_NANOS_MAX);
    } finally {
      Thread.setDefaultUncaughtExceptionHandler(null);
      nodes.stream().filter(SimulatedNode::isAlive).forEach(SimulatedNode::kill);
      deleteEventStores();
    }
  }

  private static void deleteEventStores() {
    for (File each : requireNonNull(new File(".").listFiles())) {
      if (each.getName().startsWith(SimulatedCluster.EVENTS)) {
        FileDisk.deleteTemporary(each.toPath());
      }
    }
  }

  /**
   * Runs the scenario on the cluster that the seed selects. Any four consecutive seeds cover all
   * combinations of append log and synchronous replication. A negative seed selects a replication
   * group.
   */
  private void operate(SimulatedProcess operator) {
    boolean isGroup = seed < 0;
    int size = isGroup ? 3 : 4 + timeline.random.nextInt(3);
    boolean losesNothing = scenario == Scenario.RESHARDING;
    boolean hasLog = losesNothing || (seed & 1) == 0;
    boolean waitsForReplicas = losesNothing || (seed & 2) == 0;
    summary =
        "%d nodes, %s, %s"
            .formatted(size, hasLog ? "log" : "snapshots", waitsForReplicas ? "in-sync" : "async");
    log.add(summary);
    SimulatedCluster cluster =
        new SimulatedCluster(operator, size, isGroup, hasLog, waitsForReplicas);
    nodes = cluster.nodes;
    summary +=
        switch (scenario) {
          case SEEDS -> new Formation(cluster, operator).fromSeeds();
          case MEET -> new Formation(cluster, operator).byMeeting();
          case LIFE_CYCLE -> runLifeCycle(cluster, operator);
          case RESHARDING -> new Resharding(cluster, operator).run(seed);
        };
    timeline.end(null);
  }

  private String runLifeCycle(SimulatedCluster cluster, SimulatedProcess operator) {
    cluster.form();
    Routine routine = new Routine(cluster, operator.random());
    routine.pauseBriefly();
    routine.fillDisk();
    new Nemesis(cluster, operator).run();
    cluster.awaitRecovery();
    routine.replaceHosts();
    cluster.verify();
    require(!cluster.history.kept.isEmpty(), () -> "No write is left to check");
    return ": %d s, %d events, %d writes kept, %d promised"
        .formatted(
            timeline.nanos() / (1000 * MILLI),
            timeline.count(),
            cluster.history.kept.cardinality(),
            cluster.history.promised.cardinality());
  }

  /** Records a server log message. An error with a stack trace fails the simulation run. */
  @Override
  public void append(LogEvent event) {
    String text = event.getMessage().getFormattedMessage();
    log.add(timeline.nanos() / MILLI + " " + SimulatedProcess.current().host.ip + " " + text);
    if (event.getThrown() != null && event.getLevel().equals(Level.ERROR)) {
      timeline.end(new AssertionError(text, event.getThrown()));
    }
  }
}
