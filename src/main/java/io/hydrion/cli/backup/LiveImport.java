package io.hydrion.cli.backup;

import static io.hydrion.cli.backup.ShardImport.sum;

import com.google.errorprone.annotations.concurrent.GuardedBy;
import io.hydrion.tool.Tool;
import io.hydrion.util.io.OsErrors;
import io.hydrion.util.time.Clock;
import java.io.Closeable;
import java.io.IOException;
import java.nio.file.Path;
import java.util.BitSet;
import java.util.HashSet;
import java.util.List;
import java.util.Set;
import java.util.TreeSet;
import java.util.concurrent.CompletableFuture;
import java.util.concurrent.CopyOnWriteArrayList;
import java.util.concurrent.TimeUnit;
import org.jspecify.annotations.Nullable;

/**
 * Copies a running Redis, Valkey or Hydrion into an empty deployment, and replays and compares the
 * source's writes until the clients switch. One thread runs the import; any thread may close it.
 */
public final class LiveImport implements Closeable {
  private static final long TICK_MILLIS = 20;
  private static final long ACKNOWLEDGE_MILLIS = 250;

  /** How often Enter tries to end the import, and the time between two attempts. */
  private static final int ATTEMPTS_MAX = 5;

  private static final long RETRY_MILLIS = 1000;

  /** If the switch command ends within this time, the clients reconnect before anything else. */
  private static final long QUICK_MILLIS = 500;

  /** The first Redis major version that propagates absolute expiry times and has PEXPIRETIME. */
  private static final int VERSION_MIN = 7;

  /**
   * @param idleSeconds finish without Enter once the source has had no writes for this long; 0
   *     disables that
   * @param switches whether to pause the source's writes at the end, and leave them paused
   * @param command the program and arguments that point the clients at the target; may be empty
   * @param skipsGroups whether to leave the consumer groups of events behind
   */
  public record Options(
      UserRules.Mode users,
      int idleSeconds,
      boolean switches,
      List<String> command,
      boolean skipsGroups,
      Path spoolDirectory) {}

  /** Connections to both sides, from the check that has found the target complete. */
  private record Complete(CommandRouter from, CommandRouter to, long keys) implements Closeable {
    @Override
    public void close() {
      from.close();
      to.close();
    }
  }

  private final Deployment source;
  private final Deployment target;
  private final Options options;
  private final Progress progress;
  private final SourcePause pause;
  private final List<ShardImport> shards = new CopyOnWriteArrayList<>();

  /** Completes with the first failure of a thread of this import. */
  private final CompletableFuture<Throwable> failure = new CompletableFuture<>();

  private volatile boolean isEndWanted;
  private volatile boolean isStopped;
  private volatile @Nullable TargetStores stores;

  /** The process of {@link Options#command}, once it has been started. */
  private @Nullable Process command;

  /** The addresses of the target's nodes that are in import mode. */
  @GuardedBy("this")
  private final Set<String> importing = new TreeSet<>();

  public LiveImport(Deployment source, Deployment target, Options options, Progress progress) {
    this.source = source;
    this.target = target;
    this.options = options;
    this.progress = progress;
    pause = new SourcePause(source, progress);
  }

  /** Asks the import to finish, once all keys have been compared. Any thread may call it. */
  public void finish() {
    isEndWanted = true;
  }

  /** Runs the import, and returns when the target has everything on its disk. */
  public void run() throws IOException {
    ShardMap map = source.map().requireServed();
    checkSource(map);
    Destination destination = new Destination(target, progress);
    stores = destination.stores;
    FinalCheck check;
    ImportedUsers users;
    boolean copiesGroups;
    try (CommandRouter from = new CommandRouter(source, map);
        CommandRouter to = destination.newRouter(client -> {})) {
      SettingsReport.print(from, to, progress);
      check = new FinalCheck(from, to, destination);
      users = new ImportedUsers(target, to, options.users, progress);
      copiesGroups = copiesGroups(to);
      requireGroupsFit(Destination.groups(from.primaries().getFirst()) > 0, to);
      Set<Integer> databases = from.databases();
      destination.stores.check(to, TargetStores.numbers(from.primaries().getFirst()), databases);
      destination.stores.suspendOwn(to, databases);
    }
    boolean isComplete = false;
    try {
      map.slots().forEach(slots -> follow(slots, destination, copiesGroups));
      start(this::acknowledge);
      awaitCopy(destination);
      try (CommandRouter from = new CommandRouter(source, source.map())) {
        users.update(from, false);
      }
      try (Complete complete =
          watch(new ImportSwitch(source, shards, check, failure, progress), destination, users)) {
        stop();
        destination.stores.finish(complete.to);
        endImportMode(complete.to);
        users.update(complete.from, true);
        if (options.switches) {
          pause.keep(this::startCommand);
        }
        isComplete = true;
        conclude(complete, destination, check);
      }
    } catch (IOException e) {
      if (!isComplete) {
        progress.say("The target is not a complete copy. Empty it before the next attempt.");
      }
      throw e;
    } finally {
      close();
    }
  }

  private void checkSource(ShardMap map) throws IOException {
    try (CommandRouter from = new CommandRouter(source, map);
        CommandRouter to = new CommandRouter(target, target.map().requireServed())) {
      Set<String> targetIds = new HashSet<>();
      for (NodeClient node : to.primaries()) {
        targetIds.add(FinalCheck.runId(node));
      }
      for (NodeClient node : from.primaries()) {
        String version = node.fields("INFO", "server").getOrDefault("redis_version", "0");
        if (Integer.parseInt(version.split("\\.", -1)[0]) < VERSION_MIN) {
          throw new TransferException("the source has version " + version + ", but 7.0 is needed");
        } else if (targetIds.contains(FinalCheck.runId(node))) {
          throw new TransferException("the source is the target");
        } else if (options.users != UserRules.Mode.SKIP) {
          node.call("ACL", "LIST"); // fail early if the permission to list users is missing
        }
      }
      if (options.switches) {
        SourcePause.check(from);
      }
    }
  }

  private boolean copiesGroups(CommandRouter to) {
    return !options.skipsGroups && !to.map().isCluster();
  }

  private void requireGroupsFit(boolean hasGroups, CommandRouter to) throws TransferException {
    if (hasGroups && !options.skipsGroups && to.map().isCluster()) {
      throw new TransferException(
          "the source has consumer groups of events, which a sharded cluster cannot have. To move"
              + " everything else, add --skip-consumer-groups");
    }
  }

  // ---- following

  private void follow(BitSet slots, Destination destination, boolean copiesGroups) {
    ReplicationLink link = new ReplicationLink(source, slots, options.spoolDirectory, progress);
    CommandRouter router = destination.newRouter(this::beginImport);
    EventFollower events = new EventFollower(slots, router, copiesGroups, options.spoolDirectory);
    ShardImport shard =
        new ShardImport(
            source,
            new ShardFollower(link, destination, router, events, progress.clock()),
            progress);
    shards.add(shard);
    start(link::run);
    start(shard::run);
  }

  private void start(ShardFollower.Step task) {
    Thread.ofPlatform()
        .name("hydrion-import")
        .daemon()
        .start(
            () -> {
              try {
                task.run();
              } catch (IOException | RuntimeException | Error e) {
                failure.complete(e);
              }
            });
  }

  private void acknowledge() throws IOException {
    while (!isStopped) {
      shards.forEach(shard -> shard.follower.link.acknowledge());
      Tool.sleep(ACKNOWLEDGE_MILLIS);
    }
  }

  /**
   * Puts a target node into import mode, in which it does not expire keys itself. The source must
   * decide on expiry, because a write that extends a TTL may still be in flight.
   */
  private synchronized void beginImport(NodeClient node) throws IOException {
    if (isStopped) {
      throw new TransferException("the import has been stopped");
    }
    importing.add(node.address);
    node.call("CONFIG", "SET", "import-mode", "yes");
    node.call("CLIENT", "IMPORT-SOURCE", "ON");
    node.attempt("CLIENT", "NO-TOUCH", "ON"); // the comparison must not make all keys look recent
  }

  /** Sleeps briefly, then throws if a thread of the import has failed. */
  private void tick() throws IOException {
    Tool.sleep(TICK_MILLIS);
    if (isStopped) {
      throw new TransferException("the import has been stopped");
    } else if (failure.isDone()) {
      Throwable e = failure.join();
      throw new TransferException(
          e instanceof IOException io ? OsErrors.text(io) : e.toString(), e);
    }
  }

  private String content(long keys) {
    long events = sum(shards, shard -> shard.follower.events.events());
    return keys + " keys" + (events == 0 ? "" : " and " + events + " events");
  }

  private void awaitCopy(Destination destination) throws IOException {
    while (!shards.stream().allMatch(ShardImport::hasCopied)) {
      tick();
      progress.update(() -> "Copying: " + content(destination.keys()) + " so far");
    }
    progress.say("Copied " + content(destination.keys()) + ".");
  }

  /** Reports the progress until the import is due to finish and the target is complete. */
  private Complete watch(ImportSwitch switchover, Destination destination, ImportedUsers users)
      throws IOException {
    Clock clock = progress.clock();
    boolean hasPrompted = false;
    for (int attempts = 0; ; ) {
      tick();
      long lag = sum(shards, shard -> shard.follower.link.lag());
      if (!shards.stream().allMatch(ShardImport::isReady)) {
        progress.update(
            () ->
                "Comparing: %s keys so far, lag %s bytes"
                    .formatted(sum(shards, ShardImport::scanned), lag));
        continue;
      } else if (!hasPrompted) {
        hasPrompted = true;
        progress.say(
            options.switches
                ? "All keys have been compared. To pause the source and switch, press Enter."
                : "All keys have been compared. Stop the clients' writes, and press Enter.");
      }
      progress.update(
          () ->
              "Following: %s writes, lag %s bytes"
                  .formatted(sum(shards, ShardImport::writes), lag));
      long idleMillis = clock.monotonicMillis() - ImportSwitch.lastWriteMillis(shards);
      if (!isEndWanted && (options.idleSeconds <= 0 || idleMillis < options.idleSeconds * 1000L)) {
        continue;
      }
      try {
        return attempt(switchover, destination, users);
      } catch (ImportSwitch.StillWrittenException e) {
        isEndWanted = false;
        progress.say("Clients still write to the source. Stop them, and press Enter again.");
      } catch (TransferException e) {
        throw e;
      } catch (IOException e) {
        pause.end();
        tick();
        boolean givesUp = ++attempts % ATTEMPTS_MAX == 0;
        isEndWanted &= !givesUp;
        progress.say(
            "The clients must stay with the source for now: %s. %s"
                .formatted(
                    e.getMessage(), givesUp ? "Press Enter to try again." : "Trying again."));
        Tool.sleep(RETRY_MILLIS);
      }
    }
  }

  // ---- finishing

  private Complete attempt(ImportSwitch switchover, Destination destination, ImportedUsers users)
      throws IOException {
    CommandRouter from = new CommandRouter(source, source.map().requireServed());
    CommandRouter to = destination.newRouter(target.map().requireServed(), client -> {});
    try {
      users.update(from, false);
      long keys =
          switchover.attempt(
              from, to, options.switches ? pause : null, () -> hasGroups() && copiesGroups(to));
      requireGroupsFit(hasGroups(), to);
      return new Complete(from, to, keys);
    } catch (IOException e) {
      from.close();
      to.close();
      throw e;
    }
  }

  private boolean hasGroups() {
    return shards.stream().anyMatch(shard -> shard.follower.events.hasGroups());
  }

  /** Tells the operator to switch, or starts the command that does it. */
  private void startCommand() throws IOException {
    command =
        options.command.isEmpty()
            ? null
            : new ProcessBuilder(options.command)
                .redirectOutput(ProcessBuilder.Redirect.INHERIT)
                .redirectError(ProcessBuilder.Redirect.INHERIT)
                .start();
    progress.say(
        "The target is ready, %s ms after the source's writes were paused. %s"
            .formatted(
                pause.millis(),
                command == null ? "Point the clients at the target now." : "Running the command."));
  }

  /** Does what is left once the clients may write to the target. */
  private void conclude(Complete complete, Destination destination, FinalCheck check)
      throws IOException {
    int status = 0;
    if (command != null) {
      command.getOutputStream().close();
      CompletableFuture<Process> ended = command.onExit();
      if (ended.completeOnTimeout(command, QUICK_MILLIS, TimeUnit.MILLISECONDS).join().isAlive()) {
        // Sentinels take a paused primary for a failed one, and would promote a replica.
        pause.retire(complete.from, false);
      }
      status = command.onExit().join().exitValue();
      complete.from.ping(); // a server may have closed an idle connection meanwhile
    }
    if (options.switches) {
      pause.retire(complete.from, command != null && status == 0);
      progress.say("The source stays paused until it restarts. Shut it down.");
    }
    complete.to.ping();
    check.requireSameTarget(complete.to);
    destination.persist(complete.to);
    long uncompared = sum(shards, ShardImport::uncompared);
    if (uncompared > 0) {
      progress.say(uncompared + " writes were replayed, but came too fast to be compared again.");
    }
    if (options.skipsGroups && hasGroups()) {
      progress.say(
          "The consumer groups were left behind. EVENT.GROUP LIST on the source shows where they"
              + " stand.");
    }
    if (status != 0) {
      throw new TransferException(
          "the command has exited with %s. The target is complete, so point the clients at it. Or, if none has written there, run CLIENT UNPAUSE on the source's nodes"
              .formatted(status));
    }
    progress.say(
        "The import is complete: all %s %s."
            .formatted(
                content(complete.keys),
                uncompared == 0
                    ? "are the same"
                    : "were copied, but some writes were not compared"));
  }

  /** Stops replicating from the source. */
  private synchronized void stop() {
    isStopped = true;
    shards.forEach(ShardImport::close);
  }

  /** Lets the target expire keys again. */
  private synchronized void endImportMode(CommandRouter to) throws IOException {
    IOException failed = null;
    for (Member node : to.map().nodes()) {
      try {
        if (importing.contains(node.address())) {
          to.client(node).call("CONFIG", "SET", "import-mode", "no");
          importing.remove(node.address());
        }
      } catch (IOException e) {
        failed = e;
      }
    }
    if (failed != null) {
      throw failed;
    }
  }

  /**
   * Stops the import, and gives the target its settings back. It resumes the source's writes,
   * unless the clients may have switched.
   */
  @Override
  public void close() {
    pause.close();
    synchronized (this) {
      stop();
      TargetStores suspended = stores;
      if (suspended != null) {
        suspended.abandon(target);
      }
      if (importing.isEmpty()) {
        return;
      }
      try (CommandRouter to = new CommandRouter(target, target.map())) {
        endImportMode(to);
      } catch (IOException e) {
        progress.say(
            "Run CONFIG SET import-mode no on %s, since %s".formatted(importing, e.getMessage()));
      }
      importing.clear();
    }
  }
}
