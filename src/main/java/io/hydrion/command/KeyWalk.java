package io.hydrion.command;

import io.hydrion.cluster.Cluster;
import io.hydrion.execution.Authorization;
import io.hydrion.execution.Request;
import io.hydrion.protocol.CommandError;
import io.hydrion.security.acl.KeyPermission;
import io.hydrion.store.ColdKeys;
import io.hydrion.store.Entry;
import io.hydrion.store.Keyspace;
import io.hydrion.store.Partition;
import io.hydrion.store.PartitionScanner;
import io.hydrion.store.tier.TierException;
import io.hydrion.util.Bytes;
import io.hydrion.util.SeededHash;
import io.hydrion.util.Slots;
import io.hydrion.util.time.Clock;
import java.nio.ByteBuffer;
import java.util.Objects;
import java.util.concurrent.locks.LockSupport;
import java.util.function.BooleanSupplier;
import org.jspecify.annotations.Nullable;

/**
 * Walks the keys of this node that match a pattern and that a client may read, a page at a time,
 * and changes nothing about them. It meets no key twice, and each that exists throughout once. Used
 * by one thread at a time.
 */
public final class KeyWalk {
  public static final String MOVING = "TRYAGAIN Slots are moving, or not served";

  /** How many units of work are done under a lock. A bucket and a key each count as 1. */
  public static final int STEP = 512;

  /** So many bytes are a unit of work. */
  public static final int BYTES_A_UNIT = 256;

  /** The units of work for reading from the disk. */
  public static final int DISK_READ = 64;

  /*
   * A cursor is the slot, above it 32 bits for the bucket, and above those a hash of the seed:
   * a bucket means nothing to another node, or after a restart.
   */
  private static final int SLOT_BITS = 14;
  private static final int MARK_SHIFT = SLOT_BITS + Integer.SIZE;

  /** About how long a thread that waits for a lock needs to wake up and take it. */
  private static final long HANDOVER_NANOS = 100_000;

  private final MatchPattern pattern = new MatchPattern();
  private final Keyspace keyspace;
  private final int database;
  private final Clock clock;
  private final @Nullable Cluster cluster;
  private final KeyPermission permission;
  private final long mark;

  /**
   * Checks the client's permissions. It needs SCAN, which tells as much as a cursor does.
   *
   * @param command a key is left out unless the user may run this command on it
   */
  public KeyWalk(Request request, byte[] glob, String command, @Nullable Cluster cluster) {
    this.cluster = cluster;
    pattern.set(glob, 0, glob.length);
    keyspace = request.keyspace();
    database = request.db().index();
    clock = request.clock();
    Authorization.keysOf(request, "scan");
    permission = Authorization.keysOf(request, command);
    mark = (SeededHash.of(Bytes.EMPTY, 0, 0, keyspace.seed()) >>> (MARK_SHIFT + 1)) | 1;
  }

  public int firstSlot() {
    return Math.max(0, pattern.slotOfTag());
  }

  public int lastSlot() {
    return pattern.slotOfTag() < 0 ? Slots.COUNT - 1 : pattern.slotOfTag();
  }

  /** The slot at which a cursor continues. */
  public int slotOf(long cursor) {
    return Math.max(firstSlot(), (int) cursor & (Slots.COUNT - 1));
  }

  /** What reads the keys of one page. */
  public abstract static class Reader {
    private long work;
    private long now;

    /** Gets a key under its lock; it may not {@linkplain Partition#withValue have its value}. */
    protected abstract void visit(Partition partition, Entry key);

    /** Is called before each step, without a lock. Returns whether the page may go on. */
    protected boolean beforeStep() {
      return true;
    }

    /** Counts units of work besides those of the walk. */
    protected final void addWork(long units) {
      work += units;
    }

    /** The time at which the current key has not expired, in ms. */
    protected final long now() {
      return now;
    }
  }

  /**
   * Reads the page at a cursor, which ends before any slot that this node does not serve. The
   * caller holds no lock.
   *
   * @param work the page ends with the step that reaches so many units
   * @return the cursor with which to continue; 0: this is the end
   */
  public long read(long cursor, long work, Reader reader) {
    Position at = new Position(cursor, reader);
    if (!serves(at.slot) || (at.bucket != 0 && cursor >>> MARK_SHIFT != mark)) {
      throw new CommandError(MOVING);
    }
    while (reader.work < work && reader.beforeStep() && at.goesOn()) {
      int slot = at.slot;
      try {
        keyspace.underLock(slot, at::step);
      } catch (TierException e) {
        throw new CommandError(String.valueOf(e.getMessage()));
      }
      if (keyspace.shardOfSlot(slot).isContended()) { // the lock is not fair
        LockSupport.parkNanos(HANDOVER_NANOS);
      }
    }
    return at.slot > at.last ? 0 : (mark << MARK_SHIFT) | (at.bucket << SLOT_BITS) | at.slot;
  }

  /** Under the slot's lock, this means that all its keys are here. */
  private boolean serves(int slot) {
    return cluster == null || (cluster.view().serves(slot) && cluster.hasMajority());
  }

  /** How far a page has come. */
  private final class Position {
    final Reader reader;
    final int last = lastSlot();
    int slot;
    long bucket;

    Position(long cursor, Reader reader) {
      this.reader = reader;
      slot = slotOf(cursor);
      bucket = Integer.toUnsignedLong((int) (cursor >>> SLOT_BITS));
    }

    boolean goesOn() {
      return slot <= last && serves(slot);
    }

    void step() {
      int shard = keyspace.shardIndexOfSlot(slot);
      Partition partition = keyspace.shard(shard).partition(database);
      Entry entry = new Entry();
      PartitionScanner.Visitor visitor = key -> visit(Objects.requireNonNull(partition), key);
      reader.now = clock.millis();
      long until = reader.work + STEP;
      ColdKeys cold = partition != null ? partition.cold() : null;
      boolean readsDisk = cold != null && cold.absent() > 0;
      int bucketWork = readsDisk ? DISK_READ : 1;
      BooleanSupplier wantsMore =
          () -> {
            reader.work += bucketWork;
            return reader.work < until;
          };
      while (reader.work < until && goesOn() && keyspace.shardIndexOfSlot(slot) == shard) {
        if (partition == null || partition.slotSize(slot) == 0) {
          bucket = 0;
          reader.work++;
        } else {
          bucket = partition.scanner().scanOnce(slot, bucket, entry, visitor, wantsMore);
          reader.work += bucketWork;
        }
        slot += bucket == 0 ? 1 : 0;
      }
    }

    private void visit(Partition partition, Entry key) {
      reader.work += 1 + key.keyLength() / BYTES_A_UNIT;
      if (key.expireAt() > reader.now
          && pattern.matches(ByteBuffer.wrap(key.keyBytes()), key.keyOffset(), key.keyLength())
          && permission.allows(key.keyBytes(), key.keyOffset(), key.keyLength())) {
        reader.visit(partition, key);
      }
    }
  }
}
