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
 * Iterates page by page over this node's keys that match a pattern and that a client may read,
 * without modifying or touching them. No key is visited twice, and every key that exists throughout
 * is visited. Used by one thread at a time.
 */
public final class KeyWalk {
  public static final String MOVING = "TRYAGAIN Slots are moving, or not served";

  /**
   * The work limit of a key scan per acquisition of a shard lock. Each hash bucket and each key
   * visited costs one unit.
   */
  public static final int STEP = 512;

  /**
   * A key scan charges one extra unit against its work limit for every this many bytes that it
   * processes.
   */
  public static final int BYTES_PER_UNIT = 256;

  /** The cost of one disk read against a key scan's work limit, where visiting a key costs 1. */
  public static final int DISK_READ = 64;

  /**
   * In a sharded cluster, a step may exceed its work limit by this much to finish its slot. It then
   * sees all or nothing of each transaction.
   */
  private static final int SLOT_WORK_MAX = 64 * STEP;

  /*
   * From the lowest bits up, a cursor holds the slot, a fingerprint of the hash seed, and a 32-bit
   * bucket. The fingerprint is needed because a bucket is meaningless on another node or after a
   * restart.
   */
  private static final int SLOT_BITS = 14;
  private static final int MARK_BITS = 17;
  private static final int BUCKET_SHIFT = SLOT_BITS + MARK_BITS;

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
   * Creates the walk and checks the user's ACL permissions. SCAN permission is required, because
   * the cursor reveals as much as SCAN does.
   *
   * @param command keys on which the user may not run this command are skipped
   */
  public KeyWalk(Request request, byte[] glob, String command, @Nullable Cluster cluster) {
    this(request, request.db().index(), glob, command, cluster);
  }

  /** Creates a walk over another database than the client's. */
  public KeyWalk(
      Request request, int database, byte[] glob, String command, @Nullable Cluster cluster) {
    this.cluster = cluster;
    pattern.set(glob, 0, glob.length);
    keyspace = request.keyspace();
    this.database = database;
    clock = request.clock();
    Authorization.keysOf(request, "scan", database);
    permission = Authorization.keysOf(request, command, database);
    mark = (SeededHash.of(Bytes.EMPTY, 0, 0, keyspace.seed()) >>> (Long.SIZE - MARK_BITS)) | 1;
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

  /** The slot after the last one of which a page has read anything, given the page's cursor. */
  public int endOfPage(long cursor) {
    return cursor == 0 ? lastSlot() + 1 : slotOf(cursor) + (cursor >>> BUCKET_SHIFT == 0 ? 0 : 1);
  }

  /** The visitor for the keys of one page of a {@link KeyWalk}. */
  public abstract static class Reader {
    private long work;
    private long now;

    /**
     * Visits a key under its shard lock. The key's value may not be {@linkplain Partition#withValue
     * loaded}.
     */
    protected abstract void visit(Partition partition, Entry key);

    /**
     * Called without a lock before each step of the key walk. Returns false to end the page early.
     */
    protected boolean beforeStep() {
      return true;
    }

    /** Whether steps should finish their slots in a sharded cluster. */
    protected boolean wantsWholeSlots() {
      return false;
    }

    /**
     * Charges extra work done by this visitor against the work limit that ends the current page of
     * keys.
     */
    protected final void addWork(long units) {
      work += units;
    }

    /** The time, in milliseconds, at which the current key was found to be unexpired. */
    protected final long now() {
      return now;
    }
  }

  /**
   * Reads the page of keys at a cursor. The page ends before any slot that this node does not
   * serve. The caller must hold no lock.
   *
   * @param work the page ends after the step that reaches this many units of work
   * @return the cursor to continue from, or 0 at the end
   */
  public long read(long cursor, long work, Reader reader) {
    Position at = new Position(cursor, reader);
    if (!serves(at.slot) || (at.bucket != 0 && (cursor >>> SLOT_BITS) % (1 << MARK_BITS) != mark)) {
      throw new CommandError(MOVING);
    }
    while (reader.work < work && reader.beforeStep() && at.goesOn()) {
      int slot = at.slot;
      underLock(slot, at::step);
      // The shard lock is unfair, so pause to let waiters in.
      if (keyspace.shardOfSlot(slot).isContended()) {
        LockSupport.parkNanos(HANDOVER_NANOS);
      }
    }
    return at.slot > at.last ? 0 : (at.bucket << BUCKET_SHIFT) | (mark << SLOT_BITS) | at.slot;
  }

  /** Whether the walk would visit a key with this name, if it exists. */
  public boolean includes(byte[] key) {
    return includes(key, 0, key.length);
  }

  private boolean includes(byte[] key, int offset, int length) {
    return pattern.matches(ByteBuffer.wrap(key), offset, length)
        && permission.allows(key, offset, length);
  }

  /**
   * Visits a single key, if the walk would. The caller must hold no lock.
   *
   * @throws CommandError if this node does not serve the key's slot
   */
  public void lookUp(byte[] key, Reader reader) {
    Entry entry = new Entry().key(key, 0, key.length, keyspace.seed());
    underLock(
        entry.slot(),
        () -> {
          if (!serves(entry.slot())) {
            throw new CommandError(MOVING);
          }
          Partition partition = keyspace.shardOfSlot(entry.slot()).partition(database);
          Entry found = partition == null ? null : partition.peek(entry);
          if (found != null) {
            reader.now = clock.millis();
            visit(Objects.requireNonNull(partition), found, reader);
          }
        });
  }

  private void underLock(int slot, Runnable task) {
    try {
      keyspace.underLock(slot, task);
    } catch (TierException e) {
      throw new CommandError(String.valueOf(e.getMessage()));
    }
  }

  private void visit(Partition partition, Entry key, Reader reader) {
    reader.work += 1 + key.keyLength() / BYTES_PER_UNIT;
    if (key.expireAt() > reader.now && includes(key.keyBytes(), key.keyOffset(), key.keyLength())) {
      reader.visit(partition, key);
    }
  }

  /**
   * Whether this node serves the slot. Under the slot's shard lock, that guarantees that all its
   * keys are here.
   */
  private boolean serves(int slot) {
    return cluster == null || (cluster.view().serves(slot) && cluster.hasLease());
  }

  /** The current slot and bucket while a page of keys is read. */
  private final class Position {
    final Reader reader;
    final int last = lastSlot();
    int slot;
    long bucket;

    Position(long cursor, Reader reader) {
      this.reader = reader;
      slot = slotOf(cursor);
      bucket = Integer.toUnsignedLong((int) (cursor >>> BUCKET_SHIFT));
    }

    boolean goesOn() {
      return slot <= last && serves(slot);
    }

    void step() {
      int shard = keyspace.shardIndexOfSlot(slot);
      Partition partition = keyspace.shard(shard).partition(database);
      Entry entry = new Entry();
      PartitionScanner.Visitor visitor =
          key -> visit(Objects.requireNonNull(partition), key, reader);
      reader.now = clock.millis();
      long until = reader.work + STEP;
      int slotWork = cluster != null && reader.wantsWholeSlots() ? SLOT_WORK_MAX : 0;
      ColdKeys cold = partition != null ? partition.cold() : null;
      boolean readsDisk = cold != null && cold.absent().count() > 0;
      int bucketWork = readsDisk ? DISK_READ : 1;
      BooleanSupplier wantsMore =
          () -> {
            reader.work += bucketWork;
            return reader.work < until + slotWork;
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
  }
}
