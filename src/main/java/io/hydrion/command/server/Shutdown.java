package io.hydrion.command.server;

import static io.hydrion.config.Directives.SHUTDOWN_TIMEOUT;
import static java.util.concurrent.TimeUnit.SECONDS;

import io.hydrion.cluster.migration.SlotMigrations;
import io.hydrion.config.Settings;
import io.hydrion.config.ShutdownOption;
import io.hydrion.durability.AppendLogService;
import io.hydrion.durability.DatasetLoader;
import io.hydrion.durability.Persistence;
import io.hydrion.durability.RdbSaver;
import io.hydrion.execution.ServerContext;
import io.hydrion.execution.state.Pause;
import io.hydrion.replication.Replicas;
import io.hydrion.script.Scripts;
import io.hydrion.store.Keyspace;
import java.util.Set;
import java.util.function.Supplier;
import org.jspecify.annotations.Nullable;
import org.slf4j.Logger;
import org.slf4j.LoggerFactory;

/**
 * Shutdown by SHUTDOWN or a signal. It stops admitting writes, waits for running commands and for
 * replicas, and then saves what has to be saved. If that fails, the server keeps running and admits
 * writes again. Thread-safe.
 */
public final class Shutdown {
  private static final Logger LOG = LoggerFactory.getLogger(Shutdown.class);

  private final DatasetLoader loading;
  private final RdbSaver rdbSaver;
  private final AppendLogService durability;
  private final Settings settings;
  private final Pause pause;
  private final Keyspace keyspace;
  private final Replicas replicas;
  private final Scripts scripts;
  private volatile Runnable prepared = () -> {};
  private volatile Runnable stop = () -> {};
  private volatile Supplier<@Nullable SlotMigrations> cluster = () -> null;
  private boolean isPrepared;
  private volatile long aborts;

  public Shutdown(
      ServerContext context, Persistence persistence, Replicas replicas, Scripts scripts) {
    this.scripts = scripts;
    this.replicas = replicas;
    settings = context.settings();
    pause = context.pause();
    keyspace = context.keyspace();
    loading = persistence.loading();
    rdbSaver = persistence.rdbSaver();
    durability = persistence.durability();
  }

  /** Sets a task to run once the shutdown is certain, before its client is disconnected. */
  public void onPrepared(Runnable task) {
    prepared = task;
  }

  /** Sets the task that stops the server. */
  public void onStop(Runnable task) {
    stop = task;
  }

  /**
   * Sets the component that hands over the primary role on shutdown. The supplier returns null
   * outside a cluster.
   */
  public void setCluster(Supplier<@Nullable SlotMigrations> value) {
    cluster = value;
  }

  /**
   * Prepares a shutdown like {@link #prepare}, but a cluster primary first hands its role over to a
   * replica.
   */
  public boolean handOverAndPrepare(Set<ShutdownOption> options) {
    SlotMigrations moves = cluster.get();
    if (moves == null) {
      return prepare(options);
    }
    boolean can =
        scripts.duringShutdown(
            () -> {
              long waitMillis = options.contains(ShutdownOption.NOW) ? 0 : timeoutMillis();
              return prepare(options, moves.switchover().prepareStop(waitMillis));
            });
    if (!can) {
      moves.switchover().cancelStop();
    }
    return can;
  }

  /**
   * Saves what has to be saved before the server stops. During loading that is nothing, since the
   * files contain more than what has been loaded.
   *
   * @return whether the server can stop: nothing that should be kept is lost, or the loss is
   *     accepted
   */
  public boolean prepare(Set<ShutdownOption> options) {
    return prepare(options, timeoutMillis());
  }

  private long timeoutMillis() {
    return SECONDS.toMillis(settings.get(SHUTDOWN_TIMEOUT));
  }

  private boolean prepare(Set<ShutdownOption> options, long waitMillis) {
    if (options.contains(ShutdownOption.SAFE) && !isSafe(options.contains(ShutdownOption.FORCE))) {
      return false;
    }
    boolean canStop = false;
    pause.holdWrites();
    try {
      canStop = scripts.duringShutdown(() -> awaitAndSave(options, waitMillis));
      return canStop;
    } finally {
      if (!canStop) {
        pause.releaseWrites();
      }
    }
  }

  private boolean awaitAndSave(Set<ShutdownOption> options, long waitMillis) {
    long abortsBefore = aborts;
    boolean needsSnapshot = needsSnapshot(options);
    if (needsSnapshot) {
      // Wait before taking the shutdown lock, so that a SHUTDOWN NOSAVE can end an endless script.
      keyspace.awaitRunningCommands();
    }
    if (!options.contains(ShutdownOption.NOW) && !replicas.connected().isEmpty()) {
      pause.awaitModuleWrites();
    }
    synchronized (this) {
      // A concurrent shutdown finished or was aborted meanwhile.
      if (isPrepared || aborts != abortsBefore) {
        return isPrepared;
      }
      boolean isForced = options.contains(ShutdownOption.FORCE);
      if (options.contains(ShutdownOption.NOW) || replicas.connected().isEmpty()) {
        return save(needsSnapshot, isForced);
      }
      if (!replicas.awaitAll(waitMillis)) {
        LOG.warn("Shutdown manually aborted.");
        aborts++;
      } else if (save(needsSnapshot, isForced)) {
        return true;
      }
      replicas.stopWaiting();
      return false;
    }
  }

  private boolean save(boolean needsSnapshot, boolean isForced) {
    LOG.warn("User requested shutdown...");
    if (loading.isRunning() || (isLogWhole(isForced) && (!needsSnapshot || isSaved(isForced)))) {
      isPrepared = true;
      rdbSaver.settle();
      prepared.run();
    } else {
      LOG.warn("Errors trying to shut down the server. Check the logs for more information.");
    }
    return isPrepared;
  }

  /**
   * Aborts a shutdown that waits for replicas.
   *
   * @return false when there is none
   */
  public boolean abort() {
    return replicas.stopWaiting();
  }

  /** Whether a shutdown has been requested and prepared. */
  public synchronized boolean isPrepared() {
    return isPrepared;
  }

  private boolean isSafe(boolean isForced) {
    SlotMigrations moves = cluster.get();
    if (moves == null || !moves.hasSlots()) {
      return true;
    }
    LOG.warn(
        "No replica has taken over this primary's slots{}",
        isForced ? ". Exit anyway." : ", can't exit.");
    return isForced;
  }

  private boolean isLogWhole(boolean isForced) {
    if (!durability.isIncomplete()) {
      return true;
    }
    LOG.warn("Writing initial AOF{}", isForced ? ". Exit anyway." : ", can't exit.");
    return isForced;
  }

  private boolean needsSnapshot(Set<ShutdownOption> options) {
    return options.contains(ShutdownOption.SAVE)
        || (rdbSaver.isSavingWanted() && !options.contains(ShutdownOption.NOSAVE));
  }

  private boolean isSaved(boolean isForced) {
    if (rdbSaver.saveOnShutdown()) {
      return true;
    }
    LOG.warn("Error trying to save the DB{}", isForced ? ". Exit anyway." : ", can't exit.");
    return isForced;
  }

  /** Stops the server; call only after {@link #prepare} has succeeded. */
  public void stop() {
    stop.run();
    loading.stop();
  }
}
