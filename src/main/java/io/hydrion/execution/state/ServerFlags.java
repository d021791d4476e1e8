package io.hydrion.execution.state;

import static io.hydrion.config.Directives.APPENDFSYNC;
import static io.hydrion.config.Directives.APPENDONLY;
import static io.hydrion.config.Directives.CLUSTER_ACKS;
import static io.hydrion.config.Directives.CLUSTER_ENABLED;
import static io.hydrion.config.Directives.COMMANDLOG_REPLY_LARGER_THAN;
import static io.hydrion.config.Directives.COMMANDLOG_REQUEST_LARGER_THAN;
import static io.hydrion.config.Directives.IMPORT_MODE;
import static io.hydrion.config.Directives.LATENCY_MONITOR_THRESHOLD;
import static io.hydrion.config.Directives.LATENCY_TRACKING;
import static io.hydrion.config.Directives.MIN_REPLICAS_SYNC;
import static io.hydrion.config.Directives.NOTIFY_KEYSPACE_EVENTS;
import static io.hydrion.config.Directives.SLOWLOG_LOG_SLOWER_THAN;

import io.hydrion.config.Directive;
import io.hydrion.config.Settings;
import io.hydrion.config.value.KeyspaceEvents;
import io.hydrion.execution.session.Session;
import io.hydrion.protocol.Errors;
import io.hydrion.protocol.spec.CommandFlags;
import io.hydrion.protocol.spec.CommandSpec;
import io.hydrion.protocol.spec.CommandTrait;
import io.hydrion.util.time.Clock;
import java.util.Map;
import java.util.concurrent.ConcurrentSkipListMap;
import java.util.function.BooleanSupplier;
import java.util.function.Supplier;
import org.jspecify.annotations.Nullable;

/**
 * The settings and server state that every command checks, cached in fields that are quick to read.
 * They are recomputed when a setting or the state changes. Thread-safe.
 */
public final class ServerFlags {
  /**
   * The bit of {@link #restrictions} that is set while clients are paused. Any set bit makes
   * commands go through all checks before they run.
   */
  public static final int PAUSED = 1 << 16;

  public static final int MONITORED = 1 << 17;

  /** Fewer replicas are connected than min-replicas-to-write demands. */
  public static final int LACKS_REPLICAS = 1 << 29;

  /** The dataset is being loaded. */
  public static final int LOADING = 1 << 19;

  /** The last background save failed. */
  public static final int CANNOT_SAVE = 1 << 20;

  /** The append log cannot be written. */
  public static final int CANNOT_LOG = 1 << 21;

  /** Expired keys are kept: commands yet to be loaded may have run when these still existed. */
  public static final int KEEPS_EXPIRED = 1 << 22;

  /** A script has been running for too long: other commands are refused until it ends. */
  public static final int BUSY = 1 << 23;

  /** The server is a replica: its keys expire when its primary says so. */
  public static final int REPLICA = 1 << 24;

  /** The server is a replica that takes no writes from clients. */
  public static final int READ_ONLY = 1 << 25;

  /** The server is a replica that must not serve its data without its primary. */
  public static final int STALE = 1 << 26;

  /** Keys come from another server (import-mode), which decides when they expire. */
  public static final int IMPORTING = 1 << 27;

  /** Commands are charged to rate limits. */
  public static final int RATE_LIMITED = 1 << 28;

  /** The restrictions that a failing disk causes. */
  public static final int DISK_FAILS = CANNOT_LOG | CANNOT_SAVE;

  /** The restrictions that refuse reads as well as writes. */
  public static final int UNAVAILABLE = STALE | LOADING | BUSY;

  /**
   * If a command log threshold (such as the slow log's) is below this duration or size, each
   * command is timed individually rather than in groups.
   */
  private static final long TIMED_IN_RUNS_MICROS = 1000;

  private static final long TIMED_IN_RUNS_BYTES = 8192;

  /** The value for {@link #setLagDeadline} when no replica is eligible for failover. */
  public static final long NO_DEADLINE = Long.MIN_VALUE;

  private final Settings settings;
  private final Clock clock;
  private final Map<Integer, Supplier<@Nullable String>> writeErrors =
      new ConcurrentSkipListMap<>();
  private volatile BooleanSupplier awaitsRole = () -> false;
  private volatile int restrictions;
  private volatile boolean hasCommandHooks;
  private volatile int notifiedClasses;
  private volatile String busyError = "";
  private volatile long busyPeriods;
  private volatile boolean holdsReplies;
  private volatile boolean syncsEachWrite;
  private volatile long lagDeadlineNanos = NO_DEADLINE;
  private volatile boolean holdsChanges;
  private volatile boolean holdsAll;
  private volatile boolean isHoldingForClients;
  private volatile boolean tracksLatency;
  private volatile boolean timesEachCommand;
  private volatile boolean tracksKeys;
  private volatile boolean skipsChecksums;
  private volatile boolean areScriptChecksDisabled;

  public ServerFlags(Settings settings, Clock clock) {
    this.clock = clock;
    this.settings = settings;
    refuseWrites(READ_ONLY, () -> Errors.READ_ONLY);
    refuseWrites(LACKS_REPLICAS, () -> Errors.NO_REPLICAS);
  }

  /**
   * Computes the flags that depend on settings, and registers listeners that recompute them when
   * those settings change.
   */
  public void listenToSettings() {
    settings.addListener(this::updateNotifiedClasses, NOTIFY_KEYSPACE_EVENTS);
    settings.addListener(() -> tracksLatency = settings.get(LATENCY_TRACKING), LATENCY_TRACKING);
    settings.addListener(
        this::updateHolding, MIN_REPLICAS_SYNC, CLUSTER_ACKS, APPENDONLY, APPENDFSYNC);
    settings.addListener(() -> restrict(IMPORTING, settings.get(IMPORT_MODE)), IMPORT_MODE);
    settings.addListener(
        this::updateTiming,
        SLOWLOG_LOG_SLOWER_THAN,
        COMMANDLOG_REQUEST_LARGER_THAN,
        COMMANDLOG_REPLY_LARGER_THAN,
        LATENCY_MONITOR_THRESHOLD);
  }

  /**
   * Returns the server states that restrict commands, such as paused or loading, as a bit mask; 0
   * if there are none.
   */
  public int restrictions() {
    return restrictions;
  }

  /**
   * Whether commands take the longer path, which has hooks for clusters, replicas, synchronous
   * replication and logging, named stores and client-side caching. All of these can be turned on
   * while the server runs, so a server starts on the plain path, and leaves it for good when it
   * first uses one.
   */
  public boolean hasCommandHooks() {
    return hasCommandHooks;
  }

  /** Switches to the command path with hooks. A feature calls this before it becomes active. */
  public void enableCommandHooks() {
    hasCommandHooks = true;
  }

  /** Sets or clears a restriction. */
  public synchronized void restrict(int bit, boolean on) {
    if (on && (bit & REPLICA) != 0) {
      enableCommandHooks();
    }
    restrictions = on ? restrictions | bit : restrictions & ~bit;
    updateTiming();
  }

  /**
   * Sets the error for writes while a restriction is in force.
   *
   * @param error supplies the error reply; null when writes are allowed all the same
   */
  public void refuseWrites(int bit, Supplier<@Nullable String> error) {
    writeErrors.put(bit, error);
  }

  /** Whether a script has been running for too long, so that other commands are refused. */
  public boolean isBusy() {
    return (restrictions & BUSY) != 0;
  }

  /** Returns a count that grows whenever a script makes the server BUSY. */
  public long busyPeriods() {
    return busyPeriods;
  }

  /** The error reply to other commands while a script has been running for too long. */
  public String busyError() {
    return busyError;
  }

  /** Refuses other commands with this error while a slow script runs; null: allows them again. */
  public void setBusy(@Nullable String error) {
    if (error != null) {
      busyError = error;
      busyPeriods++;
    }
    restrict(BUSY, error != null);
  }

  /**
   * Decides whether the server may run a command now. This is the one rule for clients, scripts,
   * the embedding application and the event store; a {@link Pause} postpones commands instead.
   *
   * @param commandFlags the {@link CommandFlags} of the call
   * @param waived the bits of {@link #restrictions} that do not apply to the caller
   * @return the error reply, or null if the command may run
   */
  public @Nullable String refusal(int commandFlags, int waived) {
    int active = restrictions & ~waived;
    if (active == 0) {
      return null;
    }
    String error = (commandFlags & CommandFlags.WRITE) != 0 ? writeError(active) : null;
    if (error != null) {
      return error;
    } else if ((active & STALE) != 0 && (commandFlags & CommandFlags.STALE) == 0) {
      return Errors.STALE;
    } else if ((active & LOADING) != 0 && (commandFlags & CommandFlags.LOADING) == 0) {
      return Errors.LOADING;
    }
    return (active & BUSY) != 0 && (commandFlags & CommandFlags.ALLOW_BUSY) == 0 ? busyError : null;
  }

  /**
   * Like {@link #refusal(int, int)}, for a call of a command. While the disk fails, a command that
   * frees space may still write, and a health check fails.
   */
  public @Nullable String refusal(CommandSpec command, int callFlags, int waived) {
    String error = command.has(CommandTrait.HEALTH_CHECK) ? writeError(DISK_FAILS & ~waived) : null;
    return error != null
        ? error
        : refusal(callFlags, command.has(CommandTrait.FREES_DISK) ? waived | DISK_FAILS : waived);
  }

  /**
   * Returns the error for writes while the append log or the last snapshot has failed, or null if
   * there is none.
   */
  public @Nullable String diskError() {
    return writeError(DISK_FAILS);
  }

  private @Nullable String writeError(int among) {
    for (Map.Entry<Integer, Supplier<@Nullable String>> entry : writeErrors.entrySet()) {
      if ((restrictions & among & entry.getKey()) != 0) {
        String error = entry.getValue().get();
        if (error != null) {
          return error;
        }
      }
    }
    return null;
  }

  /**
   * Whether keys may be expired and evicted now. While clients are paused or keys are imported,
   * expired keys are only hidden. During loading and on a replica they are kept, because later
   * commands may have run while those keys still existed.
   */
  public boolean expiresKeys() {
    return (restrictions & (PAUSED | KEEPS_EXPIRED | REPLICA | IMPORTING)) == 0
        && !awaitsRole.getAsBoolean();
  }

  /**
   * Sets the check for whether the server's role is still undecided. No key expires while it might
   * turn out to be a replica.
   */
  public void setAwaitsRole(BooleanSupplier value) {
    awaitsRole = value;
  }

  /** Whether the server is a replica to which clients may write. */
  public boolean isWritableReplica() {
    return (restrictions & (REPLICA | READ_ONLY)) == REPLICA;
  }

  /**
   * Whether keys written locally to a replica may expire, i.e. being a replica is the only reason
   * that expiry is off.
   */
  public boolean expiresLocalKeys() {
    return (restrictions & (PAUSED | KEEPS_EXPIRED | REPLICA | IMPORTING)) == REPLICA;
  }

  /** Whether import-mode is on. */
  public boolean isImporting() {
    return (restrictions & IMPORTING) != 0;
  }

  private synchronized void updateHolding() {
    holdsChanges = settings.get(MIN_REPLICAS_SYNC) > 0;
    holdsAll = settings.get(CLUSTER_ENABLED) && settings.get(CLUSTER_ACKS).equals("in-sync");
    boolean holds = holdsChanges || holdsAll || isHoldingForClients;
    boolean syncs = settings.get(APPENDONLY) && settings.get(APPENDFSYNC).equals("always");
    if (holds || syncs) {
      enableCommandHooks();
    }
    holdsReplies = holds;
    syncsEachWrite = syncs;
  }

  /**
   * Whether a reply that depends on data waits until the append log has all earlier writes. Reads
   * go on without waiting once the log has failed, since writes are refused then.
   */
  public boolean readsAwaitLog() {
    return syncsEachWrite && (restrictions & CANNOT_LOG) == 0;
  }

  /**
   * Enables holding replies for replica acknowledgement, for clients that request it with CLIENT
   * ACKS.
   */
  public void holdForClients() {
    isHoldingForClients = true;
    updateHolding();
  }

  /** Whether replies to reads may have to wait for replicas. */
  public boolean holdsReplies() {
    return holdsReplies;
  }

  /** Whether a reply may have to wait for replicas; {@link #holds} tells whether it does. */
  public boolean mayHold(boolean isChange) {
    return holdsReplies || (isChange && areReplicasLagging());
  }

  /**
   * Sets the monotonic time after which writes must wait for the replicas that are eligible for
   * failover. The deadline is set again when they catch up.
   */
  public void setLagDeadline(long nanos) {
    enableCommandHooks();
    lagDeadlineNanos = nanos;
  }

  /**
   * Whether replicas lag so far that a failover would lose too much if another write were
   * acknowledged immediately.
   */
  public boolean areReplicasLagging() {
    long deadline = lagDeadlineNanos;
    return deadline != NO_DEADLINE && clock.nanos() - deadline >= 0;
  }

  /** Whether a reply to a client has to wait for replicas. */
  public boolean holds(Session session, boolean isChange) {
    return ((isChange && holdsChanges) || needsAll(session, isChange))
        && (restrictions & REPLICA) == 0
        && !session.isPrimary();
  }

  /**
   * Whether a reply must wait until all in-sync replicas have acknowledged. If the client has asked
   * for this, its reads wait too, since it could otherwise see a change that is later lost.
   */
  public boolean needsAll(Session session, boolean isChange) {
    boolean isAsked =
        switch (session.cluster().acks()) {
          case DEFAULT -> holdsAll;
          case ASYNC -> false;
          case IN_SYNC -> true;
        };
    return isAsked || (isChange && areReplicasLagging());
  }

  /** The classes of keyspace events that are published. */
  public int notifiedClasses() {
    return notifiedClasses;
  }

  /** Whether the names of changed hash fields are published. */
  public boolean notifiesFields() {
    int classes = notifiedClasses;
    return (classes & KeyspaceEvents.HASH) != 0 && (classes & KeyspaceEvents.SUBKEYS) != 0;
  }

  private synchronized void updateNotifiedClasses() {
    int events = settings.get(NOTIFY_KEYSPACE_EVENTS);
    int ways = KeyspaceEvents.KEYSPACE | KeyspaceEvents.KEYEVENT | KeyspaceEvents.SUBKEYS;
    notifiedClasses = (events & ways) != 0 ? events : 0;
  }

  /**
   * Whether each command is timed individually rather than in groups. This is needed for MONITOR,
   * hot key tracking, the latency monitor, and low command log thresholds.
   */
  public boolean timesEachCommand() {
    return timesEachCommand;
  }

  private synchronized void updateTiming() {
    timesEachCommand =
        logsBelow(SLOWLOG_LOG_SLOWER_THAN, TIMED_IN_RUNS_MICROS)
            || logsBelow(COMMANDLOG_REQUEST_LARGER_THAN, TIMED_IN_RUNS_BYTES)
            || logsBelow(COMMANDLOG_REPLY_LARGER_THAN, TIMED_IN_RUNS_BYTES)
            || settings.get(LATENCY_MONITOR_THRESHOLD) > 0
            || tracksKeys
            || (restrictions & MONITORED) != 0;
  }

  /** Sets whether hot key tracking is on, which requires timing each command individually. */
  public synchronized void setTracksKeys(boolean value) {
    tracksKeys = value;
    updateTiming();
  }

  private boolean logsBelow(Directive<Long> threshold, long figure) {
    long least = settings.get(threshold);
    return least >= 0 && least < figure;
  }

  /** Whether latency histograms are kept. */
  public boolean tracksLatency() {
    return tracksLatency;
  }

  /** Whether RESTORE accepts payloads with a wrong checksum, for tests. */
  public boolean skipsChecksums() {
    return skipsChecksums;
  }

  /** Whether scripts may call commands that are normally forbidden in scripts. Used by tests. */
  public boolean areScriptChecksDisabled() {
    return areScriptChecksDisabled;
  }

  public void setScriptChecksDisabled(boolean value) {
    areScriptChecksDisabled = value;
  }

  public void setSkipsChecksums(boolean value) {
    skipsChecksums = value;
  }
}
