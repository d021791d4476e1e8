package io.hydrion.table.service;

import io.hydrion.acl.Denial;
import io.hydrion.acl.User;
import io.hydrion.cluster.Cluster;
import io.hydrion.command.MatchPattern;
import io.hydrion.commandspec.Arguments;
import io.hydrion.commandspec.CommandSpec;
import io.hydrion.commandspec.WordArguments;
import io.hydrion.execution.Request;
import io.hydrion.protocol.CommandError;
import io.hydrion.protocol.Errors;
import io.hydrion.store.AggregateValue;
import io.hydrion.store.Entry;
import io.hydrion.store.Keyspace;
import io.hydrion.store.Partition;
import io.hydrion.store.ValueType;
import io.hydrion.store.arena.StoreFullException;
import io.hydrion.store.hash.HashValue;
import io.hydrion.store.policy.EvictionPolicy;
import io.hydrion.store.tier.TierException;
import io.hydrion.table.Schema;
import io.hydrion.table.data.MemoryTracker;
import io.hydrion.table.data.TableException;
import io.hydrion.table.format.FieldRows;
import io.hydrion.time.Clock;
import io.hydrion.util.Bytes;
import io.hydrion.util.SeededHash;
import io.hydrion.util.Slots;
import java.util.ArrayList;
import java.util.List;
import java.util.Objects;
import org.jspecify.annotations.Nullable;

/**
 * Reads this node's keys as rows, a page at a time, and changes nothing about them. It meets no key
 * twice, and each that exists throughout once. Used by one thread at a time.
 */
final class KeyScan {
  /** What becomes a row. */
  enum Source {
    KEYS("pttl", "name"),
    HASHES("hgetall", "__key");

    /** A key is left out unless the user may run this command on it. */
    private final String command;

    /** The column with the names of the keys. */
    final String keyColumn;

    Source(String command, String keyColumn) {
      this.command = command;
      this.keyColumn = keyColumn;
    }
  }

  /**
   * Some rows, each a key followed by fields and their values.
   *
   * @param cursor where to continue; 0: this is the end
   */
  record Page(long cursor, List<List<byte[]>> rows) {}

  static final String MOVING = "TRYAGAIN Slots are moving, or not served";

  /*
   * A cursor is the slot, above it 32 bits for the bucket, and above those a hash of the seed:
   * a bucket means nothing to another node, or after a restart.
   */
  private static final int SLOT_BITS = 14;
  private static final int MARK_SHIFT = SLOT_BITS + Integer.SIZE;

  /** How much is done under a lock. A bucket, a key, a field and 256 bytes each count as 1. */
  private static final int STEP = 512;

  private static final int STEPS_A_PAGE = 16;
  private static final int BYTES_A_UNIT = 256;
  private static final int DISK_READ = 64;

  /** What a value takes in a page besides its bytes. */
  private static final int VALUE_BYTES = 32;

  private final Source source;
  private final MatchPattern pattern = new MatchPattern();
  private final List<byte[]> fields;
  private final Keyspace keyspace;
  private final int database;
  private final Clock clock;
  private final @Nullable Cluster cluster;
  private final @Nullable User user;
  private final CommandSpec permission;
  private final long mark;

  /**
   * Checks the client's permissions.
   *
   * @param fields those that are wanted of hashes; none: all
   */
  KeyScan(
      Request request, Source source, byte[] glob, List<byte[]> fields, @Nullable Cluster cluster) {
    this.source = source;
    this.fields = fields;
    this.cluster = cluster;
    pattern.set(glob, 0, glob.length);
    keyspace = request.keyspace();
    database = request.db().index();
    clock = request.clock();
    user = request.session().isLimited() ? request.session().account() : null;
    List.of("scan", "table.scan", source.command).forEach(name -> require(request, name));
    permission = command(request, source.command);
    mark = (SeededHash.of(Bytes.EMPTY, 0, 0, keyspace.seed()) >>> (MARK_SHIFT + 1)) | 1;
  }

  /** The source that an argument names. */
  static Source source(Request request, int i) {
    if (!request.is(i, "keys") && !request.is(i, "hashes")) {
      throw new CommandError(Errors.SYNTAX);
    }
    return request.is(i, "keys") ? Source.KEYS : Source.HASHES;
  }

  private static CommandSpec command(Request request, String name) {
    return Objects.requireNonNull(request.worker().context().commands().findByOriginalName(name));
  }

  private void require(Request request, String name) {
    Arguments call = new WordArguments(List.of(name, "0"));
    if (user != null
        && user.check(command(request, name), call, database) instanceof Denial denial
        && denial.reason() != Denial.Reason.KEY) {
      throw new CommandError("NOPERM " + denial.describe(user.name(), name, ""));
    }
  }

  int firstSlot() {
    return Math.max(0, pattern.slotOfTag());
  }

  int lastSlot() {
    return pattern.slotOfTag() < 0 ? Slots.COUNT - 1 : pattern.slotOfTag();
  }

  /** The slot at which a cursor continues. */
  int slotOf(long cursor) {
    return Math.max(firstSlot(), (int) cursor & (Slots.COUNT - 1));
  }

  /**
   * The page at a cursor, which ends before any slot that this node does not serve. The caller
   * holds no lock.
   */
  Page read(long cursor, MemoryTracker memory) {
    Walk walk = new Walk(cursor, memory);
    if (!serves(walk.slot) || (walk.bucket != 0 && cursor >>> MARK_SHIFT != mark)) {
      throw TableException.refused(MOVING);
    }
    for (int i = 0;
        i < STEPS_A_PAGE && walk.done < (long) STEPS_A_PAGE * STEP && walk.goesOn();
        i++) {
      try {
        keyspace.underLock(walk.slot, walk::step);
      } catch (TierException e) {
        throw TableException.refused(String.valueOf(e.getMessage()));
      } catch (StoreFullException e) {
        throw new TableException(TableException.Reason.MEMORY, "no room for a value from disk");
      }
    }
    long next = (mark << MARK_SHIFT) | (walk.bucket << SLOT_BITS) | walk.slot;
    return new Page(walk.slot > walk.last ? 0 : next, walk.rows);
  }

  /** Under the slot's lock, this means that all its keys are here. */
  private boolean serves(int slot) {
    return cluster == null || (cluster.view().serves(slot) && cluster.hasMajority());
  }

  /** The reading of one page. */
  private final class Walk {
    final List<List<byte[]>> rows = new ArrayList<>();
    final MemoryTracker memory;
    final int last = lastSlot();
    int slot;
    long bucket;
    long done;
    long now;

    Walk(long cursor, MemoryTracker memory) {
      this.memory = memory;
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
      now = clock.millis();
      for (long until = done + STEP;
          done < until && goesOn() && keyspace.shardIndexOfSlot(slot) == shard;
          done++) {
        bucket =
            partition == null
                ? 0
                : partition.scanOnce(slot, bucket, entry, key -> visit(partition, key));
        slot += bucket == 0 ? 1 : 0;
      }
    }

    private void visit(Partition partition, Entry key) {
      done += 1 + key.keyLength() / BYTES_A_UNIT;
      if (key.expireAt() <= now
          || (source == Source.HASHES && key.type() != ValueType.HASH)
          || !pattern.matches(key.keyBytes(), key.keyOffset(), key.keyLength())
          || (user != null && user.check(permission, new KeyCall(key), database) != null)) {
        return;
      }
      List<byte[]> row = new ArrayList<>();
      row.add(copy(key.keyBytes(), key.keyOffset(), key.keyLength()));
      done += key.isCold() ? DISK_READ : 0;
      if (source == Source.KEYS) {
        describe(partition, key, row);
        rows.add(row);
      } else {
        partition.withValue(key, (in, whole) -> add((HashValue) AggregateValue.of(in, whole), row));
      }
    }

    private void describe(Partition partition, Entry key, List<byte[]> row) {
      add("type", key.typeName(), row);
      add("bytes", Long.toString(partition.bytesOf(key)), row);
      if (key.hasExpiry()) {
        add("ttl", Long.toString(Math.round((key.expireAt() - now) / 1000.0)), row);
      }
      EvictionPolicy policy = keyspace.stores().policy(database);
      long idle = policy.idleSeconds(partition.accessOf(key), now);
      if (idle >= 0) {
        add("idle", Long.toString(idle), row);
      }
    }

    private void add(String field, String value, List<byte[]> row) {
      memory.take(2L * VALUE_BYTES + field.length() + value.length());
      row.add(Bytes.of(field));
      row.add(Bytes.of(value));
    }

    private void add(HashValue hash, List<byte[]> row) {
      if (fields.isEmpty()) {
        if (hash.size() >= Schema.COLUMNS_MAX) {
          throw FieldRows.tooManyFields();
        }
        hash.forEach(
            (a, field, fieldLength, value, valueLength, expireAt) -> {
              if (expireAt > now) {
                row.add(copy(a, field, fieldLength));
                row.add(copy(a, value, valueLength));
              }
            });
      }
      for (byte[] field : fields) {
        done++;
        if (hash.find(field, 0, field.length) && hash.expireAt() > now) {
          row.add(copy(field, 0, field.length));
          row.add(copy(hash.bytes(), hash.valueOffset(), hash.valueLength()));
        }
      }
      hash.setNow(now, false, null);
      // All its fields may have expired. Those of a large hash are not counted under the lock.
      if (row.size() > 1 || hash.size() > STEP || hash.liveSize() > 0) {
        rows.add(row);
      }
    }

    private byte[] copy(byte[] a, int off, int len) {
      done += 1 + len / BYTES_A_UNIT;
      memory.take((long) VALUE_BYTES + len);
      return MemoryTracker.copy(a, off, len);
    }
  }

  /** A call whose only argument is a key. */
  private record KeyCall(Entry key) implements Arguments {
    @Override
    public byte[] bytes() {
      return key.keyBytes();
    }

    @Override
    public int offset(int i) {
      return key.keyOffset();
    }

    @Override
    public int length(int i) {
      return key.keyLength();
    }

    @Override
    public int argc() {
      return 2;
    }

    @Override
    public boolean is(int i, String word) {
      return Bytes.equalIgnoreCase(bytes(), offset(i), length(i), word);
    }

    @Override
    public boolean isLong(int i) {
      return Bytes.isLong(bytes(), offset(i), length(i));
    }

    @Override
    public long longAt(int i) {
      return Bytes.parseLong(bytes(), offset(i), length(i));
    }

    @Override
    public boolean isRedacted(int i) {
      return false;
    }
  }
}
