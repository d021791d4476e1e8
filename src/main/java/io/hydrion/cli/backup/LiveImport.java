package io.hydrion.cli.backup;

import com.google.errorprone.annotations.concurrent.GuardedBy;
import io.hydrion.util.Bytes;
import io.hydrion.util.io.OsErrors;
import io.hydrion.util.time.Clock;
import java.io.Closeable;
import java.io.IOException;
import java.util.BitSet;
import java.util.HashSet;
import java.util.List;
import java.util.Map;
import java.util.Set;
import java.util.TreeSet;
import java.util.concurrent.CopyOnWriteArrayList;
import java.util.concurrent.Executors;
import java.util.concurrent.ScheduledExecutorService;
import java.util.concurrent.TimeUnit;
import java.util.concurrent.atomic.AtomicReference;
import java.util.stream.IntStream;
import org.jspecify.annotations.Nullable;

/**
 * Copies a running Redis or Valkey server or cluster into an empty deployment, then replays the
 * source's writes until they stop and all keys match. One thread runs the import; any thread may
 * close it.
 */
public final class LiveImport implements Closeable {
  private static final long TICK_MILLIS = 250;
  private static final long POLL_MILLIS = 5;

  /**
   * How long status queries to the source or target may keep failing before the import gives up.
   */
  private static final long SILENCE_MILLIS = 180_000;

  /** The first Redis major version that propagates absolute expiry times and has PEXPIRETIME. */
  private static final int VERSION_MIN = 7;

  private final Deployment source;
  private final Deployment target;
  private final Progress progress;
  private final List<ShardFollower> followers = new CopyOnWriteArrayList<>();
  private final AtomicReference<@Nullable Throwable> failure = new AtomicReference<>();
  private volatile boolean isEndWanted;

  @GuardedBy("this")
  private boolean hasSetImportMode;

  @GuardedBy("this")
  private boolean isClosed;

  /**
   * The connections for querying the replication offsets of the source's primaries. Null before the
   * first query and after a failure.
   */
  private @Nullable CommandRouter control;

  /** The {@link #revisions} of the source before its snapshots. */
  private List<String> firstRevisions = List.of();

  public LiveImport(Deployment source, Deployment target, Progress progress) {
    this.source = source;
    this.target = target;
    this.progress = progress;
  }

  /**
   * Asks the import to verify the target and finish, once the snapshots have been copied. May be
   * called from any thread.
   */
  public void finish() {
    isEndWanted = true;
  }

  /**
   * Runs the import and returns when the target has been verified.
   *
   * @param idleSeconds finish automatically after the source has had no writes for this many
   *     seconds; 0 disables that
   */
  public void run(UserRules.Mode userMode, int idleSeconds) throws IOException {
    ShardMap map = source.map().requireServed();
    checkSource(map, userMode);
    Destination destination = new Destination(target, progress);
    try (CommandRouter from = new CommandRouter(source, map);
        CommandRouter to = destination.newRouter(client -> {})) {
      firstRevisions = revisions(from);
      Set<Integer> databases = from.databases();
      destination.stores.check(to, TargetStores.numbers(from.primaries().getFirst()), databases);
      destination.stores.suspendOwn(to, databases);
    }
    long compared;
    ScheduledExecutorService timer =
        Executors.newSingleThreadScheduledExecutor(Thread.ofVirtual().factory());
    try {
      map.slots().forEach(slots -> follow(slots, destination));
      timer.scheduleWithFixedDelay(
          () -> followers.forEach(ShardFollower::acknowledge),
          0,
          TICK_MILLIS,
          TimeUnit.MILLISECONDS);
      compared = watch(destination, idleSeconds * 1000L);
      try (CommandRouter to = destination.newRouter(client -> {})) {
        destination.stores.finish(to);
        destination.persist(to);
      }
    } catch (IOException e) {
      followers.forEach(ShardFollower::close);
      destination.stores.abandon(target);
      progress.say("The target is not a complete copy. Empty it before the next attempt.");
      throw e;
    } finally {
      timer.shutdown();
      dropControl();
      close();
    }
    if (userMode != UserRules.Mode.SKIP) {
      try (CommandRouter from = new CommandRouter(source, source.map())) {
        UserRules.of(from.primaries(), progress).create(target, userMode, progress);
      }
    }
    progress.say("The import is complete: all " + compared + " keys are the same.");
  }

  private void checkSource(ShardMap map, UserRules.Mode userMode) throws IOException {
    try (CommandRouter from = new CommandRouter(source, map);
        CommandRouter to = new CommandRouter(target, target.map().requireServed())) {
      Set<String> targetIds = new HashSet<>();
      for (NodeClient node : to.primaries()) {
        targetIds.add(node.fields("INFO", "server").getOrDefault("run_id", ""));
      }
      for (NodeClient node : from.primaries()) {
        Map<String, String> info = node.fields("INFO", "server");
        String version = info.getOrDefault("redis_version", "0");
        if (Integer.parseInt(version.split("\\.", -1)[0]) < VERSION_MIN) {
          throw new TransferException("the source has version " + version + ", but 7.0 is needed");
        } else if (targetIds.contains(info.get("run_id"))) {
          throw new TransferException("the source is the target");
        } else if (userMode != UserRules.Mode.SKIP) {
          node.call("ACL", "LIST"); // fail early if the permission to list users is missing
        }
        if (!NodeClient.list(node.attempt("EVENT.READALL", "COUNT", "1")).isEmpty()) {
          progress.say(
              node.address + " has events, which an import does not copy. A backup contains them.");
        }
      }
    }
  }

  private void follow(BitSet slots, Destination destination) {
    ShardFollower follower =
        new ShardFollower(
            source, slots, destination, destination.newRouter(this::beginImport), progress);
    followers.add(follower);
    Thread.ofVirtual()
        .name("hydrion-import")
        .start(
            () -> {
              try {
                follower.run();
              } catch (IOException | RuntimeException | Error e) {
                failure.compareAndSet(null, e);
              }
            });
  }

  /**
   * Puts a target node into import mode, in which it does not expire keys itself. The source must
   * decide on expiry, because a write that extends a TTL may still be in flight.
   */
  private synchronized void beginImport(NodeClient node) throws IOException {
    if (isClosed) {
      throw new TransferException("the import has been stopped");
    }
    hasSetImportMode = true;
    node.call("CONFIG", "SET", "import-mode", "yes");
    node.call("CLIENT", "IMPORT-SOURCE", "ON");
  }

  /**
   * Reports the replication lag until the import is due to finish, then verifies the target.
   * Returns the number of keys compared.
   */
  private long watch(Destination destination, long idleMillis) throws IOException {
    Clock clock = progress.clock();
    long writes = -1;
    long writtenMillis = 0;
    long answeredMillis = clock.monotonicMillis();
    while (true) {
      tick(TICK_MILLIS);
      long now = clock.monotonicMillis();
      if (followers.stream().anyMatch(follower -> follower.offset() < 0)) {
        progress.update(() -> "Copying: " + destination.keys() + " keys so far");
        answeredMillis = now;
        continue;
      }
      if (writes < 0) {
        progress.say(
            "Copied %s keys. When clients have stopped writing to the source, press Enter."
                .formatted(destination.keys()));
      }
      if (writes != writes()) {
        writes = writes();
        writtenMillis = now;
      }
      try {
        long lag = lag(sourceOffsets());
        progress.update(() -> "Following: " + writes() + " writes, lag " + lag + " bytes");
        if (isEndWanted || (idleMillis > 0 && now - writtenMillis >= idleMillis)) {
          return verify(destination);
        }
        answeredMillis = now;
      } catch (StillWrittenException e) {
        isEndWanted = false;
        answeredMillis = clock.monotonicMillis();
        progress.say("Clients still write to the source. Stop them, and press Enter again.");
      } catch (IOException e) {
        if (e instanceof TransferException || now - answeredMillis > SILENCE_MILLIS) {
          throw e;
        }
        dropControl();
        progress.update(() -> "Following, but the lag is unknown: " + e.getMessage());
      }
    }
  }

  /** Sleeps briefly, then throws if a {@link ShardFollower} has failed. */
  private void tick(long millis) throws TransferException {
    Progress.pause(millis);
    Throwable e = failure.get();
    if (e != null) {
      throw new TransferException(
          e instanceof IOException io ? OsErrors.text(io) : e.toString(), e);
    }
  }

  private long writes() {
    return followers.stream().mapToLong(ShardFollower::writes).sum();
  }

  /** Returns the current replication offset of each source primary. */
  private long[] sourceOffsets() throws IOException {
    CommandRouter router = control;
    if (router == null) {
      router = new CommandRouter(source, source.map().requireServed());
      control = router;
    }
    if (!router.map().slots().equals(followers.stream().map(each -> each.slots).toList())) {
      throw ShardFollower.resharded();
    }
    long[] offsets = new long[followers.size()];
    for (int i = 0; i < offsets.length; i++) {
      Member node = router.map().primaries().get(i);
      NodeClient client = router.client(node);
      ShardMap.of(client, node.host(), node.port()).requireOwn(node);
      offsets[i] = client.infoNumber("replication", "master_repl_offset");
    }
    return offsets;
  }

  /**
   * Returns what the primaries of a Hydrion cluster or group say of its indexes, dictionaries and
   * views. Their changes are not in the replication stream.
   */
  private static List<String> revisions(CommandRouter from) throws IOException {
    Set<String> revisions = new TreeSet<>();
    for (NodeClient node : from.primaries()) {
      if (node.attempt("CLUSTER", "INFO") instanceof byte[] info) {
        Bytes.string(info)
            .lines()
            .filter(line -> line.startsWith("cluster_definitions_revision:"))
            .forEach(revisions::add);
      }
    }
    return List.copyOf(revisions);
  }

  private void dropControl() {
    if (control != null) {
      control.close();
      control = null;
    }
  }

  private long lag(long[] offsets) {
    return IntStream.range(0, offsets.length)
        .mapToLong(i -> Math.max(0, offsets[i] - followers.get(i).offset()))
        .sum();
  }

  /**
   * Waits until the target has caught up with the source's current replication offsets. Throws if a
   * {@link ShardFollower} fails.
   */
  private void catchUp() throws IOException {
    long[] offsets = sourceOffsets();
    while (lag(offsets) > 0) {
      tick(POLL_MILLIS);
      progress.update(() -> "Catching up: lag " + lag(offsets) + " bytes");
    }
  }

  /**
   * Checks that the import still replicates from the current primaries. A primary that Sentinel has
   * replaced may not know it yet, and would merely look idle.
   */
  private void requireCurrentPrimaries() throws IOException {
    ShardMap map = source.map();
    for (ShardFollower follower : followers) {
      follower.requirePrimary(map);
    }
  }

  private long verify(Destination destination) throws IOException {
    requireCurrentPrimaries();
    catchUp();
    progress.say("Verifying.");
    long writes = writes();
    Verification.CatchUp unchanged =
        () -> {
          catchUp();
          if (writes() != writes) {
            throw new StillWrittenException();
          }
        };
    try (CommandRouter from = new CommandRouter(source, source.map().requireServed());
        CommandRouter to = destination.newRouter(target.map().requireServed(), client -> {})) {
      Verification verification = new Verification(from, to, unchanged, progress);
      long differences = verification.run();
      unchanged.run();
      requireCurrentPrimaries();
      if (!revisions(from).equals(firstRevisions)) {
        throw new TransferException(
            "the indexes, dictionaries or views of the source have changed, which an import from a"
                + " cluster cannot follow");
      }
      if (differences > 0) {
        throw new TransferException(
            "the verification has found %s differences; the target has evicted %s keys"
                .formatted(differences, destination.evicted(to)));
      }
      return verification.compared();
    }
  }

  private static final class StillWrittenException extends IOException {
    private static final long serialVersionUID = 1;
  }

  /**
   * Stops replicating from the source, and turns import mode off so that the target expires keys
   * again.
   */
  @Override
  public synchronized void close() {
    isClosed = true;
    followers.forEach(ShardFollower::close);
    if (!hasSetImportMode) {
      return;
    }
    hasSetImportMode = false;
    try {
      for (Member node : target.map().nodes()) {
        try (NodeClient client = target.connect(node)) {
          client.call("CONFIG", "SET", "import-mode", "no");
        } catch (IOException e) {
          warnOfImportMode(e);
        }
      }
    } catch (IOException e) {
      warnOfImportMode(e);
    }
  }

  private void warnOfImportMode(IOException e) {
    progress.say("Run CONFIG SET import-mode no on the target, since " + e.getMessage());
  }
}
