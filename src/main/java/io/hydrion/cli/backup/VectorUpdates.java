package io.hydrion.cli.backup;

import static java.nio.charset.StandardCharsets.ISO_8859_1;

import io.hydrion.cli.backup.ChangedKeys.Key;
import io.hydrion.protocol.RespReader.ReplyError;
import io.hydrion.util.ByteKey;
import io.hydrion.util.Bytes;
import io.hydrion.util.text.QuotedWords;
import java.io.BufferedReader;
import java.io.Closeable;
import java.io.EOFException;
import java.io.IOException;
import java.io.InputStream;
import java.io.InputStreamReader;
import java.util.ArrayList;
import java.util.HashMap;
import java.util.List;
import java.util.Map;
import java.util.UUID;
import org.jspecify.annotations.Nullable;

/**
 * Replays the VADD commands that Redis does not propagate: those that change an existing element.
 * It finds them with MONITOR. Not thread-safe, except that any thread may close it.
 */
final class VectorUpdates implements Closeable {
  /*
   * MONITOR shows no offsets. So each transaction that reads an offset also echoes a marker. When
   * the target has reached that offset, it gets the VADD commands before the marker, for those
   * elements that exist then. The last VADD of an element wins, whether it was propagated or not.
   *
   * That goes wrong if a set is renamed or replaced between a VADD and its marker. The comparison
   * then finds a difference, and copies the whole set again.
   */

  private static final int BATCH = 100;
  private static final String VADD = "] \"VADD\" ";

  private record Update(Key key, String element, List<String> words) {}

  private final SourceNode source;
  private final SourceNode monitor;
  private final ShardFollower follower;
  private final BufferedReader lines;
  private final String marker = "hydrion-import-" + UUID.randomUUID();

  /** The source's ID of each large vector set that has been compared in full. */
  private final Map<Key, String> ids = new HashMap<>();

  /**
   * @param monitor a new connection to the same node, which this instance takes over
   */
  VectorUpdates(SourceNode source, SourceNode monitor, ShardFollower follower) {
    this.source = source;
    this.monitor = monitor;
    this.follower = follower;
    InputStream bytes =
        new InputStream() {
          @Override
          public int read() {
            throw new UnsupportedOperationException();
          }

          @Override
          public int read(byte[] into, int off, int len) throws IOException {
            return monitor.client.connection.read(into, off, len);
          }
        };
    lines = new BufferedReader(new InputStreamReader(bytes, ISO_8859_1));
  }

  /** Returns a text that changes with each VADD on a server. */
  static String calls(SourceNode node) throws IOException {
    return Bytes.lower(NodeClient.text(node.call("INFO", "commandstats")))
        .lines()
        .filter(line -> line.startsWith("cmdstat_vadd:"))
        .findAny()
        .orElse("");
  }

  void begin() throws IOException {
    String reply =
        SourceNode.retriable(
            () -> {
              monitor.client.send("MONITOR");
              monitor.client.flush();
              return line();
            });
    if (!reply.equals("+OK")) {
      throw monitor.client.refusal(
          "MONITOR, which shows the vectors that change", new ReplyError(reply.substring(1)));
    }
  }

  private String line() throws IOException {
    String line = SourceNode.retriable(() -> String.valueOf(lines.readLine()));
    if (!line.startsWith("+") && !line.startsWith("-")) {
      throw new RetryException(monitor.client.lost(new EOFException()));
    }
    return line;
  }

  /** The command that each transaction must contain whose offset the follower advances to. */
  Object[] marker() {
    return new Object[] {"ECHO", marker};
  }

  /** Replays the updates before the next marker. The follower must be at that marker's offset. */
  void replay() throws IOException {
    List<Update> updates = new ArrayList<>();
    String end = "] \"ECHO\" \"" + marker + '"';
    // A line is like: +1700000000.000000 [0 127.0.0.1:50000] "VADD" "key" …
    for (String line = line(); !line.endsWith(end); line = line()) {
      int at = line.indexOf("] \"");
      if (line.regionMatches(true, at, VADD, 0, VADD.length())) {
        int open = line.indexOf('[');
        int database = Integer.parseInt(line, open + 1, line.indexOf(' ', open), 10);
        parse(database, QuotedWords.split(line.substring(at + 1)), updates);
      }
      if (updates.size() == BATCH) {
        replay(updates);
        updates.clear();
      }
    }
    replay(updates);
  }

  /**
   * Adds {@code VADD key [REDUCE n] (FP32 blob | VALUES n …) element …}, unless it is malformed.
   */
  private static void parse(int database, @Nullable List<String> words, List<Update> to) {
    if (words == null || words.size() < 5) {
      return;
    }
    int at = words.get(2).equalsIgnoreCase("reduce") ? 4 : 2;
    if (words.get(at).equalsIgnoreCase("values")
        && at + 1 < words.size()
        && words.get(at + 1).matches("\\d{1,9}")) {
      at += Integer.parseInt(words.get(at + 1));
    }
    if (at + 2 < words.size()) {
      Key key = new Key(database, new ByteKey(Bytes.of(words.get(1))));
      to.add(new Update(key, words.get(at + 2), words));
    }
  }

  private void replay(List<Update> updates) throws IOException {
    CommandRouter target = follower.router;
    boolean[] exists = new boolean[updates.size()];
    for (int i = 0; i < exists.length; i++) {
      int at = i;
      Key key = updates.get(i).key;
      Object[] words = {"VISMEMBER", key.bytes(), updates.get(i).element};
      target.attempt(
          key.database(),
          key.bytes(),
          "WRONGTYPE",
          reply -> exists[at] = Long.valueOf(1).equals(reply),
          words);
      follower.noteWrite(key);
    }
    target.flush();
    for (int i = 0; i < exists.length; i++) {
      if (exists[i]) {
        replay(updates.get(i), target);
      }
    }
    target.flush();
  }

  private void replay(Update update, CommandRouter target) throws IOException {
    int database = update.key.database();
    byte[] key = update.key.bytes();
    // MONITOR also shows the commands that have failed on the source.
    target.attempt(database, key, "ERR ", reply -> {}, update.words.toArray());
    if (update.words.stream().anyMatch("setattr"::equalsIgnoreCase)) {
      // The replication stream may already have brought a later attribute.
      source.select(database);
      byte[] attribute = NodeClient.bytes(ask("VGETATTR", key, update.element));
      target.write(database, ShardMap.slot(key), "VSETATTR", key, update.element, attribute);
    }
  }

  private Object ask(Object... words) throws IOException {
    Object[] answer = {""};
    source.pipeline(List.<Object[]>of(words), (reply, i) -> answer[0] = reply);
    return answer[0];
  }

  /** Whether a key has another vector set than at the last call, and so needs a full comparison. */
  boolean isReplaced(Key key) throws IOException {
    source.select(key.database());
    List<String> info =
        NodeClient.list(ask("VINFO", key.bytes())).stream().map(NodeClient::text).toList();
    int at = info.indexOf("vset-uid");
    return at < 0 || !info.get(at + 1).equals(ids.put(key, info.get(at + 1)));
  }

  /** Notes that a key is no large vector set now. */
  void forget(Key key) {
    ids.remove(key);
  }

  @Override
  public void close() {
    monitor.close();
  }
}
