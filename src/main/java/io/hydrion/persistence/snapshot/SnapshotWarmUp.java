package io.hydrion.persistence.snapshot;

import static java.util.Objects.requireNonNull;

import io.hydrion.config.Settings;
import io.hydrion.persistence.rdb.RdbFileWriter;
import io.hydrion.persistence.rdb.encoding.RdbOutput;
import io.hydrion.store.Shard;
import io.hydrion.util.Uninterruptibles;
import io.hydrion.util.io.Disk;
import java.io.IOException;
import java.util.concurrent.locks.LockSupport;

/**
 * Makes snapshots of a few keys of its own and discards them, so that the JVM compiles the code
 * before clients have to wait for it. Otherwise the first snapshot would find the write path
 * compiled as if snapshots never happened: that code is discarded, and writes are interpreted for
 * tens of milliseconds.
 */
public final class SnapshotWarmUp {
  /** Enough for the JIT compilers to treat the code as hot. */
  private static final int SNAPSHOTS = 6;

  /**
   * The pause before the second snapshot; it doubles each time. It lets the compilers finish their
   * queue: when they are busy, as after a start under load, they produce worse code.
   */
  private static final long REST_NANOS = 100_000_000;

  private static final int LOCKS = 500;

  private final Snapshot.Usage usage;
  private final WarmUpKeys keys;
  private final Shard shard;
  private final RdbOutput out = new RdbOutput(true);

  private SnapshotWarmUp(Snapshot.Usage usage, Settings limits) {
    this.usage = usage;
    keys = new WarmUpKeys(limits);
    shard = keys.keyspace().shard(0);
  }

  /**
   * Uses some hundred milliseconds of CPU time.
   *
   * @param usage as in real snapshots
   * @param limits of small collections
   */
  public static void run(Snapshot.Usage usage, Settings limits) throws IOException {
    new SnapshotWarmUp(usage, limits).makeSnapshots();
  }

  private void makeSnapshots() throws IOException {
    keys.change(1);
    for (int i = 0; i < SNAPSHOTS; i++) {
      if (i > 0) {
        LockSupport.parkNanos(REST_NANOS << i - 1);
      }
      Snapshot snapshot = requireNonNull(Snapshot.begin(keys.keyspace(), true, usage, () -> {}));
      keys.change(2);
      RdbFileWriter file = new RdbFileWriter(new NullSink(), true);
      snapshot.write(file);
      file.finish();
      encodeAlone();
      contend();
    }
  }

  /** Values at the very end of their array, as at the end of a chunk. */
  private void encodeAlone() {
    for (byte[] value : keys.values()) {
      out.clear();
      out.string(value, 0, value.length);
    }
  }

  /** Makes two threads contend for a lock, as clients and the walker do. */
  private void contend() {
    Thread other = Thread.ofPlatform().daemon().start(this::lockOften);
    lockOften();
    Uninterruptibles.run(other::join);
  }

  private void lockOften() {
    for (int i = 0; i < LOCKS; i++) {
      shard.lock();
      try {
        Thread.yield(); // even on a single core the other thread finds it locked
      } finally {
        shard.unlock();
      }
    }
  }

  /** An output that only counts the bytes. */
  private static final class NullSink implements Disk.Output {
    private long size;

    @Override
    public void write(byte[] a, int off, int len, int kept) {
      size += kept;
    }

    @Override
    public void sync() {}

    @Override
    public void truncate(long to) {
      size = to;
    }

    @Override
    public long size() {
      return size;
    }

    @Override
    public void close() {}
  }
}
