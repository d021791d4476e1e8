package io.hydrion.persistence.rdb;

import io.hydrion.persistence.rdb.encoding.RdbFormatException;
import io.hydrion.persistence.rdb.encoding.RdbString;
import io.hydrion.store.Keyspace;
import io.hydrion.util.Uninterruptibles;
import java.util.concurrent.ArrayBlockingQueue;
import java.util.concurrent.BlockingQueue;
import org.jspecify.annotations.Nullable;

/**
 * Stores keys with short strings in batches, optionally in a thread of its own. All calls come from
 * one thread.
 */
final class StringStorer implements AutoCloseable {
  private static final int BATCHES = 4;

  private final BlockingQueue<StringBatch> free = new ArrayBlockingQueue<>(BATCHES);
  private final BlockingQueue<StringBatch> full = new ArrayBlockingQueue<>(BATCHES);
  private final StringBatch end;
  private final @Nullable Thread thread;
  private volatile @Nullable Throwable failure;
  private StringBatch batch;

  StringStorer(Keyspace keyspace, boolean ownThread, boolean replaces) {
    batch = new StringBatch(keyspace, replaces);
    end = ownThread ? new StringBatch(keyspace, replaces) : batch;
    thread = ownThread ? new Thread(this::storeAll, "hydrion-load") : null;
    if (thread != null) {
      for (int i = 1; i < BATCHES; i++) {
        free.add(new StringBatch(keyspace, replaces));
      }
      thread.setDaemon(true);
      thread.start();
    }
  }

  /**
   * Stores a key, possibly later.
   *
   * @throws RdbFormatException when an earlier key occurred twice
   */
  void add(int database, byte[] key, int length, RdbString value, long expireAt, int access) {
    if (!batch.add(database, key, length, value, expireAt, access)) {
      flush();
      boolean added = batch.add(database, key, length, value, expireAt, access);
      assert added;
    }
  }

  private void flush() {
    if (thread == null) {
      batch.store();
      return;
    }
    rethrow();
    put(batch);
    batch = Uninterruptibles.get(free::take);
  }

  /** Waits until all keys are stored; no more may follow. */
  void finish() {
    if (!batch.isEmpty()) {
      flush();
    }
    close();
    rethrow();
  }

  private void rethrow() {
    switch (failure) {
      case null -> {
        // Storing the keys has not failed, so there is nothing to rethrow.
      }
      case RuntimeException e -> throw e;
      case Error e -> throw e;
      case Throwable e -> throw new AssertionError(e);
    }
  }

  @Override
  public void close() {
    Thread running = thread;
    if (running == null || !running.isAlive()) {
      return;
    }
    put(end);
    Uninterruptibles.run(running::join);
  }

  private void storeAll() {
    for (StringBatch next; (next = Uninterruptibles.get(full::take)) != end; ) {
      if (failure == null) {
        try {
          next.store();
        } catch (RuntimeException | Error e) {
          failure = e;
        }
      }
      free.add(next);
    }
  }

  /**
   * Queues a batch for storing. The queue always has space, because the number of batches is fixed.
   */
  private void put(StringBatch next) {
    full.add(next);
  }
}
