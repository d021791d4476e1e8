package io.hydrion.cli.backup;

import io.hydrion.persistence.rdb.RdbPayloads;
import io.hydrion.protocol.RespReader.ReplyError;
import io.hydrion.tool.Tool;
import io.hydrion.util.text.Printable;
import java.io.Closeable;
import java.io.IOException;
import java.nio.ByteBuffer;
import java.util.ArrayList;
import java.util.Arrays;
import java.util.BitSet;
import java.util.IdentityHashMap;
import java.util.LinkedHashMap;
import java.util.List;
import java.util.Map;
import java.util.Set;
import java.util.TreeSet;
import java.util.concurrent.ConcurrentHashMap;
import java.util.function.Consumer;
import java.util.stream.Collectors;
import org.jspecify.annotations.Nullable;

/**
 * Pipelines commands to the primaries that own their slots, and follows slot migrations. A broken
 * connection is a failure and is not retried, so no command runs twice. Not thread-safe.
 */
final class CommandRouter implements Closeable {
  private static final int COMMANDS_MAX = 1000;
  private static final int BYTES_MAX = 1 << 20;
  private static final int SCAN_COUNT = 100;

  /** The retry limit for a temporarily rejected command, which amounts to about one minute. */
  private static final int ATTEMPTS_MAX = 600;

  private static final int PAUSE_MILLIS = 100;

  @FunctionalInterface
  interface Handler<T> {
    void accept(T value) throws IOException;
  }

  /**
   * A queued command.
   *
   * @param isOrdered whether it must not overtake earlier commands for the same slot
   * @param expected the prefix of an error reply that counts as success; null if every error is a
   *     failure
   * @param onReply receives the reply, unless the command failed
   */
  record Command(
      int database,
      int slot,
      boolean isOrdered,
      Object[] words,
      @Nullable String expected,
      Consumer<@Nullable Object> onReply) {
    boolean expects(ReplyError error) {
      return expected != null && error.message().startsWith(expected);
    }
  }

  /** The placeholder for a SELECT in the list of commands that await a reply. */
  private static final Command SELECT =
      new Command(0, -1, false, new Object[] {"SELECT"}, null, r -> {});

  private final Deployment deployment;
  private final Handler<NodeClient> onConnect;
  private final Map<String, NodeClient> clients = new ConcurrentHashMap<>();
  private ShardMap map;
  private List<Command> batch = new ArrayList<>();
  private long batchBytes;

  /** The databases other than 0 that are known to exist on the servers. */
  private final BitSet databases = new BitSet();

  CommandRouter(Deployment deployment, ShardMap map) {
    this(deployment, map, client -> {});
  }

  CommandRouter(Deployment deployment, ShardMap map, Handler<NodeClient> onConnect) {
    this.deployment = deployment;
    this.map = map;
    this.onConnect = onConnect;
  }

  ShardMap map() {
    return map;
  }

  NodeClient client(Member node) throws IOException {
    NodeClient client = clients.get(node.address());
    if (client == null) {
      client = deployment.connect(node);
      clients.put(node.address(), client);
      onConnect.accept(client);
    }
    return client;
  }

  /** Flushes the queued commands and returns the connections to all primaries. */
  List<NodeClient> primaries() throws IOException {
    flush();
    List<NodeClient> all = new ArrayList<>();
    for (Member node : map.primaries()) {
      all.add(client(node));
    }
    return all;
  }

  /** Throws unless the given database exists on all primaries. */
  void requireDatabase(int database) throws IOException {
    if (database > 0 && !databases.get(database)) {
      for (NodeClient client : primaries()) {
        try {
          client.select(database);
        } catch (TransferException e) {
          throw new TransferException(
              "there are keys in database " + database + ", but " + e.getMessage(), e);
        }
      }
      databases.set(database);
    }
  }

  /** Queues a write that must stay in order with the other writes to its slot. */
  void write(int database, int slot, Object... words) throws IOException {
    add(new Command(database, slot, true, words, null, reply -> {}));
  }

  /** Queues a single-key command that may be reordered. */
  void add(int database, byte[] key, Consumer<@Nullable Object> onReply, Object... words)
      throws IOException {
    add(new Command(database, ShardMap.slot(key), false, words, null, onReply));
  }

  /**
   * Queues a single-key command that may be reordered. An error that starts with {@code expected}
   * is passed to {@code onReply} instead of causing a failure.
   */
  void attempt(
      int database,
      byte[] key,
      String expected,
      Consumer<@Nullable Object> onReply,
      Object... words)
      throws IOException {
    add(new Command(database, ShardMap.slot(key), false, words, expected, onReply));
  }

  /**
   * Protects a restored key from eviction if its source did, since RESTORE does not carry that. A
   * reply handler may call this. It is no error if the key has expired, or the server lacks BLESS.
   */
  void restoreBlessing(int database, RdbPayloads.Key key) {
    if (key.isBlessed()) {
      Object[] words = {"BLESS", "SET", key.name(), "NO-EVICT"};
      batch.add(
          new Command(database, ShardMap.slot(key.name()), false, words, "ERR ", reply -> {}));
    }
  }

  private void add(Command command) throws IOException {
    requireDatabase(command.database);
    batch.add(command);
    for (Object word : command.words) {
      batchBytes +=
          word instanceof ByteBuffer payload ? payload.remaining() : NodeClient.bytes(word).length;
    }
    if (batch.size() >= COMMANDS_MAX || batchBytes >= BYTES_MAX) {
      flush();
    }
  }

  /** Sends all queued commands and waits until they have run. */
  void flush() throws IOException {
    while (!batch.isEmpty()) {
      runBatch();
    }
  }

  private void runBatch() throws IOException {
    List<Command> left = batch;
    batch = new ArrayList<>();
    batchBytes = 0;
    for (int attempt = 0; !left.isEmpty(); attempt++) {
      Map<NodeClient, List<Command>> sent = send(left);
      left = new ArrayList<>();
      List<IOException> refusals = new ArrayList<>();
      for (Map.Entry<NodeClient, List<Command>> each : sent.entrySet()) {
        receive(each.getKey(), each.getValue(), left, refusals);
      }
      for (IOException refusal : refusals) {
        if (refusal instanceof TransferException) {
          // Fail only after all replies have been read, so that no command is still running on a
          // server when the tool exits.
          throw refusal;
        }
      }
      if (!refusals.isEmpty()) {
        awaitRetry(attempt, refusals.getFirst());
      }
    }
  }

  private Map<NodeClient, List<Command>> send(List<Command> commands) throws IOException {
    Map<NodeClient, List<Command>> sent = new LinkedHashMap<>();
    Map<Member, NodeClient> byNode = new IdentityHashMap<>();
    for (Command command : commands) {
      Member owner = map.owner(command.slot);
      NodeClient client = byNode.get(owner);
      if (client == null) {
        client = client(owner);
        byNode.put(owner, client);
      }
      List<Command> own = sent.computeIfAbsent(client, key -> new ArrayList<>());
      if (client.database != command.database) {
        client.send("SELECT", command.database);
        client.database = command.database;
        own.add(SELECT);
      }
      client.send(command.words);
      own.add(command);
    }
    for (NodeClient client : sent.keySet()) {
      client.flush();
    }
    return sent;
  }

  /** Reads all replies, and collects the rejected commands and their errors. */
  private static void receive(
      NodeClient client, List<Command> sent, List<Command> rejected, List<IOException> refusals)
      throws IOException {
    BitSet waiting = new BitSet();
    for (Command command : sent) {
      Object reply = client.reply();
      if (reply instanceof ReplyError error && !command.expects(error)) {
        IOException refusal = client.refusal(describe(command.words), error);
        if (command.slot < 0) {
          throw new TransferException("a database was not selected: " + refusal.getMessage());
        }
        refusals.add(refusal);
        rejected.add(command);
        waiting.set(command.slot);
      } else if (command.isOrdered && waiting.get(command.slot)) {
        refusals.add(
            new TransferException(
                "writes to slot " + command.slot + " have changed their order while it moved"));
      } else {
        command.onReply.accept(reply);
      }
    }
  }

  private static String describe(Object[] words) {
    return Arrays.stream(words)
        .limit(2)
        .map(word -> Printable.abbreviate(NodeClient.text(word), 100))
        .collect(Collectors.joining(" "));
  }

  /**
   * Pauses briefly and refreshes the slot map before a retry, or throws {@code refusal} after too
   * many attempts.
   */
  void awaitRetry(int attempt, IOException refusal) throws IOException {
    if (attempt >= ATTEMPTS_MAX) {
      throw refusal;
    }
    Tool.sleep(attempt == 0 ? 0 : PAUSE_MILLIS);
    map = deployment.map();
  }

  /**
   * Pings idle connections to keep them open, and drops any that broke while no command was in
   * flight.
   */
  void ping() throws IOException {
    flush();
    clients
        .values()
        .removeIf(
            client -> {
              try {
                client.attempt("PING");
                return false;
              } catch (IOException e) {
                client.close();
                return true;
              }
            });
  }

  /** The databases that have keys. */
  Set<Integer> databases() throws IOException {
    Set<Integer> used = new TreeSet<>();
    for (NodeClient client : primaries()) {
      used.addAll(client.keyCounts().keySet());
    }
    return used;
  }

  /** Scans a database on all primaries and passes its keys to the handler in small batches. */
  void scan(int database, Handler<List<byte[]>> keys) throws IOException {
    for (NodeClient client : primaries()) {
      String cursor = "0";
      do {
        client.select(database);
        List<?> page = NodeClient.list(client.call("SCAN", cursor, "COUNT", SCAN_COUNT));
        cursor = NodeClient.text(page.getFirst());
        keys.accept(NodeClient.list(page.getLast()).stream().map(NodeClient::bytes).toList());
      } while (!cursor.equals("0"));
    }
  }

  /** Closes all connections. May be called from any thread. */
  @Override
  public void close() {
    clients.values().forEach(NodeClient::close);
  }
}
