package io.hydrion.cli.backup;

import io.hydrion.persistence.rdb.FunctionDump;
import io.hydrion.persistence.rdb.encoding.RdbFormatException;
import io.hydrion.util.ByteKey;
import io.hydrion.util.Bytes;
import io.hydrion.util.text.Printable;
import java.io.IOException;
import java.util.ArrayList;
import java.util.HashSet;
import java.util.List;
import java.util.Set;
import java.util.stream.IntStream;

/**
 * Compares all keys, expiry times and functions of two deployments, and copies what replication
 * leaves out: changes of vector sets, and of a cluster's functions. Belongs to one thread.
 */
final class Verification {
  /**
   * Keys that expire within this time are treated as already expired, because source and target are
   * queried at different moments.
   */
  private static final long HORIZON_MILLIS = 2000;

  private static final int ROUNDS = 3;
  private static final int SHOWN_MAX = 10;

  /** Waits until the target has caught up with the source, or throws to abort the comparison. */
  interface CatchUp {
    void run() throws IOException;
  }

  private final CommandRouter source;
  private final CommandRouter target;
  private final CatchUp catchUp;
  private final Progress progress;
  private long compared;
  private long differences;

  Verification(CommandRouter source, CommandRouter target, CatchUp catchUp, Progress progress) {
    this.source = source;
    this.target = target;
    this.catchUp = catchUp;
    this.progress = progress;
  }

  long compared() {
    return compared;
  }

  /**
   * Compares source and target, prints the first few differences, and returns their total number.
   */
  long run() throws IOException {
    for (int database : source.databases()) {
      source.scan(
          database,
          keys -> {
            compare(database, keys);
            compared += keys.size();
            progress.update(() -> "Compared " + compared + " keys");
          });
    }
    for (int database : target.databases()) {
      target.scan(database, keys -> compare(database, lackedBySource(database, keys)));
    }
    compareFunctions();
    return differences;
  }

  private List<byte[]> lackedBySource(int database, List<byte[]> keys) throws IOException {
    List<byte[]> lacked = new ArrayList<>();
    for (byte[] key : keys) {
      source.add(
          database,
          key,
          exists -> {
            if (Long.valueOf(0).equals(exists)) {
              lacked.add(key);
            }
          },
          "EXISTS",
          key);
    }
    source.flush();
    return lacked;
  }

  /**
   * Compares the given keys. A difference is reported only if it persists over several rounds,
   * because a deletion may still be in flight.
   */
  private void compare(int database, List<byte[]> keys) throws IOException {
    List<byte[]> different = keys;
    for (int round = 0; round < ROUNDS && !different.isEmpty(); round++) {
      if (round > 0) {
        catchUp.run();
      }
      if (round == ROUNDS - 1) {
        copyVectorSets(database, different);
      }
      long horizon = progress.clock().millis() + HORIZON_MILLIS;
      long[] expected = digests(source, database, different, horizon);
      long[] found = digests(target, database, different, horizon);
      different =
          IntStream.range(0, found.length)
              .filter(i -> found[i] != expected[i])
              .mapToObj(different::get)
              .toList();
    }
    for (byte[] key : different) {
      differs(
          "the key " + Printable.abbreviate(Bytes.string(key), 200) + " in database " + database);
    }
  }

  /**
   * Copies those of the keys that are vector sets from the source again. Redis does not propagate a
   * VADD that changes an existing element, so its replication stream cannot make them equal.
   */
  private void copyVectorSets(int database, List<byte[]> keys) throws IOException {
    for (byte[] key : keys) {
      int slot = ShardMap.slot(key);
      NodeClient node = source.client(source.map().owner(slot));
      node.select(database);
      if (NodeClient.text(node.call("TYPE", key)).equals("vectorset")
          && node.call("PEXPIRETIME", key) instanceof Long expiry
          && node.call("DUMP", key) instanceof byte[] dump) {
        target.write(
            database, slot, "RESTORE", key, Math.max(0, expiry), dump, "ABSTTL", "REPLACE");
      }
    }
    target.flush();
  }

  /** A hash of each key's value and expiry time; 0 for one that is gone. */
  private static long[] digests(CommandRouter of, int database, List<byte[]> keys, long horizon)
      throws IOException {
    long[] values = new long[keys.size()];
    long[] expiries = new long[keys.size()];
    try {
      for (int i = 0; i < values.length; i++) {
        int at = i;
        byte[] key = keys.get(i);
        of.add(
            database,
            key,
            dump -> values[at] = ValueDigest.of(NodeClient.bytes(dump), horizon),
            "DUMP",
            key);
        of.add(
            database,
            key,
            time -> expiries[at] = time instanceof Long millis ? millis : 0,
            "PEXPIRETIME",
            key);
      }
      of.flush();
    } catch (RdbFormatException e) {
      throw new TransferException("a value cannot be compared: " + e.getMessage(), e);
    }
    for (int i = 0; i < values.length; i++) {
      boolean isGone = values[i] == 0 || (expiries[i] != -1 && expiries[i] <= horizon);
      values[i] = isGone ? 0 : values[i] + expiries[i];
    }
    return values;
  }

  private void compareFunctions() throws IOException {
    Set<ByteKey> codes = new HashSet<>();
    Set<String> names = new HashSet<>();
    for (NodeClient node : source.primaries()) {
      for (byte[] code : node.functions()) {
        codes.add(new ByteKey(code));
        names.add(Destination.libraryName(code));
      }
    }
    for (NodeClient node : target.primaries()) {
      // A Hydrion cluster keeps its functions in its topology, so their changes are not replicated.
      if (source.map().isCluster() && codes.size() == names.size() && !has(node, codes, names)) {
        byte[] dump = FunctionDump.of(codes.stream().map(ByteKey::bytes).toList());
        node.call("FUNCTION", "RESTORE", dump, "FLUSH");
      }
      if (!has(node, codes, names)) {
        differs("the functions");
        return;
      }
    }
  }

  /** Whether a node has one of the given libraries for each name, and no others. */
  private static boolean has(NodeClient node, Set<ByteKey> codes, Set<String> names)
      throws IOException {
    List<ByteKey> found = node.functions().stream().map(ByteKey::new).toList();
    return found.size() == names.size() && codes.containsAll(found);
  }

  private void differs(String what) {
    if (++differences <= SHOWN_MAX) {
      progress.say("Differs: " + what);
    }
  }
}
