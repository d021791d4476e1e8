package io.hydrion.cli.backup;

import static io.hydrion.cli.backup.ShardImport.sum;

import io.hydrion.tool.Tool;
import java.io.IOException;
import java.util.List;
import java.util.Map;
import java.util.TreeMap;
import java.util.concurrent.CompletableFuture;
import java.util.concurrent.ExecutionException;
import java.util.concurrent.TimeUnit;
import java.util.concurrent.TimeoutException;
import java.util.function.BooleanSupplier;
import org.jspecify.annotations.Nullable;

/**
 * Finds the moment at which an import's target is a complete copy: the source gets no writes, and
 * the last ones have been replayed and compared. Not thread-safe.
 */
final class ImportSwitch {
  /** How long the changed keys may be compared before the pause, and during it. */
  private static final long PREPARE_MILLIS = 2000;

  private static final long COMPARE_MILLIS = 200;

  /** How long a source that we do not pause must have had no writes. */
  private static final long QUIET_MILLIS = 500;

  private static final long TIMEOUT_MILLIS = 60_000;

  /** The timeout while the source's pause would not end by itself. */
  private static final long PAUSED_TIMEOUT_MILLIS = 2000;

  /** The operator has said that the writes have stopped, but they have not. */
  static final class StillWrittenException extends IOException {
    private static final long serialVersionUID = 1;
  }

  private final Deployment source;
  private final List<ShardImport> shards;
  private final FinalCheck check;
  private final CompletableFuture<?> failure;
  private final Progress progress;

  /**
   * How many more keys the target had in each database, when that last led to a scan of both sides.
   * If that scan succeeds, the same numbers are harmless: a cluster's node also counts the keys
   * that have moved away and are not deleted yet.
   */
  private Map<Integer, Long> explainedSurplus = Map.of();

  /**
   * @param failure completes when a thread of the import has failed
   */
  ImportSwitch(
      Deployment source,
      List<ShardImport> shards,
      FinalCheck check,
      CompletableFuture<?> failure,
      Progress progress) {
    this.source = source;
    this.shards = shards;
    this.check = check;
    this.failure = failure;
    this.progress = progress;
  }

  /**
   * Returns the number of keys once the target is complete. After an exception other than a {@link
   * TransferException}, the caller may resume the source's writes and try again.
   *
   * @param pause null if the operator stops the writes
   * @param comparesGroups whether the source has consumer groups that the target must have too
   */
  long attempt(
      CommandRouter from,
      CommandRouter to,
      @Nullable SourcePause pause,
      BooleanSupplier comparesGroups)
      throws IOException {
    // Each step runs once before the pause, so that it is quick and has little left to do.
    requireUndisturbed(from, to);
    settle(PREPARE_MILLIS, TIMEOUT_MILLIS);
    findDifference(from, to, comparesGroups);
    long writes = sum(shards, ShardImport::writes);
    if (pause == null) {
      long idleMillis = progress.clock().monotonicMillis() - lastWriteMillis(shards);
      Tool.sleep(Math.max(0, QUIET_MILLIS - idleMillis));
      settle(TIMEOUT_MILLIS, 2 * TIMEOUT_MILLIS);
    } else {
      pause.begin(from);
      settle(COMPARE_MILLIS, TIMEOUT_MILLIS);
      writes = sum(shards, ShardImport::writes);
    }
    long deletions = sum(shards, ShardImport::deletions);
    Map<Integer, Long> keys = FinalCheck.keyCounts(from);
    Map<Integer, Long> surplus = new TreeMap<>(FinalCheck.keyCounts(to));
    keys.forEach((database, count) -> surplus.merge(database, -count, Long::sum));
    String different = findDifference(from, to, comparesGroups);
    requireUndisturbed(from, to);
    if (pause != null) {
      pause.extend(from);
    }
    // What we have just read is valid only if there has been no write meanwhile.
    settle(0, pause == null ? TIMEOUT_MILLIS : PAUSED_TIMEOUT_MILLIS);
    if (sum(shards, ShardImport::writes) != writes) {
      throw pause == null
          ? new StillWrittenException()
          : new RetryException("the last writes could not be replayed and compared in time");
    } else if (different != null) {
      throw new TransferException(different + " differ between the source and the target");
    }
    long tolerance = sum(shards, ShardImport::deletions) - deletions; // keys may expire meanwhile
    surplus.values().removeIf(count -> Math.abs(count) <= tolerance);
    if (!surplus.isEmpty() && !surplus.equals(explainedSurplus)) {
      explainedSurplus = surplus;
      request(KeyComparison::scanBothSides, PAUSED_TIMEOUT_MILLIS);
      throw new RetryException("the numbers of keys differ, so all are compared again");
    }
    return keys.values().stream().mapToLong(Long::longValue).sum();
  }

  /** When the latest write was replayed, by the monotonic clock. */
  static long lastWriteMillis(List<ShardImport> shards) {
    return shards.stream().mapToLong(shard -> shard.follower.lastWriteMillis()).max().orElseThrow();
  }

  private void requireUndisturbed(CommandRouter from, CommandRouter to) throws IOException {
    ShardMap map = source.map().requireServed();
    for (ShardImport shard : shards) {
      shard.follower.link.requirePrimary(map);
    }
    if (!map.owners().equals(from.map().owners())) {
      throw new RetryException("the source has failed over");
    }
    check.requireUndisturbed(from, to);
  }

  /** Names what differs besides the keys; null if nothing does. */
  private static @Nullable String findDifference(
      CommandRouter from, CommandRouter to, BooleanSupplier comparesGroups) throws IOException {
    if (!FinalCheck.hasSameFunctions(from, to)) {
      return "the functions";
    }
    return comparesGroups.getAsBoolean() && !FinalCheck.groups(from).equals(FinalCheck.groups(to))
        ? "the consumer groups"
        : null;
  }

  private void settle(long compareMillis, long timeoutMillis) throws IOException {
    if (!request(comparison -> comparison.settle(compareMillis), timeoutMillis)) {
      throw new RetryException("the comparison has begun again");
    }
  }

  /** Runs a task for all shards at once; returns whether all of them have scanned their keys. */
  private boolean request(CommandRouter.Handler<KeyComparison> task, long timeoutMillis)
      throws IOException {
    List<CompletableFuture<Boolean>> results =
        shards.stream().map(shard -> shard.request(task)).toList();
    try {
      CompletableFuture.anyOf(
              CompletableFuture.allOf(results.toArray(CompletableFuture<?>[]::new)), failure)
          .get(timeoutMillis, TimeUnit.MILLISECONDS);
    } catch (TimeoutException | ExecutionException e) {
      throw new RetryException("the target is behind");
    } catch (InterruptedException e) {
      Thread.currentThread().interrupt();
      throw new TransferException("interrupted", e);
    }
    return results.stream().allMatch(result -> result.getNow(false));
  }
}
