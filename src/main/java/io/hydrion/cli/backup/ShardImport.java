package io.hydrion.cli.backup;

import io.hydrion.tool.Tool;
import java.io.Closeable;
import java.io.IOException;
import java.io.InterruptedIOException;
import java.util.List;
import java.util.concurrent.BlockingQueue;
import java.util.concurrent.CompletableFuture;
import java.util.concurrent.LinkedBlockingQueue;
import java.util.concurrent.TimeUnit;
import java.util.function.ToLongFunction;
import org.jspecify.annotations.Nullable;

/**
 * The import of one source primary: it copies the snapshot, and then replays and compares in turns.
 * One thread runs it; others may watch it, send it requests and close it.
 */
final class ShardImport implements Closeable {
  /** The time between two steps while few keys wait for their comparison. */
  private static final long REST_MILLIS = 20;

  private static final long RETRY_MILLIS = 100;

  /** A task for the import's thread. It yields whether all keys have been scanned after it. */
  private record Request(
      CommandRouter.Handler<KeyComparison> task, CompletableFuture<Boolean> result) {}

  final ShardFollower follower;
  private final Deployment source;
  private final Progress progress;

  /** Each attempt to switch adds one request, and waits for it. */
  private final BlockingQueue<Request> requests = new LinkedBlockingQueue<>();

  private volatile @Nullable KeyComparison comparison;
  private volatile boolean hasCopied;
  private volatile boolean isReady;
  private volatile boolean isClosed;
  private volatile long scanned;
  private volatile long uncompared;

  ShardImport(Deployment source, ShardFollower follower, Progress progress) {
    this.source = source;
    this.follower = follower;
    this.progress = progress;
  }

  static long sum(List<ShardImport> shards, ToLongFunction<ShardImport> count) {
    return shards.stream().mapToLong(count).sum();
  }

  long writes() {
    return follower.writes();
  }

  long deletions() {
    return follower.deletions();
  }

  boolean hasCopied() {
    return hasCopied;
  }

  /** See {@link KeyComparison#isReady}. */
  boolean isReady() {
    return isReady;
  }

  long scanned() {
    return scanned;
  }

  /** The {@link KeyComparison#uncompared} keys after the last request. */
  long uncompared() {
    return uncompared;
  }

  /** Runs a task between two steps. It yields false if the keys need another scan. */
  CompletableFuture<Boolean> request(CommandRouter.Handler<KeyComparison> task) {
    Request request = new Request(task, new CompletableFuture<>());
    requests.add(request);
    return request.result;
  }

  /** Imports until it fails or is closed. */
  void run() throws IOException {
    follower.copy();
    hasCopied = true;
    for (boolean isFirst = true; !isClosed; isFirst = false) {
      try {
        if (!isFirst) {
          Tool.sleep(RETRY_MILLIS);
          SourceNode.retriable(this::requirePrimary);
        }
        compare();
      } catch (RetryException e) {
        isReady = false;
        for (Request request; (request = requests.poll()) != null; ) {
          request.result.complete(false);
        }
        if (!isClosed) {
          progress.update(() -> "The comparison begins again: " + e.getMessage());
        }
      }
    }
  }

  private boolean requirePrimary() throws IOException {
    follower.link.requirePrimary(source.map().requireServed());
    return true;
  }

  private void compare() throws IOException {
    try (KeyComparison current = new KeyComparison(source, follower, progress)) {
      comparison = current;
      current.begin();
      while (!isClosed) {
        boolean isBusy = current.step();
        publish(current);
        Request request = requests.poll(isBusy ? 0 : REST_MILLIS, TimeUnit.MILLISECONDS);
        if (request != null) {
          serve(request, current);
        }
      }
    } catch (InterruptedException e) {
      Thread.currentThread().interrupt();
      throw new InterruptedIOException("interrupted");
    }
  }

  private void serve(Request request, KeyComparison current) throws IOException {
    try {
      request.task.accept(current);
    } catch (RetryException e) {
      isReady = false;
      request.result.complete(false);
      throw e;
    }
    publish(current);
    uncompared = current.uncompared();
    request.result.complete(current.hasScanned());
  }

  private void publish(KeyComparison current) {
    scanned = current.scanned();
    isReady = current.isReady();
  }

  @Override
  public void close() {
    isClosed = true;
    follower.close();
    KeyComparison current = comparison;
    if (current != null) {
      current.close();
    }
  }
}
