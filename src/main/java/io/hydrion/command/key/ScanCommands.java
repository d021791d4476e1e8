package io.hydrion.command.key;

import static io.hydrion.execution.CommandDefinition.row;
import static io.hydrion.protocol.spec.CommandFlags.*;

import io.hydrion.command.MatchPattern;
import io.hydrion.command.ScanOptions;
import io.hydrion.execution.CommandDefinition;
import io.hydrion.execution.Request;
import io.hydrion.memory.NoMemoryException;
import io.hydrion.protocol.CommandError;
import io.hydrion.protocol.RespWriter;
import io.hydrion.protocol.spec.ScatterPolicy.Merge;
import io.hydrion.protocol.spec.ScatterPolicy.Target;
import io.hydrion.store.Entry;
import io.hydrion.store.Keyspace;
import io.hydrion.store.Partition;
import io.hydrion.store.Shard;
import io.hydrion.util.Slots;
import java.util.List;
import org.jspecify.annotations.Nullable;

/** SCAN, KEYS and RANDOMKEY. They lock one shard at a time, and only for a few keys at once. */
public final class ScanCommands {
  public static final List<CommandDefinition> TABLE =
      List.of(
          row("KEYS", 2, "generic", "1.0.0", READONLY | ALL_SHARDS, "pattern")
              .acl("keyspace", "dangerous")
              .tips("request_policy:all_shards", "nondeterministic_output_order")
              .ignoresValues()
              .scatter(Target.PRIMARIES, Merge.CONCATENATE)
              .complexity("O(N), N = keys of the database")
              .summary("Lists the keys that match a glob pattern.")
              .run(ScanCommands::keys),
          row("RANDOMKEY", 1, "generic", "1.0.0", READONLY | ALL_SHARDS)
              .tips(
                  "request_policy:all_shards", "response_policy:special", "nondeterministic_output")
              .ignoresValues()
              .scatter(Target.PRIMARIES, Merge.RANDOM)
              .complexity("O(1)")
              .summary("Returns a random key.")
              .run(ScanCommands::randomKey),
          row("SCAN", -2, "generic", "2.8.0", READONLY)
              .syntax("cursor [MATCH pattern] [COUNT count] [TYPE type]^6.0.0")
              .tips("nondeterministic_output", "request_policy:special", "response_policy:special")
              .ignoresValues()
              .scatter(Target.CURSOR_OWNER, Merge.FIRST)
              .complexity("O(1) per call, O(N) for a full iteration, N = keys")
              .summary("Iterates over the keys of the database.")
              .history("6.0.0", "option TYPE")
              .run(ScanCommands::scan));

  /*
   * A cursor of SCAN is the hash slot (14 bits) below the cursor within the slot's table, so 0 is
   * the start. A slot is walked to its end before the next one begins; a slot that is empty counts
   * for nothing, so a small database is walked in one call, as in Redis.
   */
  static final int SLOT_BITS = 14;

  /** The maximum number of buckets that a call scans per requested key. */
  private static final int BUCKETS_PER_KEY = 10;

  /** How many keys or tables to scan before the lock is released for a moment. */
  private static final int KEYS_PER_LOCK = 512;

  /** A slot with at most this many keys is scanned in one step, instead of bucket by bucket. */
  private static final int WHOLE_SLOT_MAX = 16;

  /** How often RANDOMKEY draws again after an expired key. */
  private static final int RANDOM_TRIES = 100;

  private ScanCommands() {}

  private static void keys(Request request, RespWriter out) {
    MatchPattern pattern = new MatchPattern();
    pattern.set(request.bytes(1), request.offset(1), request.length(1));
    KeyFilter filter = new KeyFilter(request, false);
    filter.match(pattern);
    if (!pattern.hasWildcard()) {
      keyNamed(request, filter);
    } else if (!walk(request, filter)) {
      throw new CommandError(NoMemoryException.WORK_ERROR);
    }
    filter.found().writeTo(out);
  }

  /** Passes the key with exactly the pattern's name to the filter. */
  private static void keyNamed(Request request, KeyFilter filter) {
    Keyspace keyspace = request.keyspace();
    Entry entry =
        request
            .walker()
            .key(request.bytes(1), request.offset(1), request.length(1), keyspace.seed());
    Shard shard = keyspace.shardOfSlot(entry.slot());
    request.locks().beginStep(shard.index());
    try {
      Partition partition = shard.partition(request.db().index());
      if (partition != null && partition.find(entry)) {
        filter.visit(entry);
      }
    } finally {
      request.locks().endStep(shard.index());
    }
  }

  /**
   * Passes all keys in the selected slots to the filter; false when the filter was full before the
   * end.
   */
  private static boolean walk(Request request, KeyFilter filter) {
    Keyspace keyspace = request.keyspace();
    int slot = filter.firstSlot();
    while (slot <= filter.lastSlot()) {
      Shard shard = keyspace.shardOfSlot(slot);
      int end = Math.min(filter.lastSlot() + 1, shard.firstSlot() + shard.slots());
      request.locks().beginStep(shard.index());
      try {
        Partition partition = shard.partition(request.db().index());
        if (partition == null || partition.size() == 0) {
          slot = end;
          continue;
        }
        for (long until = filter.visited() + KEYS_PER_LOCK;
            slot < end && filter.visited() < until;
            slot++) {
          partition.scanner().forEach(slot, request.walker(), filter);
          if (filter.isFull()) {
            return false;
          }
        }
      } finally {
        request.locks().endStep(shard.index());
      }
    }
    return true;
  }

  private static void randomKey(Request request, RespWriter out) {
    Keyspace keyspace = request.keyspace();
    Entry entry = request.walker();
    byte[] drawn = null;
    for (int i = 0; i < RANDOM_TRIES; i++) {
      Shard shard = randomShard(request);
      if (shard == null) {
        out.nil();
        return;
      }
      request.locks().beginStep(shard.index());
      try {
        Partition partition = shard.partition(request.db().index());
        if (partition != null && partition.scanner().random(entry, request.random())) {
          byte[] key = entry.copyKey();
          entry.key(key, 0, key.length, keyspace.seed());
          if (!keyspace.isHidden(entry.slot()) && request.db().peek(entry)) {
            out.bulk(key);
            return;
          }
          boolean isHere = !keyspace.isHidden(entry.slot()) && partition.find(entry);
          // The key has expired, but CLIENT PAUSE prevents its deletion.
          drawn = isHere ? key : null;
        }
      } finally {
        request.locks().endStep(shard.index());
      }
    }
    anyKey(request, out, drawn);
  }

  /** A random shard, weighted by its number of keys; null when there are no keys. */
  private static @Nullable Shard randomShard(Request request) {
    Keyspace keyspace = request.keyspace();
    int[] sizes = new int[keyspace.shardCount()];
    long sum = 0;
    for (int i = 0; i < sizes.length; i++) {
      sizes[i] = keyspace.size(i, request.db().index());
      sum += sizes[i];
    }
    if (sum == 0) {
      return null;
    }
    long rank = request.random().nextLong(sum);
    int shard = 0;
    while (rank >= sizes[shard]) {
      rank -= sizes[shard++];
    }
    return keyspace.shard(shard);
  }

  /**
   * The fallback for RANDOMKEY when nearly all keys have expired: replies with the first unexpired
   * key after a random slot.
   *
   * @param otherwise the key to return if none is found, or null
   */
  private static void anyKey(Request request, RespWriter out, byte @Nullable [] otherwise) {
    int start = request.random().nextInt(Slots.COUNT);
    KeyFilter filter = new KeyFilter(request, false);
    filter.limitTo(1);
    filter.slots(start, Slots.COUNT - 1);
    if (walk(request, filter)) {
      filter.slots(0, start - 1);
      walk(request, filter);
    }
    if (filter.found().count() == 0 && otherwise != null) {
      out.bulk(otherwise);
    } else {
      filter.found().writeOneTo(out);
    }
  }

  private static void scan(Request request, RespWriter out) {
    ScanOptions options = new ScanOptions(request, ScanOptions.Of.KEYS, 1);
    options.checkCursor();
    options.read();
    KeyFilter filter = new KeyFilter(request, true);
    filter.match(options.pattern());
    String type = options.type();
    if (type != null) {
      filter.type(type);
    }
    replyPage(request, out, filter, options.cursor(), options.count());
  }

  /** Continues a SCAN from a cursor, and replies with the next cursor and the keys found. */
  static void replyPage(Request request, RespWriter out, KeyFilter filter, long cursor, int count) {
    long next = scan(request, filter, cursor, count);
    if (filter.isFull()) {
      throw new CommandError(NoMemoryException.WORK_ERROR);
    }
    out.array(2);
    out.bulk(Long.toUnsignedString(next));
    filter.found().writeTo(out);
  }

  /** Continues a SCAN from a cursor, and returns the next cursor, or 0 at the end. */
  static long scan(Request request, KeyFilter filter, long from, int count) {
    Keyspace keyspace = request.keyspace();
    int slot = (int) from & Slots.COUNT - 1;
    long bucket = from >>> SLOT_BITS;
    if (slot < filter.firstSlot()) {
      slot = filter.firstSlot();
      bucket = 0;
    }
    long bucketsLeft = (long) count * BUCKETS_PER_KEY;
    while (slot <= filter.lastSlot()) {
      Shard shard = keyspace.shardOfSlot(slot);
      int end = Math.min(filter.lastSlot() + 1, shard.firstSlot() + shard.slots());
      request.locks().beginStep(shard.index());
      try {
        Partition partition = shard.partition(request.db().index());
        if (partition == null || partition.size() == 0) {
          slot = end;
          bucket = 0;
          continue;
        }
        for (int held = 0; held < KEYS_PER_LOCK && slot < end; held++) {
          if (filter.mayMatchIn(partition, slot)) {
            if (filter.visited() >= count
                || bucketsLeft-- == 0
                || filter.found().bytes() > ScanOptions.REPLY_BYTES) {
              return bucket << SLOT_BITS | slot;
            }
            if (bucket == 0
                && partition.slotSize(slot) <= Math.min(WHOLE_SLOT_MAX, count - filter.visited())) {
              held += partition.slotSize(slot);
              partition.scanner().forEach(slot, request.walker(), filter);
            } else {
              bucket = partition.scanner().scan(slot, bucket, request.walker(), filter);
            }
            filter.removeExpired();
          } else {
            bucket = 0;
          }
          slot += bucket == 0 ? 1 : 0;
        }
      } finally {
        request.locks().endStep(shard.index());
      }
    }
    return 0;
  }
}
