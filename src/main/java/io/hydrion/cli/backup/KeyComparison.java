package io.hydrion.cli.backup;

import io.hydrion.cli.backup.ChangedKeys.Key;
import io.hydrion.persistence.rdb.encoding.RdbFormatException;
import io.hydrion.protocol.RespReader.ReplyError;
import io.hydrion.tool.ValueLength;
import io.hydrion.util.ByteKey;
import io.hydrion.util.Bytes;
import io.hydrion.util.SeededHash;
import io.hydrion.util.text.Printable;
import io.hydrion.util.time.Clock;
import java.io.Closeable;
import java.io.IOException;
import java.util.ArrayDeque;
import java.util.ArrayList;
import java.util.Arrays;
import java.util.Deque;
import java.util.List;
import java.util.Map;
import java.util.TreeMap;
import org.jspecify.annotations.Nullable;

/**
 * Compares the keys of one source primary with the target, while clients write to the source. It
 * drives that primary's {@link ShardFollower}, and throws if a key differs. Belongs to the
 * follower's thread, but any thread may close it.
 */
final class KeyComparison implements Closeable {
  /*
   * A scan compares each key once, and each key that is written later is compared again. To compare
   * a page of keys, we advance the follower to the source's replication offset, and read them on
   * both sides at once. A key that was written since the offset was read may seem to differ. It is
   * then read again in one transaction with the offset, which is exact.
   *
   * A DUMP of a large key stalls the source, and would not fit into the pause of the switch. So when
   * a large key changes, only its length and its expiry time are compared again.
   */

  /**
   * Keys that expire within this time are treated as already expired, because source and target are
   * queried at different moments.
   */
  private static final long HORIZON_MILLIS = 2000;

  private static final int PAGE_KEYS = 1000;

  /** About how many bytes of values a page has. */
  private static final int PAGE_BYTES = 2 << 20;

  private static final int LARGE_BYTES = 64 * 1024;

  /** The follower has caught up if it reaches the source's offset within this time. */
  private static final long CAUGHT_UP_MILLIS = 250;

  private static final int ROUNDS = 3;
  private static final int SHOWN_MAX = 10;
  private static final String DUMP = "DUMP";
  private static final String VECTOR_SET = "vectorset";

  /** A key, and the command whose replies are compared. */
  private record Probe(Key key, String command) {}

  /** A database to scan, on a node of the target, or on the source if that is null. */
  private record Scan(int database, @Nullable Member targetNode) {}

  private final Deployment deployment;
  private final ShardFollower follower;
  private final ReplicationLink.Peer peer;
  private final SourceNode source;
  private final CommandRouter target;
  private final ChangedKeys changed;
  private final Progress progress;
  private final Clock clock;
  private final Deque<Scan> scans = new ArrayDeque<>();
  private String cursor = "0";
  private int scanCount = PAGE_KEYS / 10;
  private long dumpedBytes;
  private boolean hasCaughtUp;
  private long scanned;
  private int differences;

  /** The first {@link VectorUpdates#calls}; null for Hydrion, which propagates every VADD. */
  private @Nullable String firstVectorCalls;

  /** Null until a client sends a VADD, because MONITOR slows the source down. */
  private volatile @Nullable VectorUpdates vectors;

  KeyComparison(Deployment deployment, ShardFollower follower, Progress progress)
      throws IOException {
    this.deployment = deployment;
    this.follower = follower;
    this.progress = progress;
    clock = progress.clock();
    target = follower.router;
    changed = follower.changed;
    peer = follower.link.peer();
    source = new SourceNode(deployment, peer.node());
  }

  /** Replays the writes that have piled up, and begins the scan. */
  void begin() throws IOException {
    SourceNode.retriable(() -> source.client.attempt("CLIENT", "NO-TOUCH", "ON"));
    if (!NodeClient.text(source.call("INFO", "server")).contains("hydrion_version:")) {
      firstVectorCalls = VectorUpdates.calls(source);
    }
    follower.advanceTo(source.read(List.of()).offset(), peer);
    scanSource();
  }

  private void scanSource() throws IOException {
    changed.clear();
    scans.clear();
    cursor = "0";
    scanned = 0;
    for (int database : SourceNode.retriable(source.client::keyCounts).keySet()) {
      scans.add(new Scan(database, null));
    }
  }

  /** Compares all keys again, and also looks for keys that only the target has. */
  void scanBothSides() throws IOException {
    scanSource();
    for (Member node : target.map().primaries()) {
      for (int database : target.client(node).keyCounts().keySet()) {
        scans.add(new Scan(database, node));
      }
    }
  }

  /** The number of keys that the current scan has compared. */
  long scanned() {
    return scanned;
  }

  boolean hasScanned() {
    return scans.isEmpty();
  }

  /** Whether the scan is over, and the target keeps up with the source's writes. */
  boolean isReady() {
    return hasScanned() && hasCaughtUp;
  }

  /** The number of written keys that have not been compared again. */
  long uncompared() {
    return changed.size() + changed.overflows();
  }

  /** Replays the latest writes and compares some keys; returns whether more are waiting. */
  boolean step() throws IOException {
    boolean isScanning = !scans.isEmpty();
    catchUp();
    if (isScanning) {
      scanPage();
    }
    if (!isScanning || changed.size() >= PAGE_KEYS) {
      compareChanged();
    }
    watchVectors();
    return !scans.isEmpty() || changed.size() >= PAGE_KEYS;
  }

  /**
   * Replays all writes so far, and compares their keys for at most the given time. While vectors
   * are updated, it compares all of them, since the comparison also repairs vector sets.
   */
  void settle(long millis) throws IOException {
    long began = clock.monotonicMillis();
    catchUp();
    for (int left = changed.size();
        left > 0 && (vectors != null || clock.monotonicMillis() - began < millis); ) {
      left = Math.min(left - Math.max(1, compareChanged()), changed.size());
    }
    watchVectors();
  }

  private void watchVectors() throws IOException {
    if (vectors != null) {
      if (changed.overflows() > 0) {
        scanSource();
      }
    } else if (firstVectorCalls != null && !firstVectorCalls.equals(VectorUpdates.calls(source))) {
      progress.say(
          "%s gets VADD commands, so the import watches it with MONITOR."
              .formatted(source.client.address));
      VectorUpdates updates =
          new VectorUpdates(source, new SourceNode(deployment, peer.node()), follower);
      vectors = updates;
      updates.begin();
      scanSource(); // any vector set may have changed unnoticed
    }
  }

  // ---- advancing the follower

  private void catchUp() throws IOException {
    readAndAdvance(List.of());
  }

  /** Runs commands on the source, and brings the target to the state that their replies show. */
  private List<?> readAndAdvance(List<Object[]> commands) throws IOException {
    VectorUpdates updates = vectors;
    List<Object[]> all = new ArrayList<>(commands);
    if (updates != null) {
      all.add(updates.marker());
    }
    SourceNode.Moment moment = source.read(all);
    long began = clock.monotonicMillis();
    follower.advanceTo(moment.offset(), peer);
    if (!changed.isValid()) {
      throw new RetryException("the source has swapped or dropped a database");
    } else if (updates != null) {
      updates.replay();
    }
    hasCaughtUp = clock.monotonicMillis() - began <= CAUGHT_UP_MILLIS;
    return moment.replies();
  }

  // ---- choosing keys

  private void scanPage() throws IOException {
    Scan scan = scans.getFirst();
    Object[] words = {"SCAN", cursor, "COUNT", scanCount};
    List<?> page;
    if (scan.targetNode == null) {
      source.select(scan.database);
      page = NodeClient.list(source.call(words));
    } else {
      NodeClient node = target.client(scan.targetNode);
      node.select(scan.database);
      page = NodeClient.list(node.call(words));
    }
    List<Probe> probes = new ArrayList<>();
    for (Object each : NodeClient.list(page.getLast())) {
      byte[] name = NodeClient.bytes(each);
      if (follower.link.slots.get(ShardMap.slot(name))) {
        probes.add(new Probe(new Key(scan.database, new ByteKey(name)), DUMP));
      }
    }
    dumpedBytes = 1;
    confirm(compare(scan.database, probes));
    scanned += probes.size();
    long fitting = (long) scanCount * PAGE_BYTES / dumpedBytes;
    scanCount = Math.clamp(fitting, 1, Math.min(2 * scanCount, PAGE_KEYS));
    cursor = NodeClient.text(page.getFirst());
    if (cursor.equals("0")) {
      scans.removeFirst();
    }
  }

  /** Compares a page of the changed keys, and returns how many it had. */
  private int compareChanged() throws IOException {
    Map<Integer, List<Key>> byDatabase = new TreeMap<>();
    for (Key key : changed.take(PAGE_KEYS)) {
      byDatabase.computeIfAbsent(key.database(), number -> new ArrayList<>()).add(key);
    }
    int count = 0;
    for (Map.Entry<Integer, List<Key>> each : byDatabase.entrySet()) {
      List<Probe> probes = probes(each.getKey(), each.getValue());
      count += probes.size();
      List<Probe> different = compare(each.getKey(), probes);
      if (!different.isEmpty()) {
        catchUp();
      }
      // A key that has changed again will have another turn.
      different.removeIf(probe -> changed.contains(probe.key));
      confirm(different);
    }
    return count;
  }

  /** Decides how to compare changed keys, and puts back those that do not fit into a page. */
  private List<Probe> probes(int database, List<Key> keys) throws IOException {
    Object[] sizes = ask(database, keys, "MEMORY", "USAGE");
    VectorUpdates updates = vectors;
    List<Probe> probes = new ArrayList<>();
    List<Key> large = new ArrayList<>();
    long bytes = 0;
    for (int i = 0; i < sizes.length; i++) {
      Key key = keys.get(i);
      long size = sizes[i] instanceof Long number ? number : 0;
      if (size > LARGE_BYTES) {
        large.add(key);
      } else if (bytes < PAGE_BYTES) {
        bytes += size;
        probes.add(new Probe(key, DUMP));
        if (updates != null) {
          updates.forget(key);
        }
      } else {
        changed.add(key);
      }
    }
    Object[] types = ask(database, large, "TYPE");
    for (int i = 0; i < types.length; i++) {
      String type = NodeClient.text(types[i]);
      Key key = large.get(i);
      if (updates != null && type.equals(VECTOR_SET) && updates.isReplaced(key)) {
        confirm(List.of(new Probe(key, DUMP)));
      } else {
        probes.add(new Probe(key, lengthCommand(type)));
      }
    }
    return probes;
  }

  private static String lengthCommand(String type) {
    ValueLength length = ValueLength.BY_TYPE.get(type);
    return length != null ? length.command() : type.equals(VECTOR_SET) ? "VCARD" : "EXISTS";
  }

  /** Runs a command for each key on the target, and returns the replies. */
  private Object[] ask(int database, List<Key> keys, Object... command) throws IOException {
    Object[] replies = new Object[keys.size()];
    follower.inDatabase(
        database,
        () -> {
          for (int i = 0; i < replies.length; i++) {
            int at = i;
            Object[] words = Arrays.copyOf(command, command.length + 1);
            words[command.length] = keys.get(i).bytes();
            target.add(database, keys.get(i).bytes(), reply -> replies[at] = reply, words);
          }
        });
    return replies;
  }

  // ---- comparing

  /** Returns the probes whose keys differ, or were written while they were compared. */
  private List<Probe> compare(int database, List<Probe> probes) throws IOException {
    Digests expected = new Digests(probes.size(), clock.millis() + HORIZON_MILLIS);
    source.select(database);
    List<Object[]> commands = commands(probes);
    source.send(commands);
    Digests found = readTarget(database, probes, expected.horizon);
    source.receive(commands, expected::accept);
    List<Probe> different = new ArrayList<>();
    for (int i = 0; i < probes.size(); i++) {
      if (found.get(i) != expected.get(i)) {
        different.add(probes.get(i));
      }
    }
    return different;
  }

  /** Returns two commands for each probe: its own, and the one for the expiry time. */
  private static List<Object[]> commands(List<Probe> probes) {
    List<Object[]> commands = new ArrayList<>(2 * probes.size());
    for (Probe probe : probes) {
      commands.add(new Object[] {probe.command, probe.key.bytes()});
      commands.add(new Object[] {"PEXPIRETIME", probe.key.bytes()});
    }
    return commands;
  }

  private Digests readTarget(int database, List<Probe> probes, long horizon) throws IOException {
    Digests digests = new Digests(probes.size(), horizon);
    List<Object[]> commands = commands(probes);
    follower.inDatabase(
        database,
        () -> {
          for (int i = 0; i < commands.size(); i++) {
            int at = i;
            byte[] key = probes.get(i / 2).key.bytes();
            target.attempt(
                database, key, "WRONGTYPE", reply -> digests.accept(reply, at), commands.get(i));
          }
        });
    return digests;
  }

  /** Throws if any of the keys differs at one replication offset, after printing the first few. */
  private void confirm(List<Probe> probes) throws IOException {
    for (Probe probe : probes) {
      if (differences < SHOWN_MAX && !isSame(probe)) {
        differences++;
        progress.say(
            "Differs: the key %s in database %s"
                .formatted(
                    Printable.abbreviate(Bytes.string(probe.key.bytes()), 200),
                    probe.key.database()));
      }
    }
    if (differences > 0) {
      throw new TransferException(
          "the comparison has found keys that differ. Has a client written to the target?");
    }
  }

  /** Compares a key exactly. It has a few rounds, since the clocks may disagree on an expiry. */
  private boolean isSame(Probe probe) throws IOException {
    int database = probe.key.database();
    byte[] key = probe.key.bytes();
    List<Object[]> commands = commands(List.of(probe));
    commands.add(new Object[] {"TYPE", key});
    for (int round = 0; round < ROUNDS; round++) {
      Digests expected = new Digests(1, clock.millis() + HORIZON_MILLIS);
      source.select(database);
      List<?> replies = readAndAdvance(commands);
      expected.accept(replies.get(0), 0);
      expected.accept(replies.get(1), 1);
      if (readTarget(database, List.of(probe), expected.horizon).get(0) == expected.get(0)) {
        return true;
      } else if (replies.get(2).equals(VECTOR_SET) && replies.get(0) instanceof byte[] dump) {
        // Redis does not propagate all changes of a vector set, so it is copied again.
        Object[] restore = {
          "RESTORE", key, Math.max(0, (Long) replies.get(1)), dump, "ABSTTL", "REPLACE"
        };
        follower.inDatabase(database, () -> target.write(database, ShardMap.slot(key), restore));
        return true;
      }
    }
    return false;
  }

  /** Reduces the replies to {@link #commands} to a hash for each probe. */
  private final class Digests {
    final long horizon;
    private final long[] numbers;
    private @Nullable RdbFormatException failure;

    Digests(int probes, long horizon) {
      this.horizon = horizon;
      numbers = new long[2 * probes];
    }

    void accept(@Nullable Object reply, int index) {
      if (reply instanceof byte[] dump) {
        dumpedBytes += dump.length;
        try {
          numbers[index] = ValueDigest.of(dump, horizon);
        } catch (RdbFormatException e) {
          failure = e;
        }
      } else {
        numbers[index] =
            reply instanceof Long number ? number : reply instanceof ReplyError ? -1 : 0;
      }
    }

    /** The hash of a key's value and expiry time; 0 if the key is gone. */
    long get(int probe) throws TransferException {
      if (failure != null) {
        throw new TransferException("a value cannot be compared: " + failure.getMessage(), failure);
      }
      long value = numbers[2 * probe];
      long expiry = numbers[2 * probe + 1];
      return value == 0 || (expiry != -1 && expiry <= horizon) ? 0 : SeededHash.of(value) + expiry;
    }
  }

  @Override
  public void close() {
    source.close();
    VectorUpdates updates = vectors;
    if (updates != null) {
      updates.close();
    }
  }
}
