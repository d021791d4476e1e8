package io.hydrion.engine;

import static io.hydrion.config.Directives.ALWAYS_SHOW_LOGO;
import static io.hydrion.config.Directives.APPENDONLY;
import static io.hydrion.config.Directives.CLUSTER_ENABLED;
import static io.hydrion.config.Directives.DIR;
import static io.hydrion.config.Directives.HIDE_USER_DATA_FROM_LOG;
import static io.hydrion.config.Directives.HTTP_PORT;
import static io.hydrion.config.Directives.LATENCY_PAUSE_THRESHOLD;
import static io.hydrion.config.Directives.SAVE;
import static io.hydrion.config.Directives.TLS_PORT;
import static io.hydrion.config.Directives.TRANSPORT;
import static io.hydrion.config.Directives.WARM_UP;

import io.hydrion.cluster.migration.SlotMigrations;
import io.hydrion.cluster.topology.Announcement;
import io.hydrion.cluster.topology.MetadataQuorum;
import io.hydrion.config.Config;
import io.hydrion.config.FilesInUse;
import io.hydrion.config.RenameCommand;
import io.hydrion.config.Settings;
import io.hydrion.config.ShutdownOption;
import io.hydrion.execution.CommandDefinition;
import io.hydrion.execution.metrics.PauseDetector;
import io.hydrion.memory.NativeMemory;
import io.hydrion.memory.VirtualMemory;
import io.hydrion.module.ServerModule;
import io.hydrion.server.http.HttpGateway;
import io.hydrion.server.resp.RespServer;
import io.hydrion.server.resp.Transports;
import io.hydrion.util.Bytes;
import io.hydrion.util.OptionalDependency;
import io.hydrion.util.SeededHash;
import io.hydrion.util.Uninterruptibles;
import io.hydrion.util.Version;
import io.hydrion.util.io.CpuQuota;
import io.hydrion.util.io.Disk;
import io.hydrion.util.io.FileDisk;
import io.hydrion.util.io.OsErrors;
import io.hydrion.util.io.ProcessStats;
import io.hydrion.util.text.ConfigText;
import io.hydrion.util.time.Clock;
import java.io.IOException;
import java.io.UncheckedIOException;
import java.nio.file.Files;
import java.nio.file.Path;
import java.util.HashMap;
import java.util.HashSet;
import java.util.List;
import java.util.Map;
import java.util.Set;
import java.util.SplittableRandom;
import java.util.UUID;
import java.util.concurrent.CountDownLatch;
import java.util.concurrent.atomic.AtomicBoolean;
import java.util.random.RandomGenerator;
import org.jspecify.annotations.Nullable;
import org.slf4j.Logger;
import org.slf4j.LoggerFactory;

/** A server from its start to its end: the engine, its ports, and its cluster. Thread-safe. */
public final class Server implements AutoCloseable {
  private static final Logger LOG = LoggerFactory.getLogger(Server.class);

  /**
   * If loading takes longer than this, the HTTP port opens anyway, so that health probes get an
   * answer.
   */
  private static final long HTTP_DELAY_MILLIS = 1000;

  /**
   * The delay before JIT warm-up, so that it does not slow down the first clients or the start of
   * the HTTP port.
   */
  private static final long WARM_UP_DELAY_MILLIS = 300;

  /**
   * The delay before JIT warm-up on a cluster node, which first needs the CPU to join the cluster.
   */
  private static final long NODE_WARM_UP_DELAY_MILLIS = 60_000;

  private static final long TLS_CHECK_MILLIS = 1000;

  private final Settings settings;
  private final Engine engine;
  private final RespServer server;
  private final boolean isProcess;
  private final CountDownLatch stopRequested = new CountDownLatch(1);
  private @Nullable ClusterMember member;
  private volatile @Nullable Thread pauseDetector;
  private volatile @Nullable WarmUp warmUp;

  /** The temporary data directory of an embedded server that has no {@code dir}. */
  private volatile @Nullable Path temporaryDirectory;

  /** Guards the gateway: it may still be starting when the server closes. */
  private final Object gatewayLock = new Object();

  private @Nullable HttpGateway gateway;
  private boolean isGatewayDone;
  private boolean closed;

  private Server(Engine engine, RespServer server, boolean isProcess) {
    settings = engine.context.settings();
    this.engine = engine;
    this.server = server;
    this.isProcess = isProcess;
    engine.shutdown.onPrepared(server::closeListeners);
    engine.shutdown.setCluster(engine::migrations);
    engine.shutdown.onStop(
        () -> {
          stopRequested.countDown();
          if (!isProcess) {
            // Writes stay paused, and the application may not close the server for a long time.
            engine.context.pause().close();
          }
        });
  }

  /**
   * Creates the server of a process, which keeps its data in the current directory. It accepts
   * connections; {@link #load} must follow.
   */
  public static Server listen(Settings settings) {
    Exposure.requireListener(settings);
    return listen(
        settings,
        Modules.ALL,
        Clock.system(),
        randomGenerator(),
        new FileDisk(),
        true,
        null,
        NativeMemory.open());
  }

  /** A generator with a secret seed. */
  public static RandomGenerator randomGenerator() {
    return new SplittableRandom(SeededHash.newSeed());
  }

  /**
   * Starts an embedded server.
   *
   * @param quorum shared by the nodes of a cluster within this process; else null
   */
  public static Server start(
      Config config,
      Clock clock,
      RandomGenerator random,
      Disk disk,
      @Nullable MetadataQuorum quorum) {
    // Tests set this property, so that embedded servers use native memory like a standalone
    // process.
    boolean isNative = Boolean.getBoolean("hydrion.nativeMemory");
    return start(
        config, Modules.ALL, clock, random, disk, quorum, isNative ? NativeMemory.open() : null);
  }

  /**
   * Starts an embedded server with the given modules. Keys are stored in {@code memory}, or on the
   * Java heap if that is null.
   */
  public static Server start(
      Config config,
      List<ServerModule> modules,
      Clock clock,
      RandomGenerator random,
      Disk disk,
      @Nullable MetadataQuorum quorum,
      @Nullable VirtualMemory memory) {
    config.warnings().forEach(LOG::warn);
    Path temporary = config.hasDirectory() ? null : newTemporaryDirectory();
    Server server = null;
    boolean started = false;
    try {
      Settings settings = new Settings(config, temporary);
      FilesInUse.checkStart(settings);
      if (temporary != null && asksForPersistence(settings)) {
        LOG.warn("Without dir, the files of this server are deleted when it is closed.");
      }
      server = listen(settings, modules, clock, random, disk, false, quorum, memory);
      server.temporaryDirectory = temporary;
      if (!server.load()) {
        throw new IllegalStateException("SHUTDOWN was called while the keys were loaded");
      }
      server.startGateway();
      started = true;
      return server;
    } catch (IOException e) {
      throw new UncheckedIOException(e);
    } finally {
      if (!started && server != null) {
        server.close();
      } else if (!started && temporary != null) {
        FileDisk.deleteTemporary(temporary);
      }
    }
  }

  /**
   * Refuses hide-user-data-from-log in an embedded server. {@link ServerLog} implements that
   * setting, but an embedded server uses its host application's logging.
   */
  private static void refuseToHideUserData(Settings settings) {
    String refusal = "an embedded server cannot honour 'hide-user-data-from-log'";
    if (settings.get(HIDE_USER_DATA_FROM_LOG)) {
      throw HIDE_USER_DATA_FROM_LOG.error(refusal);
    }
    settings.setCheck(HIDE_USER_DATA_FROM_LOG, hides -> hides ? refusal : null);
  }

  private static boolean asksForPersistence(Settings settings) {
    return settings.get(APPENDONLY) || (settings.isExplicit(SAVE) && !settings.get(SAVE).isEmpty());
  }

  /**
   * Creates a temporary data directory. On a read-only file system, returns a nonexistent path,
   * since in-memory keys need no files.
   */
  private static Path newTemporaryDirectory() {
    try {
      Path directory = Files.createTempDirectory("hydrion-data").toRealPath();
      // If the server is never closed, the JVM deletes the temporary directory at exit, provided
      // that it is empty.
      directory.toFile().deleteOnExit();
      return directory;
    } catch (IOException e) {
      LOG.warn("Operations that need files will fail: {}", OsErrors.textWithFile(e));
      return Path.of(System.getProperty("java.io.tmpdir"), "hydrion-data" + UUID.randomUUID());
    }
  }

  /** Creates a server's engine, without opening ports or files. */
  static Engine newEngine(
      Settings settings,
      List<ServerModule> modules,
      Clock clock,
      RandomGenerator random,
      Disk disk,
      @Nullable VirtualMemory memory) {
    return new Engine(
        settings,
        modules,
        parts -> commands(settings, parts),
        renamed(settings),
        clock,
        random,
        disk,
        memory);
  }

  private static Server listen(
      Settings settings,
      List<ServerModule> modules,
      Clock clock,
      RandomGenerator random,
      Disk plainDisk,
      boolean isProcess,
      @Nullable MetadataQuorum quorum,
      @Nullable VirtualMemory memory) {
    if (!isProcess) {
      refuseToHideUserData(settings);
    }
    if (quorum == null && settings.get(CLUSTER_ENABLED)) {
      ClusterMember.checkVersion(settings, plainDisk);
    }
    // An embedded server cannot know how many file descriptors its application needs.
    long socketsMax =
        isProcess
            ? FileLimit.apply(
                settings, ProcessStats.openFilesMax(), Runtime.getRuntime().maxMemory())
            : Long.MAX_VALUE;
    settings.onChange(DIR, FilesInUse::refuseDirectory);
    Thread preload = RespServer.preload(settings);
    boolean keepsFiles = isProcess || settings.isExplicit(DIR);
    Disk disk;
    Engine engine;
    try {
      disk = DataEncryption.open(settings, plainDisk, isProcess);
      if (keepsFiles) {
        DataFormats.check(settings, disk, modules);
      }
      engine = newEngine(settings, modules, clock, random, disk, memory);
      engine.backend().backpressure().limitTo(socketsMax);
    } finally {
      Uninterruptibles.run(preload::join);
    }
    RespServer server = null;
    boolean listens = false;
    try {
      if (keepsFiles) {
        engine.persistence.automaticLog().open();
      }
      engine.context.audit().start();
      server =
          new RespServer(
              engine.backend(),
              WarmUp.ownsCurrentThread() ? "hydrion-warm" : "hydrion-io",
              isProcess ? settings.localIoThreads() : settings.ioThreads());
      engine.persistence.loading().begin(); // no command may run before the data has been loaded
      engine.tls.start();
      engine.context.timers().every(TLS_CHECK_MILLIS, engine.tls::checkFiles);
      server.listen(engine.modules.ports);
      Server hydrion = new Server(engine, server, isProcess);
      if (keepsFiles && (quorum != null || settings.get(CLUSTER_ENABLED))) {
        engine.persistence.quarantine().start(engine.backend().timers());
      }
      if (quorum != null) {
        engine.joinCluster(
            engine.sources.runId(),
            quorum,
            new Announcement(settings, List::of),
            server.nodeLinks(),
            null,
            null);
      } else if (settings.get(CLUSTER_ENABLED)) {
        hydrion.member = ClusterMember.join(engine, server, disk);
      }
      server.startAccepting(); // only now does a node have the users of its cluster
      listens = true;
      return hydrion;
    } catch (IOException e) {
      throw new UncheckedIOException(e);
    } finally {
      if (!listens) {
        if (server != null) {
          server.close();
        }
        engine.close();
      }
    }
  }

  /**
   * Loads the saved keys, and starts serving commands.
   *
   * @return false when the server has been told to stop meanwhile
   */
  public boolean load() {
    Runnable announcement = isProcess ? announcement(engine.context.settings(), server) : () -> {};
    engine.persistence.loading().onBegin(announcement);
    if (isProcess) {
      engine.replication.onRole(ServerLog::setReplica);
      engine.backend().timers().after(HTTP_DELAY_MILLIS, this::startGatewayEarly);
    }
    try {
      if (isProcess || settings.isExplicit(DIR) || settings.isExplicit(APPENDONLY)) {
        engine.beginLoading();
        boolean saves = isProcess || settings.isExplicit(DIR) || settings.isExplicit(SAVE);
        engine.persistence.durability().start(saves);
        engine.persistence.automaticLog().start();
        engine.persistence.rdbSaver().enableSavePoints(saves);
      }
    } catch (IOException e) {
      requireStopRequest(new UncheckedIOException(e));
    } catch (UncheckedIOException e) {
      requireStopRequest(e);
    }
    if (isStopRequested()) {
      return false;
    }
    if (member != null) {
      member.markRunning();
    }
    engine.beginService();
    if (member != null) {
      member.refuseStrayData();
    }
    announcement.run();
    int pauseMillis = settings.get(LATENCY_PAUSE_THRESHOLD);
    // An embedded server would report its application's pauses, and tests could not rely on it.
    if (pauseMillis > 0 && (isProcess || settings.isExplicit(LATENCY_PAUSE_THRESHOLD))) {
      pauseDetector = PauseDetector.start(engine.context.telemetry(), pauseMillis);
    }
    boolean isDev = Boolean.getBoolean("hydrion.dev"); // the launcher script sets this property
    if (isProcess && settings.get(WARM_UP) && !isDev) {
      startWarmUp();
    }
    return true;
  }

  private void startWarmUp() {
    // The warm-up would use up a small quota, and the kernel would then pause the clients' threads
    // too.
    if (CpuQuota.cores() < 1) {
      LOG.info("Skipping the warm-up, because the CPU quota is less than one core");
      return;
    }
    long delayMillis = member == null ? WARM_UP_DELAY_MILLIS : NODE_WARM_UP_DELAY_MILLIS;
    Path temporary = Path.of(System.getProperty("java.io.tmpdir"));
    warmUp = WarmUp.start(engine.context, temporary, delayMillis, WarmUp.ROUNDS);
  }

  /** A failure to load does not matter when the server is shutting down. */
  private void requireStopRequest(UncheckedIOException failure) {
    if (!isStopRequested()) {
      throw failure;
    }
  }

  /** Whether the server has been told to stop, or is closed. */
  public boolean isStopRequested() {
    return stopRequested.getCount() == 0;
  }

  /** Whether the keys are being loaded. */
  public boolean isLoading() {
    return engine.persistence.loading().isRunning();
  }

  /** Logs once where clients can connect: when loading begins, or when there is nothing to load. */
  private static Runnable announcement(Settings settings, RespServer server) {
    AtomicBoolean told = new AtomicBoolean();
    return () -> {
      if (!told.getAndSet(true)) {
        announce(settings, server);
      }
    };
  }

  private static void announce(Settings settings, RespServer server) {
    String mode = settings.isSharded() ? "cluster" : "standalone";
    if (settings.get(ALWAYS_SHOW_LOGO)) {
      LOG.info(
          "Hydrion {}, running in {} mode, port: {}, PID: {}",
          Version.text(),
          mode,
          server.port(),
          ProcessHandle.current().pid());
    } else {
      LOG.info("Running mode={}, port={}.", mode, server.port());
    }
    if (settings.get(TLS_PORT) != 0) {
      LOG.info("TLS port: {}", settings.get(TLS_PORT));
    }
    String fallback = Transports.fallbackReason(settings.get(TRANSPORT));
    if (fallback != null) {
      LOG.warn("Using NIO, because {}", fallback);
    }
    LOG.info("Server initialized");
  }

  private static Map<String, String> renamed(Settings settings) {
    Map<String, String> renamed = new HashMap<>();
    for (RenameCommand rename : settings.renamedCommands()) {
      renamed.put(Bytes.lower(rename.from()), ConfigText.toByteString(rename.to()));
    }
    return renamed;
  }

  /**
   * All commands; rejects a configuration that renames an unknown command, or to an existing name.
   */
  private static List<CommandDefinition> commands(Settings settings, Engine engine) {
    List<CommandDefinition> rows = Commands.all(engine);
    Set<String> names = new HashSet<>();
    rows.forEach(row -> names.add(row.command().name()));
    for (RenameCommand rename : settings.renamedCommands()) {
      if (!names.contains(Bytes.lower(rename.from()))) {
        throw rename.origin().error("No such command in rename-command");
      }
      if (names.contains(Bytes.lower(rename.to()))) {
        throw rename.origin().error("Target command name already exists");
      }
    }
    return rows;
  }

  /**
   * Starts the HTTP port, unless it is running or disabled. An embedded server starts it only if
   * http-port is set. A standalone process continues without HTTP if http-port is not set and the
   * default port is taken.
   *
   * @throws IOException when the configured port cannot be opened
   */
  public void startGateway() throws IOException {
    boolean isConfigured = settings.isExplicit(HTTP_PORT);
    boolean isWanted = !settings.httpAddresses().isEmpty();
    if (isWanted && (isProcess || isConfigured)) {
      synchronized (gatewayLock) {
        if (!isGatewayDone) {
          try {
            gateway = HttpRoutes.listen(engine, settings.get(HTTP_PORT));
          } catch (IOException e) {
            if (isConfigured) {
              throw e;
            }
            LOG.warn("{}; continuing without HTTP", e.getMessage());
          } catch (NoClassDefFoundError e) {
            throw HTTP_PORT.error(OptionalDependency.HTTP.neededBy("http-port"));
          }
          isGatewayDone = true;
        }
      }
    }
  }

  /**
   * Starts the HTTP port while data is still loading. A failure is only logged, since the start is
   * retried after loading.
   */
  private void startGatewayEarly() {
    try {
      startGateway();
    } catch (IOException e) {
      LOG.warn(e.getMessage());
    }
  }

  /** The port for HTTP; 0 when there is none. */
  public int httpPort() {
    synchronized (gatewayLock) {
      return gateway == null ? 0 : gateway.port();
    }
  }

  /** The port for other nodes of the cluster; 0 when there is none. */
  public int clusterPort() {
    return member == null ? 0 : member.port();
  }

  /** The port for RESP clients; 0 when there is none. */
  public int port() {
    return server.port();
  }

  /** The settings, as CONFIG GET and CONFIG SET see them. */
  public Settings settings() {
    return engine.context.settings();
  }

  public Engine engine() {
    return engine;
  }

  /** Waits for SHUTDOWN or {@link #requestStop}. */
  public void awaitStopRequest() throws InterruptedException {
    stopRequested.await();
  }

  /**
   * Stops the server like SHUTDOWN with these options.
   *
   * @return false when the server keeps running because data could not be saved
   */
  public boolean requestStop(Set<ShutdownOption> options) {
    SlotMigrations moves = engine.migrations();
    if (moves != null && !isStopRequested()) {
      String error = moves.leaveBeforeStop();
      if (error != null) {
        LOG.warn("This node stops as a member of the cluster: {}", error);
      }
    }
    boolean can =
        isStopRequested()
            ? engine.shutdown.prepare(options)
            : engine.shutdown.handOverAndPrepare(options);
    if (can) {
      engine.shutdown.stop();
    }
    return can;
  }

  /** Closes the connections of all RESP clients. */
  public void cutConnections() {
    server.cutConnections();
  }

  /** Ends the process without waiting for anything. */
  public void halt() {
    engine.persistence.rdbSaver().deleteUnfinished();
    Runtime.getRuntime().halt(1);
  }

  /** Closes all connections and stops all threads. */
  @Override
  public synchronized void close() {
    if (closed) {
      return;
    }
    closed = true;
    Uninterruptibles.runOnNewThread("hydrion-close", this::closeParts);
  }

  private void closeParts() {
    stopRequested.countDown();
    Thread detector = pauseDetector;
    if (detector != null) {
      detector.interrupt();
      Uninterruptibles.run(detector::join);
    }
    WarmUp running = warmUp;
    if (running != null) {
      running.close();
    }
    engine.scripts.closeIfSlow(); // an event loop cannot end while a script occupies it
    synchronized (gatewayLock) {
      isGatewayDone = true;
      if (gateway != null) {
        gateway.close();
      }
    }
    if (member != null) {
      // Stop the cluster agent before closing the client ports, so that a replica can take over.
      member.close();
    }
    server.close();
    // Wait for the initial AOF rewrite, unless SHUTDOWN has already saved the data or accepted its
    // loss.
    if (!engine.shutdown.isPrepared()) {
      engine.persistence.durability().aofRewriter().awaitLog();
    }
    engine.close();
    Path directory = temporaryDirectory;
    if (directory != null) {
      FileDisk.deleteTemporary(directory);
    }
  }
}
