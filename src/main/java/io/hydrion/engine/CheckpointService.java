package io.hydrion.engine;

import static io.hydrion.config.Directives.BIND;
import static io.hydrion.config.Directives.DIR;
import static io.hydrion.config.Directives.PORT;
import static io.hydrion.config.Directives.REPLICAOF;
import static io.hydrion.config.Directives.SHARDS;
import static io.hydrion.config.Directives.TLS_PORT;

import io.hydrion.config.Directive;
import io.hydrion.config.Settings;
import io.hydrion.durability.AppendLogService;
import io.hydrion.durability.DatasetLoader;
import io.hydrion.execution.ServerContext;
import io.hydrion.execution.replay.ReplicationApplier;
import io.hydrion.execution.session.BlockedClient;
import io.hydrion.execution.session.NoOutput;
import io.hydrion.execution.session.Session;
import io.hydrion.execution.session.SessionAddresses;
import io.hydrion.replication.PrimaryLink;
import io.hydrion.replication.ReplicatedState;
import io.hydrion.replication.Replication;
import io.hydrion.replication.ReplicationHistory;
import io.hydrion.script.InvalidScriptException;
import io.hydrion.security.acl.User;
import io.hydrion.util.io.HeapFile;
import io.hydrion.util.time.Polling;
import java.io.IOException;
import java.io.UncheckedIOException;
import java.lang.ref.WeakReference;
import java.util.List;
import java.util.Map;
import java.util.Set;
import java.util.stream.Collectors;
import java.util.stream.Stream;
import org.jspecify.annotations.Nullable;

/**
 * Saves a server's state on the heap, and restores it while clients stay connected. It runs no
 * command, so renamed commands, ACLs and CLIENT PAUSE do not affect it. Used by one thread at a
 * time.
 */
public final class CheckpointService {
  /*
   * A restore works like a full sync: it loads the snapshot beside the current keys, and swaps the
   * two under all locks. No client sees an empty server in between, so a blocked XREADGROUP keeps
   * its group. Replicas in this process load the same snapshot while their primary is locked and
   * they have applied its whole stream. Replication then continues at the same offset.
   */

  /**
   * The settings that a checkpoint leaves out. Addresses and the directory identify one server, and
   * a checkpoint may be restored on another. The number of shards is invisible to clients.
   */
  private static final Set<Directive<?>> UNSAVED =
      Set.of(BIND, DIR, PORT, REPLICAOF, SHARDS, TLS_PORT);

  private static final long SCRIPT_WAIT_MILLIS = 60_000;

  private final Engine engine;
  private final ServerContext context;
  private final Replication replication;

  /** The ports on which this server has started, and to which each restore returns it. */
  private final Map<Directive<?>, String> ports;

  /** The snapshot that was last saved or restored here, and the end of the events at that time. */
  private WeakReference<@Nullable HeapFile> latest = new WeakReference<>(null);

  private long latestEventsEnd;

  public CheckpointService(Engine engine) {
    this.engine = engine;
    context = engine.context;
    replication = engine.replication;
    Settings settings = context.settings();
    ports = Map.of(PORT, settings.text(PORT), TLS_PORT, settings.text(TLS_PORT));
  }

  /** Saves the server's state. Clients are served meanwhile. */
  public ServerCheckpoint save() throws IOException {
    HeapFile data = new HeapFile();
    remember(data);
    try (ReplicatedState.Copy events = replication.replicatedState().newCopy()) {
      engine
          .persistence
          .snapshots()
          .writeCheckpoint(data, events::atMoment, to -> events.write(to::writeAuxField));
    }
    return new ServerCheckpoint(data, changedSettings(), users(), engine.scripts.loadedSources());
  }

  private void remember(HeapFile data) throws IOException {
    latestEventsEnd = replication.replicatedState().end();
    latest = new WeakReference<>(data);
  }

  private Map<Directive<?>, String> changedSettings() {
    Map<Directive<?>, String> changed = context.settings().changedAtRuntime();
    changed.keySet().removeIf(each -> UNSAVED.contains(each) || each.name().contains("-announce-"));
    return changed;
  }

  private Map<String, String> users() {
    return context.users().all().stream()
        .collect(Collectors.toMap(User::name, user -> user.rules().definition()));
  }

  /** Ends CLIENT PAUSE, and kills scripts that make the server BUSY and have not written. */
  public void unblock() throws IOException {
    // The postponed commands belong to the time before a restore, so they must run first.
    Polling.await("the paused clients", context.pause().unpause()::isDone);
    engine.scripts.awaitOrKill(SCRIPT_WAIT_MILLIS);
    requireOk(engine.scripts.busyError());
  }

  /** Times out the blocked commands that have a deadline, after the clock has been set back. */
  public void endTimedWaits() {
    for (BlockedClient waiter : List.copyOf(context.waiters().timed())) {
      engine.executor.blocking().timeOut(waiter);
    }
  }

  /**
   * Restores settings, users and scripts. Scripts that have been added since stay, because clients
   * remember which ones they have loaded.
   */
  public void restoreConfiguration(ServerCheckpoint saved) throws IOException {
    restoreSettings(saved.settings());
    Map<String, String> current = users();
    current.keySet().stream()
        .filter(name -> !saved.users().containsKey(name))
        .forEach(context.users()::remove);
    for (Map.Entry<String, String> user : saved.users().entrySet()) {
      if (!user.getValue().equals(current.get(user.getKey()))) {
        requireOk(context.users().define(user.getKey(), user.getValue()));
      }
    }
    try {
      for (byte[] source : saved.scripts()) {
        engine.scripts.load(source);
      }
    } catch (InvalidScriptException e) {
      throw new IOException(e.getMessage(), e);
    }
  }

  private void restoreSettings(Map<Directive<?>, String> saved) throws IOException {
    Settings settings = context.settings();
    Map<Directive<?>, String> wanted = changedSettings();
    wanted.replaceAll((directive, value) -> settings.initialText(directive));
    wanted.putAll(saved);
    wanted.putAll(ports);
    String[] pairs =
        wanted.entrySet().stream()
            .filter(each -> !each.getValue().equals(settings.text(each.getKey())))
            .flatMap(each -> Stream.of(each.getKey().name(), each.getValue()))
            .toArray(String[]::new);
    if (pairs.length > 0) {
      requireOk(settings.set(pairs));
    }
  }

  private static void requireOk(@Nullable String error) throws IOException {
    if (error != null) {
      throw new IOException(error);
    }
  }

  /** Whether the server is known to have exactly the events of a checkpoint. */
  public boolean hasEventsOf(ServerCheckpoint saved) throws IOException {
    return saved.data().equals(latest.get())
        && replication.replicatedState().end() == latestEventsEnd;
  }

  /**
   * Restores the data of this primary and of its replicas. The caller must hold back its writes.
   *
   * @param replicas those in this process; any other replica gets a full sync
   */
  public void restoreData(ServerCheckpoint saved, List<CheckpointService> replicas)
      throws IOException {
    boolean withEvents = !hasEventsOf(saved);
    // A replica may still need a full sync, which cannot begin while the shards are locked.
    replicas.forEach(this::awaitReplica);
    replace(
        saved.data(),
        withEvents,
        () -> {
          for (CheckpointService replica : replicas) {
            awaitReplica(replica);
            replica.replace(saved.data(), withEvents, () -> {});
          }
          if (replicas.isEmpty() || replication.replicas().connected().size() > replicas.size()) {
            replication.resyncReplicas();
          }
        });
  }

  /** Waits until a replica has applied all that this server has written so far. */
  public void awaitReplica(CheckpointService replica) {
    long offset = replication.history().offset();
    Polling.await(
        "the replica on port " + replica.context.settings().get(PORT),
        () -> {
          PrimaryLink link = replica.replication.link();
          ReplicationHistory history = replica.replication.history();
          return link != null
              && link.isUp()
              && history.ids().id().equals(replication.history().ids().id())
              && history.offset() >= offset;
        });
  }

  private void replace(HeapFile data, boolean withEvents, AppendLogService.Replacement whileLocked)
      throws IOException {
    ReplicatedState events = withEvents ? replication.replicatedState() : ReplicatedState.NONE;
    try {
      DatasetLoader.Copy copy =
          engine
              .persistence
              .loading()
              .loadInBackground(
                  data.open(),
                  data.size(),
                  (name, value) ->
                      events.receive(name.text(), value.bytes(), value.offset(), value.length()));
      engine.persistence.durability().replaceKeys(() -> swap(copy, whileLocked));
      events.replace();
    } finally {
      context.keyspace().dropLoaded();
      events.drop();
    }
    remember(data);
    AppendLogService log = engine.persistence.durability();
    Polling.await(
        "the rewrite of the append log",
        () -> !log.isIncomplete() && !log.aofRewriter().isRunning());
  }

  private void swap(DatasetLoader.Copy copy, AppendLogService.Replacement whileLocked)
      throws IOException {
    Session session = new Session(0, new NoOutput(), SessionAddresses.NONE, 0);
    ReplicationApplier applier =
        new ReplicationApplier(context, engine.executor, engine.transactions, session, false);
    try {
      applier.replaceKeys(
          () -> {
            try {
              whileLocked.run();
            } catch (IOException e) {
              throw new UncheckedIOException(e);
            }
            copy.replaceDefinitions();
          });
    } finally {
      applier.close();
    }
  }
}
