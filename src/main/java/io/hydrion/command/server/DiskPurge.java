package io.hydrion.command.server;

import io.hydrion.cluster.migration.SlotMigrations;
import io.hydrion.durability.DatasetPurge;
import io.hydrion.persistence.log.LogDamageException;
import io.hydrion.replication.Replication;
import io.hydrion.util.Uninterruptibles;
import io.hydrion.util.io.EncryptionException;
import io.hydrion.util.io.OsErrors;
import java.io.IOException;
import java.util.List;
import java.util.concurrent.CompletableFuture;
import java.util.concurrent.ExecutionException;
import java.util.function.Supplier;
import org.jspecify.annotations.Nullable;
import org.slf4j.Logger;
import org.slf4j.LoggerFactory;

/** Erases deleted data from all files of a server (DISK.PURGE). Thread-safe. */
public final class DiskPurge implements AutoCloseable {
  /*
   * The purge runs on its own thread, because a client's thread may be interrupted, which would
   * close the logs' file channels. A running purge may miss later deletions, so callers that arrive
   * meanwhile share the next purge. Each step replaces files atomically; after a failure or a
   * crash, the next purge repeats all steps.
   *
   * Files are not overwritten before they are deleted, because SSDs and copy-on-write file systems
   * would put the zeros elsewhere.
   */
  private static final Logger LOG = LoggerFactory.getLogger(DiskPurge.class);
  private static final String FAILED = "ERR Deleted data may still be on disk: ";

  /** Erases deleted data from a module's files. */
  @FunctionalInterface
  public interface Step {
    void run() throws IOException;
  }

  private final Supplier<CompletableFuture<Boolean>> expiry;
  private final Supplier<@Nullable SlotMigrations> migrations;
  private final List<Step> modules;
  private final Replication replication;
  private final DatasetPurge dataset;

  /** The future result (an error reply or null) of the queued purge, which has not started yet. */
  private @Nullable CompletableFuture<@Nullable String> next;

  private @Nullable Thread thread;

  /**
   * @param expiry removes a batch of expired keys, and reports whether none are left
   * @param migrations supplies the slot migration manager, or null outside a cluster
   */
  public DiskPurge(
      Supplier<CompletableFuture<Boolean>> expiry,
      Supplier<@Nullable SlotMigrations> migrations,
      List<Step> modules,
      Replication replication,
      DatasetPurge dataset) {
    this.expiry = expiry;
    this.migrations = migrations;
    this.modules = modules;
    this.replication = replication;
    this.dataset = dataset;
  }

  /**
   * Waits for a purge that begins after this call.
   *
   * @return the error reply; null on success
   */
  @Nullable String run() {
    try {
      return request().get();
    } catch (InterruptedException e) {
      Thread.currentThread().interrupt();
      return FAILED + "interrupted";
    } catch (ExecutionException e) {
      throw new IllegalStateException(e);
    }
  }

  private synchronized CompletableFuture<@Nullable String> request() {
    if (next == null) {
      next = new CompletableFuture<>();
    }
    if (thread == null) {
      thread = Thread.ofPlatform().daemon().name("hydrion-purge").start(this::serve);
    }
    return next;
  }

  /**
   * Takes the queued purge's future. Returns null if none is queued, in which case the purge thread
   * exits.
   */
  private synchronized @Nullable CompletableFuture<@Nullable String> take() {
    CompletableFuture<@Nullable String> taken = next;
    next = null;
    if (taken == null) {
      thread = null;
    }
    return taken;
  }

  private void serve() {
    for (CompletableFuture<@Nullable String> result; (result = take()) != null; ) {
      try {
        LOG.info("Purging deleted data from the disk, after any snapshots and full syncs");
        purge();
        LOG.info("Deleted data has been purged from the disk");
        result.complete(null);
      } catch (IOException e) {
        LOG.warn("Purging the disk failed: {}", e.toString());
        result.complete(FAILED + OsErrors.text(e));
      } catch (RuntimeException | Error e) {
        result.completeExceptionally(e);
      }
    }
  }

  private void purge() throws IOException {
    do {
      dataset.checkAborted();
      // Delete all expired keys first, so that they do not end up in the new snapshot.
    } while (!expiry.get().join());
    SlotMigrations mover = migrations.get();
    IOException left = null;
    try {
      if (mover != null) {
        mover.dropHiddenCopies();
      }
    } catch (LogDamageException | EncryptionException e) {
      left = e; // an unreadable event log must not stop the rest of the purge
    }
    for (Step module : modules) {
      try {
        module.run();
      } catch (IOException e) {
        left = e; // report the module's failure later; the keys can still be purged
      }
    }
    dataset.awaitCopies(); // wait for full syncs last, as they may still read old module files
    replication.purgeBacklog(dataset::isAborted);
    dataset.run();
    if (left != null) {
      throw left;
    }
  }

  /** Makes a running purge fail, and waits for its end. */
  @Override
  public void close() {
    dataset.abort();
    Thread running;
    synchronized (this) {
      running = thread;
    }
    if (running != null) {
      Uninterruptibles.run(running::join);
    }
  }
}
