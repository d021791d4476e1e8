package io.hydrion.execution;

import io.hydrion.protocol.CommandBatch;
import io.hydrion.protocol.RespDecoder;
import io.hydrion.protocol.spec.CommandSpec;
import io.hydrion.protocol.spec.CommandTable;
import io.hydrion.store.KeyPrefetcher;
import io.hydrion.store.Keyspace;
import io.hydrion.store.index.HashTablePrefetcher;
import io.hydrion.util.Bytes;
import io.hydrion.util.SeededHash;
import io.hydrion.util.Slots;
import org.jspecify.annotations.Nullable;

/**
 * Scans a batch before it runs: finds each command, hashes its keys, and reads the memory that
 * their lookups will read. With random keys most of a command's cost is waiting for memory, and the
 * waits of a batch overlap when all reads are issued together. Belongs to a worker.
 */
public final class Prefetch {
  /** The most keys to prefetch; more would evict each other from the L1 cache. */
  private static final int KEYS_MAX = 1024;

  private static final int FIRST_SCRIPT_KEY = 3;
  private static final int INITIAL_ARGUMENTS = 2048;

  private final CommandTable table;
  private final Keyspace keyspace;
  private final KeyPrefetcher keyPrefetcher;
  private final @Nullable CommandSpec[] commands = new CommandSpec[CommandBatch.COMMANDS_MAX];
  private int[] slots = new int[INITIAL_ARGUMENTS];
  private int[] hashes = new int[INITIAL_ARGUMENTS];
  private final int[] touchSlots = new int[KEYS_MAX];
  private final int[] touchHashes = new int[KEYS_MAX];
  private final long[] prefetchElements = new long[KEYS_MAX];
  private final int[] elementKeys = new int[KEYS_MAX];
  private final long[] elementHashes = new long[KEYS_MAX];
  private final long[] elementPlaces = new long[KEYS_MAX];

  public Prefetch(CommandTable table, Keyspace keyspace) {
    this.table = table;
    this.keyspace = keyspace;
    keyPrefetcher = new KeyPrefetcher(keyspace, KEYS_MAX);
  }

  /** The command that a request of the batch names; null when it is unknown. */
  public @Nullable CommandSpec command(int i) {
    return commands[i];
  }

  /** The hash slots of keys at fixed positions, indexed like the batch's offsets. */
  public int[] slots() {
    return slots;
  }

  /** The hashes of keys at fixed positions, indexed like the batch's offsets. */
  public int[] hashes() {
    return hashes;
  }

  /**
   * Looks up only the first command of a batch, without prefetching, since its arguments may lie
   * outside this array.
   */
  public void findFirst(CommandBatch batch, byte[] a) {
    commands[0] = table.find(a, batch.offsets()[0], batch.lengths()[0]);
  }

  /** Follows {@link RespDecoder#reuse}, which has moved a scanned command to the front. */
  public void moveToFront(int position) {
    commands[0] = commands[position];
  }

  /** Scans a batch of commands in these bytes. */
  public void prepare(CommandBatch batch, int database, byte[] a) {
    int[] offsets = batch.offsets();
    int[] lengths = batch.lengths();
    // Resize the slot and hash arrays to match the batch's array of argument offsets.
    if (slots.length != offsets.length) {
      slots = new int[offsets.length];
      hashes = new int[offsets.length];
    }
    long seed = keyspace.seed();
    int keys = 0;
    int elements = 0;
    long lastName = 0;
    @Nullable CommandSpec command = null;
    for (int i = 0, n = batch.count(); i < n; i++) {
      int at = batch.first(i);
      // Reuse the previous lookup, since a pipeline mostly repeats one command.
      long name = shortName(a, offsets[at], lengths[at]);
      if (name != lastName || name == 0) {
        command = table.find(a, offsets[at], lengths[at]);
        lastName = name;
      }
      if (commands[i] != command) {
        commands[i] = command;
      }
      if (command != null
          && command.runsScript()
          && batch.argc(i) > FIRST_SCRIPT_KEY
          && keys < KEYS_MAX) {
        int key = at + FIRST_SCRIPT_KEY;
        // Prefetch a script's first key, unless its numkeys argument is 0.
        if (a[offsets[key - 1]] != '0') {
          touchSlots[keys] = Slots.of(a, offsets[key], lengths[key]);
          touchHashes[keys++] = (int) (SeededHash.of(a, offsets[key], lengths[key], seed) >>> 32);
        }
      }
      if (command == null || command.firstKey() == 0) {
        continue;
      }
      int argc = batch.argc(i);
      int last = command.lastKey();
      last = last < 0 ? argc + last : Math.min(last, argc - 1);
      for (int k = command.firstKey(); k <= last; k += command.keyStep()) {
        int offset = offsets[at + k];
        int length = lengths[at + k];
        int slot = Slots.of(a, offset, length);
        int hash = (int) (SeededHash.of(a, offset, length, seed) >>> 32);
        slots[at + k] = slot;
        hashes[at + k] = hash;
        if (keys == 0 || (keys < KEYS_MAX && touchHashes[keys - 1] != hash)) {
          touchSlots[keys] = slot;
          touchHashes[keys++] = hash;
        }
      }
      int element = command.element();
      if (element > 0 && element < argc && keys < KEYS_MAX) {
        elementKeys[elements] = keys - 1;
        elementHashes[elements++] =
            SeededHash.of(a, offsets[at + element], lengths[at + element], seed);
      }
    }
    if (keys > 1 || elements > 1) {
      keyPrefetcher.prefetch(database, touchSlots, touchHashes, prefetchElements, keys);

      keyspace.prefetchElements(
          HashTablePrefetcher::prefetch,
          database,
          touchSlots,
          prefetchElements,
          elementKeys,
          elementHashes,
          elementPlaces,
          elements);
    }
  }

  /**
   * Packs a command name of one to seven bytes into a long for fast comparison. Returns 0 for other
   * lengths, or if an eight-byte read would overrun the array.
   */
  private static long shortName(byte[] a, int offset, int length) {
    return length == 0 || length > 7 || offset + 8 > a.length
        ? 0
        : (Bytes.getLong(a, offset) << (8 * (8 - length))) | length;
  }
}
