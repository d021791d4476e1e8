package io.hydrion.engine;

import io.hydrion.access.Users;
import io.hydrion.cluster.Authority;
import io.hydrion.cluster.Cluster;
import io.hydrion.cluster.Courier;
import io.hydrion.cluster.SharedState;
import io.hydrion.cluster.move.Moves;
import io.hydrion.cluster.move.Server;
import io.hydrion.config.Settings;
import io.hydrion.durability.Durability;
import io.hydrion.durability.Loading;
import io.hydrion.durability.Saving;
import io.hydrion.durability.Snapshots;
import io.hydrion.execution.Conditions;
import io.hydrion.execution.DirectAccess;
import io.hydrion.execution.Dispatcher;
import io.hydrion.execution.Environment;
import io.hydrion.execution.Eviction;
import io.hydrion.execution.Execution;
import io.hydrion.execution.Expiry;
import io.hydrion.execution.KeyUsage;
import io.hydrion.execution.Pause;
import io.hydrion.execution.Reclaimer;
import io.hydrion.execution.Row;
import io.hydrion.execution.Timers;
import io.hydrion.execution.Transactions;
import io.hydrion.execution.Worker;
import io.hydrion.memory.MemoryBudget;
import io.hydrion.memory.MemoryBudget.Part;
import io.hydrion.model.Command;
import io.hydrion.model.CommandTable;
import io.hydrion.observation.Counters;
import io.hydrion.observation.HotKeys;
import io.hydrion.observation.InstantaneousMetrics;
import io.hydrion.observation.Monitors;
import io.hydrion.observation.Observation;
import io.hydrion.persistence.log.AppendLog;
import io.hydrion.persistence.log.Journal;
import io.hydrion.protocol.Errors;
import io.hydrion.replication.Replication;
import io.hydrion.script.Scripts;
import io.hydrion.session.Admission;
import io.hydrion.session.ClientMemory;
import io.hydrion.session.PubSub;
import io.hydrion.session.Session;
import io.hydrion.session.Sessions;
import io.hydrion.session.Waiters;
import io.hydrion.session.Watches;
import io.hydrion.store.Keyspace;
import io.hydrion.util.Clock;
import io.hydrion.util.Disk;
import io.hydrion.util.FileDisk;
import io.hydrion.util.Network;
import io.hydrion.util.SeededHash;
import io.hydrion.util.SharedRandom;
import io.hydrion.util.SocketNetwork;
import java.util.Collection;
import java.util.List;
import java.util.Map;
import java.util.concurrent.CompletableFuture;
import java.util.function.Function;
import java.util.random.RandomGenerator;
import org.jspecify.annotations.Nullable;

/** Creates the parts of one server, connects them, and closes them. Thread-safe. */
public final class Engine implements AutoCloseable {
  private static final long EXPIRY_NS_MAX = 25_000_000;

  private final Cron cron = new Cron("hydrion-cron");
  private final Cron memoryThread = new Cron("hydrion-memory");
  private final PubSub pubSub = new PubSub();
  private final Sessions sessions = new Sessions();
  private final Environment environment;
  private final Admission admission;
  private final Pause pause;
  private final Execution execution;
  private final Eviction eviction;
  private final Reclaimer reclaimer;
  private final Transactions transactions;
  private final Dispatcher dispatcher;
  private final Expiry expiry;
  private final Scripts scripts;
  private final Loading loading;
  private final Snapshots snapshots;
  private final Saving saving;
  private final Durability durability;
  private final Replication replication;
  private final Shutdown shutdown;
  private final Events events;
  private final Tables tables;
  private final InstantaneousMetrics metrics;
  private final long startMillis;
  private final long startNanos;
  private final String runId;
  private volatile Network network = new SocketNetwork();
  private volatile boolean isCronPaused;
  private volatile @Nullable Cluster cluster;
  private volatile @Nullable Moves moves;
  private volatile @Nullable Courier courier;

  /**
   * @param families returns the rows of all commands; the engine passed to it has no parts yet
   * @param renamed new command names by old name, in lower case; an empty one removes the command
   */
  public Engine(
      Settings settings,
      Function<Engine, ? extends Collection<Row>> families,
      Map<String, String> renamed,
      Clock clock,
      RandomGenerator random) {
    this(settings, families, renamed, clock, random, new FileDisk());
  }

  /** As above, on the caller's disks. */
  public Engine(
      Settings settings,
      Function<Engine, ? extends Collection<Row>> families,
      Map<String, String> renamed,
      Clock clock,
      RandomGenerator random,
      Disk disk) {
    startMillis = clock.millis();
    startNanos = clock.nanos();
    metrics = new InstantaneousMetrics(startNanos);
    Collection<Row> rows = families.apply(this);
    environment = environment(settings, new CommandTable(commands(rows), renamed), clock, random);
    admission = new Admission(settings, environment.users(), sessions);
    environment.users().setClients(new UserConnections(this));
    runId = randomHex(40);
    Conditions conditions = environment.conditions();
    pause = new Pause(clock, cron, conditions);
    execution = new Execution(environment, rows, pause, cron);
    eviction = new Eviction(environment, execution, cron);
    reclaimer = new Reclaimer(environment, eviction, memoryThread);
    transactions = new Transactions(environment, execution);
    dispatcher =
        new Dispatcher(environment, execution, transactions, pause, eviction, reclaimer, sessions);
    expiry = new Expiry(environment, execution);
    scripts = new Scripts(environment, execution, eviction, cron);
    loading = new Loading(environment, scripts.functions());
    snapshots = new Snapshots(environment, disk, loading, budget()::used, runId);
    saving = new Saving(environment, snapshots, loading, pause, cron, disk, runId);
    durability = new Durability(environment, execution, snapshots, saving, loading, cron, disk);
    replication =
        new Replication(
            environment,
            execution,
            transactions,
            loading,
            durability,
            snapshots,
            sessions,
            cron,
            pause,
            () -> network,
            disk,
            () -> randomHex(40));
    shutdown =
        new Shutdown(
            settings,
            loading,
            saving,
            durability.rewriting(),
            pause,
            replication.replicas(),
            scripts);
    events = new Events(settings, clock, environment.journal(), replication, pause);
    tables = new Tables(clock, budget());
    start();
  }

  private static List<Command> commands(Collection<Row> rows) {
    return rows.stream().map(Row::command).toList();
  }

  private Environment environment(
      Settings settings, CommandTable table, Clock clock, RandomGenerator random) {
    // Not from the generator: its state can be worked out from IDs that clients see.
    long seed = Long.getLong("hydrion.hash.seed", SeededHash.newSeed());
    Keyspace keyspace = new Keyspace(shardCount(settings), settings.databases(), seed);
    MemoryBudget budget = new MemoryBudget(keyspace.slabs());
    Conditions conditions = new Conditions(settings);
    SharedRandom shared = new SharedRandom(random);
    HotKeys hotKeys = new HotKeys(clock, shared, conditions::setTracksKeys);
    Monitors monitors = new Monitors(clock, any -> conditions.restrict(Conditions.MONITORED, any));
    return new Environment(
        settings,
        clock,
        shared,
        keyspace,
        budget,
        table,
        conditions,
        new Users(settings, table, clock),
        sessions,
        new KeyUsage(),
        new Watches(keyspace, conditions::setWatched),
        new Waiters(keyspace),
        pubSub,
        new ClientMemory(settings, sessions, budget),
        new Journal(),
        new Observation(settings, clock, new Counters(table.all().size()), monitors, hotKeys));
  }

  /** Enough shards that threads rarely contend: at least 16, and 8 per thread. */
  private static int shardCount(Settings settings) {
    int wanted = settings.shards() > 0 ? settings.shards() : Math.max(16, settings.ioThreads() * 8);
    return Math.min(Keyspace.SHARDS_MAX, Integer.highestOneBit(wanted * 2 - 1));
  }

  /** Starts the background tasks, and tracks changes to the settings. */
  private void start() {
    Settings settings = settings();
    environment.conditions().followSettings();
    settings.follow(
        () ->
            usage()
                .configure(
                    settings.maxmemoryPolicy().lfu(),
                    settings.lfuLogFactor(),
                    settings.lfuDecayTime()),
        "maxmemory-policy",
        "lfu-log-factor",
        "lfu-decay-time");
    settings.follow(clientMemory()::updateAll, "maxmemory-clients");
    settings.follow(
        () -> sessions.all().forEach(s -> s.decoder().setBulkLengthMax(settings.protoMaxBulkLen())),
        "proto-max-bulk-len");
    planExpiry();
    cron.every(InstantaneousMetrics.PERIOD_MS, this::sample);
    startBudget();
    saving.start();
    durability.rewriting().start();
    durability.follow();
  }

  private void startBudget() {
    MemoryBudget budget = budget();
    budget.register(Part.KEYS, keyspace()::memory);
    budget.register(Part.EVENTS, events::memory);
    budget.register(
        Part.BACKLOG,
        () -> Math.min(replication.history().memory(), settings().number("repl-backlog-size")));
    budget.register(
        Part.REPLICAS,
        () -> Math.max(0, replication.history().memory() - settings().number("repl-backlog-size")));
    budget.register(
        Part.LOG, () -> environment.journal().log() instanceof AppendLog log ? log.memory() : 0);
    budget.open();
    reclaimer.start();
    memoryThread.every(Worker.FORGET_MILLIS, execution::forgetValues);
  }

  private void planExpiry() {
    cron.after(
        1000 / settings().hz(),
        () -> {
          try {
            if (!isCronPaused) {
              long began = clock().nanos();
              expiry.run(EXPIRY_NS_MAX);
              environment.observation().took("expire-cycle", clock().nanos() - began);
            }
          } finally {
            planExpiry();
          }
        });
  }

  private void sample() {
    metrics.noteMemory(budget().used());
    environment
        .observation()
        .counters()
        .sample(metrics, clock().nanos(), !eviction.isWithinLimit());
  }

  /** A random string of hexadecimal digits. */
  private String randomHex(int digits) {
    StringBuilder hex = new StringBuilder(digits);
    for (int i = 0; i < digits; i++) {
      hex.append(Character.forDigit(random().nextInt(16), 16));
    }
    return hex.toString();
  }

  // ---- the parts

  /** What all threads that run commands share. */
  public Environment environment() {
    return environment;
  }

  public Settings settings() {
    return environment.settings();
  }

  public Clock clock() {
    return environment.clock();
  }

  public RandomGenerator random() {
    return environment.random();
  }

  public Keyspace keyspace() {
    return environment.keyspace();
  }

  public CommandTable commands() {
    return environment.commands();
  }

  /** Access statistics of keys. */
  public KeyUsage usage() {
    return environment.usage();
  }

  public Observation observation() {
    return environment.observation();
  }

  public PubSub pubSub() {
    return pubSub;
  }

  public Sessions sessions() {
    return sessions;
  }

  /** Which connections become clients. */
  public Admission admission() {
    return admission;
  }

  public ClientMemory clientMemory() {
    return environment.clientMemory();
  }

  public Pause pause() {
    return pause;
  }

  public Execution execution() {
    return execution;
  }

  public Eviction eviction() {
    return eviction;
  }

  public MemoryBudget budget() {
    return environment.budget();
  }

  public Reclaimer reclaimer() {
    return reclaimer;
  }

  public Transactions transactions() {
    return transactions;
  }

  public Dispatcher dispatcher() {
    return dispatcher;
  }

  /** Scripts and functions. */
  public Scripts scripts() {
    return scripts;
  }

  /** The removal of expired keys. */
  public Expiry expiry() {
    return expiry;
  }

  /** The progress of loading the keys. */
  public Loading loading() {
    return loading;
  }

  /** The snapshots under way. */
  public Snapshots snapshots() {
    return snapshots;
  }

  /** The database file. */
  public Saving saving() {
    return saving;
  }

  /** The append log. */
  public Durability durability() {
    return durability;
  }

  /** The server's role as a primary or a replica. */
  public Replication replication() {
    return replication;
  }

  /** The event store. */
  public Events events() {
    return events;
  }

  public Tables tables() {
    return tables;
  }

  /** The shutdown of the server. */
  public Shutdown shutdown() {
    return shutdown;
  }

  /** Current rates. */
  public InstantaneousMetrics metrics() {
    return metrics;
  }

  /** This server as a node of a cluster; null outside a cluster. */
  public @Nullable Cluster cluster() {
    return cluster;
  }

  /** The users and settings that this server shares with other nodes; null: it has its own. */
  public @Nullable SharedState shared() {
    Cluster joined = cluster;
    return joined == null ? null : joined.shared();
  }

  /** The moves of slots to and from this server; null outside a cluster. */
  public @Nullable Moves moves() {
    return moves;
  }

  /** The error reply that explains why clients can't be served now; null if they can. */
  public @Nullable String unavailable() {
    Cluster joined = cluster;
    if (loading.isRunning()) {
      return Errors.LOADING;
    }
    if (replication.isStale()) {
      return Errors.STALE;
    }
    return joined == null || joined.isUp() ? null : Cluster.DOWN;
  }

  /** Sets how commands are forwarded to other nodes. Call before joining a cluster. */
  public void setCourier(Courier value) {
    courier = value;
  }

  /**
   * Makes this server a node of a cluster, which it joins when it begins to serve clients.
   *
   * @param id 40 hexadecimal digits, the same at each start
   */
  public void joinCluster(String id, Authority authority) {
    Cluster joined =
        new Cluster(
            id, authority, environment, execution, sessions, replication, cron, pause, courier);
    cluster = joined;
    ClusterEvents streams = new ClusterEvents(this, joined);
    events.setPeers(streams);
    cron.every(ClusterEvents.POLL_MILLIS, streams::poll);
    moves =
        new Moves(
            new Server(
                joined,
                authority,
                environment,
                execution,
                transactions,
                eviction,
                expiry,
                snapshots,
                durability,
                replication,
                streams,
                cron));
  }

  /** The thread for background tasks. */
  public Timers timers() {
    return cron;
  }

  /** Access to keys for threads of the embedding application. */
  public DirectAccess directAccess() {
    return new DirectAccess(
        environment,
        execution,
        eviction,
        reclaimer,
        pause,
        durability::await,
        replication.confirmations()::await);
  }

  /** A worker for a thread that runs commands. */
  public Worker newWorker() {
    return new Worker(environment);
  }

  /** Starts serving clients, once the dataset has been loaded. */
  public void beginService() {
    replication.restore();
    // Hashes whose fields have all expired meanwhile would otherwise still seem to exist.
    loading.end(
        () -> CompletableFuture.runAsync(expiry::removeFields, task -> cron.after(0, task)).join());
    replication.start();
    Cluster joined = cluster;
    if (joined != null) {
      joined.join();
    }
    Moves mover = moves;
    if (mover != null) {
      mover.start();
    }
  }

  // ---- clients

  /** Removes a client whose connection has ended. */
  public void disconnected(Session s) {
    sessions.remove(s);
    clientMemory().forget(s);
    pubSub.forget(s);
    events.subscriptions().forget(s);
    environment.observation().monitors().remove(s);
    pause.forget(s);
    execution.blocking().forget(s);
    transactions.discard(s);
    replication.replicas().forget(s);
    Session.Forwarding forwarding = s.forwarding();
    if (forwarding != null) {
      forwarding.close();
    }
  }

  /**
   * Cancels the wait of a blocked or postponed client that gives up.
   *
   * @return false when its outlet has been told to resume, or is about to be
   */
  public boolean giveUp(Session s) {
    execution.background().interrupt(s); // and tells the outlet to resume
    return execution.blocking().forget(s) || pause.forget(s);
  }

  /** Closes a client's connection at once, whatever it is doing (CLIENT KILL). */
  public void kill(Session s) {
    kill(s, false);
  }

  /** As above; if {@code gently}, after the reply to the command that it is running. */
  void kill(Session s, boolean gently) {
    sessions.remove(s);
    pubSub.forget(s);
    events.subscriptions().forget(s);
    environment.observation().monitors().remove(s);
    pause.forget(s);
    execution.blocking().forget(s);
    execution.background().interrupt(s);
    s.closeAfterReply();
    s.outlet().close(gently);
  }

  // ---- the server as a whole

  /** Connections to other servers. */
  public Network network() {
    return network;
  }

  /** Replaces the network, for tests. */
  public void setNetwork(Network value) {
    network = value;
  }

  /** 40 hexadecimal digits, new at every start. */
  public String runId() {
    return runId;
  }

  public long startMillis() {
    return startMillis;
  }

  public long uptimeMillis() {
    return (clock().nanos() - startNanos) / 1_000_000;
  }

  /** Pauses or resumes active expiry (DEBUG PAUSE-CRON). */
  public void setCronPaused(boolean value) {
    isCronPaused = value;
  }

  /** Resets the statistics (CONFIG RESETSTAT). */
  public void resetStatistics() {
    environment.observation().counters().reset();
    environment.observation().errors().reset();
    environment.users().log().resetCounts();
    sessions.resetCounts();
    eviction.resetCount();
    reclaimer.resetCounts();
    clientMemory().resetCount();
    expiry.resetCounts();
    scripts.resetCount();
    replication.resetCounts();
    metrics.reset();
  }

  /** Stops all background work and waits for it to end. */
  @Override
  public void close() {
    if (moves != null) {
      moves.close();
    }
    if (cluster != null) {
      cluster.close();
    }
    scripts.close(); // one may hold a key that the primary has changed
    replication.close();
    execution.close();
    events.close();
    tables.close();
    saving.close();
    durability.close();
    pause.close();
    cron.close();
    memoryThread.close();
    budget().close();
  }
}
