package io.hydrion.cluster.controller;

import io.hydrion.cluster.topology.ChangeRefusedException;
import io.hydrion.cluster.topology.Node;
import io.hydrion.cluster.topology.NodeInfo;
import io.hydrion.cluster.topology.Topology;
import io.hydrion.cluster.topology.TopologyChange;
import io.hydrion.util.Slots;
import java.util.ArrayList;
import java.util.Comparator;
import java.util.HashSet;
import java.util.List;
import java.util.PriorityQueue;
import java.util.Set;
import java.util.SplittableRandom;
import java.util.function.Consumer;

/**
 * A cluster on a simulated network and clock, driven by one random seed. The decisions are the real
 * ones; Raft is replaced by its promises: one leader a term, elected by a majority, and a log that
 * only the newest leader can append to, while a majority follows it.
 */
final class SimulatedCluster {
  static final long MILLI = 1_000_000;
  static final long LEASE = 1500 * MILLI;

  private static final long TICK = LEASE / 10;
  private static final int[] SAMPLES = {0, 1, 2047, 5000, 8191, 8192, 12000, 16383};

  private record Event(long at, long order, Runnable task) {}

  private final SplittableRandom random;
  private final PriorityQueue<Event> events =
      new PriorityQueue<>(Comparator.comparingLong(Event::at).thenComparingLong(Event::order));
  private final List<Server> servers = new ArrayList<>();
  private final boolean[][] isCut;
  private long now;
  private long order;
  private long term;
  private Topology log = Topology.EMPTY;
  int promotions;

  SimulatedCluster(long seed, int size) {
    random = new SplittableRandom(seed);
    isCut = new boolean[size][size];
    for (int i = 0; i < size; i++) {
      servers.add(new Server(i));
    }
    servers.forEach(Server::start);
  }

  private void after(long delay, Runnable task) {
    events.add(new Event(now + delay, order++, task));
  }

  private long delay() {
    return random.nextInt(100) == 0 ? random.nextLong(600 * MILLI) : random.nextLong(20 * MILLI);
  }

  /** Runs until a moment, and checks after each event that nobody serves what another one does. */
  void runUntil(long end) {
    for (Event next = events.peek(); next != null && next.at <= end; next = events.peek()) {
      events.remove();
      now = next.at;
      next.task.run();
      for (int slot : SAMPLES) {
        long serving = servers.stream().filter(server -> server.serves(slot)).count();
        if (serving > 1) {
          throw new AssertionError(serving + " nodes serve slot " + slot + " at " + now / MILLI);
        }
      }
    }
    now = end;
  }

  boolean isServed() {
    for (int slot : SAMPLES) {
      if (servers.stream().noneMatch(server -> server.serves(slot))) {
        return false;
      }
    }
    return true;
  }

  boolean hasReplicas() {
    return log.nodes().stream()
        .filter(node -> node.isPrimary() && !log.slots(node.id()).isEmpty())
        .allMatch(node -> log.replicas(node.id()).stream().anyMatch(Node::isInSync));
  }

  Topology topology() {
    return log;
  }

  // ---- faults

  void disturb() {
    Server any = servers.get(random.nextInt(servers.size()));
    long duration = random.nextLong(8000 * MILLI);
    switch (random.nextInt(5)) {
      case 0 -> {
        any.crash(random.nextBoolean());
        after(duration, any::start);
      }
      case 1 -> any.pausedUntil = Math.max(any.pausedUntil, now + duration);
      case 2 -> cut(duration, true);
      case 3 -> cut(duration, false);
      case 4 -> any.skew += random.nextLong(-5000 * MILLI, 5000 * MILLI) * (any.isUp ? 0 : 1);
      default -> throw new AssertionError();
    }
  }

  /** Separates some nodes from the rest for a while, in one direction or both. */
  private void cut(long duration, boolean both) {
    Set<Integer> side = new HashSet<>();
    for (int i = 0; i < servers.size(); i++) {
      if (random.nextInt(3) == 0) {
        side.add(i);
      }
    }
    setCut(side, both, true);
    after(duration, () -> setCut(side, both, false));
  }

  private void setCut(Set<Integer> side, boolean both, boolean value) {
    for (int i = 0; i < servers.size(); i++) {
      for (int k = 0; k < servers.size(); k++) {
        if (side.contains(i) && !side.contains(k)) {
          isCut[i][k] = value;
          isCut[k][i] = both ? value : isCut[k][i];
        }
      }
    }
  }

  void heal() {
    for (boolean[] row : isCut) {
      java.util.Arrays.fill(row, false);
    }
    for (Server server : servers) {
      server.pausedUntil = now;
      server.start();
    }
  }

  // ---- nodes

  private final class Server {
    final int number;
    final String id;
    final NodeInfo info;
    final double rate;
    Lease lease = new Lease();
    boolean hasServed;
    boolean isSuspect;
    Topology known = Topology.EMPTY;
    long skew;
    boolean isUp;
    int life;
    long pausedUntil;
    long offset;
    long asked = -1;
    long votedTerm;
    long leaderSeen;
    long patience;

    /** The term that it leads; 0: it does not. */
    long leading;

    Controller controller = new Controller(new Controller.Rules(LEASE, 1, true, false, false), 0);
    long confirmed;
    boolean isChanging;

    Server(int number) {
      this.number = number;
      id = "node" + number;
      info = new NodeInfo("10.0.0." + number, 1, 2, "", "zone" + number % 3, 1);
      rate = 1 + (random.nextDouble() - 0.5) / 30; // clocks differ by 1 in 30 at most
      skew = random.nextLong(1L << 40);
    }

    long clock() {
      return skew + (long) (now * rate);
    }

    boolean serves(int slot) {
      Node owner = known.owner(slot);
      return isUp
          && now >= pausedUntil
          && owner != null
          && owner.id().equals(id)
          && lease.isHeld(clock());
    }

    void start() {
      if (!isUp) {
        isUp = true;
        leaderSeen = now;
        patience = (500 + random.nextLong(500)) * MILLI;
        tick(life);
      }
    }

    void crash(boolean losesData) {
      isUp = false;
      life++;
      lease = new Lease();
      hasServed = false;
      isSuspect = true;
      known = Topology.EMPTY;
      leading = 0;
      asked = -1;
      offset = losesData ? 0 : offset;
    }

    /** Runs a task here, later if the process is paused, and never if it has crashed meanwhile. */
    void run(int of, Runnable task) {
      if (isUp && life == of) {
        if (now < pausedUntil) {
          after(pausedUntil - now, () -> run(of, task));
        } else {
          task.run();
        }
      }
    }

    void send(Server to, Runnable task) {
      if (to.isUp) {
        int of = to.life;
        after(
            delay(),
            () -> {
              if (!isCut[number][to.number]) {
                to.run(of, task);
              }
            });
      }
    }

    boolean reaches(Server other) {
      return other == this
          || (other.isUp
              && now >= other.pausedUntil
              && !isCut[number][other.number]
              && !isCut[other.number][number]);
    }

    List<Server> followers(long of) {
      return servers.stream().filter(s -> reaches(s) && s.votedTerm <= of).toList();
    }

    boolean hasMajority(long of) {
      return followers(of).size() > servers.size() / 2;
    }

    void tick(int of) {
      copyData();
      vote();
      lead();
      report();
      after((long) (TICK / rate), () -> run(of, () -> tick(of)));
    }

    void copyData() {
      Node self = known.node(id);
      if (self != null && self.primary() != null) {
        Server primary = byId(self.primary());
        if (reaches(primary) && primary.known.node(primary.id) != null) {
          offset = primary.offset;
        }
      } else if (serves(SAMPLES[0]) || lease.isHeld(clock())) {
        offset += random.nextInt(100);
      }
    }

    void vote() {
      if (leading != 0) {
        if (hasMajority(leading)) {
          for (Server server : followers(leading)) {
            server.leaderSeen = now;
            server.leading = server.leading < leading ? 0 : server.leading;
          }
        } else if (now - leaderSeen > 2 * patience) {
          leading = 0;
        }
      } else if (now - leaderSeen > patience && hasMajority(term + 1)) {
        leading = ++term;
        followers(term)
            .forEach(
                server -> {
                  server.votedTerm = term;
                  server.leaderSeen = now;
                });
        know(log);
        controller = new Controller(new Controller.Rules(LEASE, 1, true, false, false), clock());
        confirmed = clock() - 2 * LEASE;
        isChanging = false;
      }
    }

    void know(Topology next) {
      if (next.epoch() > known.epoch()) {
        known = next;
      }
    }

    void lead() {
      long of = leading;
      if (of == 0) {
        return;
      }
      long began = clock();
      int since = life;
      after(
          delay(),
          () ->
              run(
                  since,
                  () -> {
                    if (leading == of && hasMajority(of)) {
                      confirmed = Math.max(confirmed, began);
                    }
                  }));
      if (!isChanging) {
        isChanging = true;
        propose(of, controller.decide(known, clock()), 0);
      }
    }

    void propose(long of, List<TopologyChange> changes, int next) {
      if (leading != of) {
        return;
      }
      if (next == changes.size()) {
        isChanging = false;
        return;
      }
      TopologyChange change = changes.get(next);
      Node replica = change instanceof TopologyChange.Promote p ? known.node(p.id()) : null;
      String old = replica == null ? null : replica.primary();
      if (replica != null && !controller.mayPromote(replica.id(), false, known, clock())) {
        propose(of, changes, next + 1);
        return;
      }
      int since = life;
      after(
          delay(),
          () ->
              run(
                  since,
                  () -> {
                    if (leading != of) {
                      return;
                    }
                    if (of == term && hasMajority(of)) {
                      append(change);
                      know(log);
                    }
                    if (old != null) {
                      controller.endPromotion(old);
                    }
                    propose(of, changes, next + 1);
                  }));
    }

    void report() {
      if (leading != 0) {
        Heartbeat heartbeat = newReport();
        renew(clock(), controller.onHeartbeat(heartbeat, known, confirmed, clock()));
        return;
      }
      if (asked >= 0 && clock() - asked < LEASE / 2) {
        return;
      }
      List<Server> leaders = servers.stream().filter(server -> server.leading != 0).toList();
      if (leaders.isEmpty()) {
        return;
      }
      Server leader = leaders.get(random.nextInt(leaders.size())); // perhaps one that was
      long began = clock();
      asked = began;
      Heartbeat heartbeat = newReport();
      send(
          leader,
          () -> {
            if (leader.leading == 0) {
              return;
            }
            Topology known = leader.known;
            long nanos =
                leader.controller.onHeartbeat(heartbeat, known, leader.confirmed, leader.clock());
            leader.send(this, () -> answered(began, known, nanos));
          });
    }

    void answered(long began, Topology topology, long nanos) {
      if (asked == began) {
        asked = -1;
        know(topology);
        renew(began, nanos);
      }
    }

    void renew(long began, long nanos) {
      lease.renew(began, nanos);
      Node self = known.node(id);
      isSuspect &= nanos <= 0 || self == null || self.isInSync();
    }

    Heartbeat newReport() {
      Set<String> inSync = new HashSet<>();
      for (Node replica : known.replicas(id)) {
        Server server = byId(replica.id());
        Node itself = server.known.node(server.id);
        if (reaches(server) && itself != null && id.equals(itself.primary())) {
          inSync.add(server.id);
        }
      }
      hasServed |= lease.isHeld(clock());
      return new Heartbeat(
          id,
          info,
          known.epoch(),
          lease.isHeld(clock()),
          offset,
          inSync,
          false,
          !hasServed,
          offset > 0,
          isSuspect,
          false);
    }
  }

  private Server byId(String id) {
    return servers.get(Integer.parseInt(id.substring("node".length())));
  }

  private void append(TopologyChange change) {
    try {
      log = log.with(change);
      promotions += change instanceof TopologyChange.Promote ? 1 : 0;
    } catch (ChangeRefusedException e) {
      // It was decided on what has changed since.
    }
  }

  /** For tests that look at each node's own view. */
  void forEachView(Consumer<Topology> check) {
    servers.forEach(server -> check.accept(server.known));
  }

  static boolean coversAllSlots(Topology topology) {
    for (int slot = 0; slot < Slots.COUNT; slot++) {
      if (topology.owner(slot) == null) {
        return false;
      }
    }
    return true;
  }
}
