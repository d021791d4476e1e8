package io.hydrion.cli.backup;

import io.hydrion.module.timeseries.TimeSeries;
import io.hydrion.persistence.rdb.RdbPayloads;
import io.hydrion.protocol.RespReader.ReplyError;
import io.hydrion.store.Partition;
import io.hydrion.store.catalog.CatalogEntry;
import io.hydrion.tool.Tool;
import io.hydrion.util.ByteKey;
import io.hydrion.util.Bytes;
import io.hydrion.util.text.Printable;
import java.io.IOException;
import java.io.UncheckedIOException;
import java.nio.ByteBuffer;
import java.util.ArrayList;
import java.util.Arrays;
import java.util.HashMap;
import java.util.List;
import java.util.Map;
import java.util.Set;
import java.util.concurrent.ConcurrentHashMap;
import java.util.concurrent.atomic.AtomicLong;
import java.util.regex.Matcher;
import java.util.regex.Pattern;
import org.jspecify.annotations.Nullable;

/**
 * The target deployment of a restore or import. It must start empty, and is monitored for silent
 * data loss, such as evictions or a failover. Thread-safe; each thread uses its own {@link
 * CommandRouter}.
 */
final class Destination {
  /**
   * A collection with more bytes than this is sent in several commands, to stay within the server's
   * request size limits.
   */
  private static final int PAYLOAD_MAX = 8 << 20;

  private static final int WAIT_MILLIS = 1000;
  private static final int POLL_MILLIS = 20;
  private static final Pattern SNAPSHOT_RUNS =
      Pattern.compile("ERR (Background save already|Another child process)");

  private static final Pattern LIBRARY_NAME = Pattern.compile("(?i)name=[\"']?(\\w+)");

  final TargetStores stores;

  /** The databases that have been sent a search index, a dictionary or a view. */
  final Set<Integer> defined = ConcurrentHashMap.newKeySet();

  private final Deployment deployment;
  private final ShardMap map;
  private final Progress progress;

  /** The evicted-key count of each primary before the transfer, by address. */
  private final Map<String, Long> evictedBefore = new HashMap<>();

  private final Map<String, ByteKey> libraries = new ConcurrentHashMap<>();
  private final Set<String> definitions = ConcurrentHashMap.newKeySet();
  private final AtomicLong keys = new AtomicLong();
  private final AtomicLong keysWithoutTtl = new AtomicLong();

  /** Fails unless the deployment serves all slots and has no keys, functions or events. */
  Destination(Deployment deployment, Progress progress) throws IOException {
    this(deployment, progress, true);
  }

  /** Fails unless the deployment serves all slots. Only a partial restore accepts one in use. */
  Destination(Deployment deployment, Progress progress, boolean mustBeEmpty) throws IOException {
    this.deployment = deployment;
    this.progress = progress;
    stores = new TargetStores(progress);
    map = deployment.map().requireServed();
    try (CommandRouter router = newRouter(client -> {})) {
      for (Member node : map.primaries()) {
        NodeClient client = router.client(node);
        requirePrimary(node, client);
        String found = mustBeEmpty ? content(client) : null;
        if (found != null) {
          throw new TransferException(
              "the target must be empty, but " + node.address() + " has " + found);
        }
        evictedBefore.put(node.address(), client.infoNumber("stats", "evicted_keys"));
      }
    }
  }

  private static @Nullable String content(NodeClient node) throws IOException {
    if (!node.keyCounts().isEmpty()) {
      return "keys";
    } else if (!node.functions().isEmpty()) {
      return "functions";
    } else if (groups(node) > 0) {
      return "consumer groups";
    }
    Object events = node.call("EVENT.READALL", "COUNT", "1", "WITHDELETED");
    return NodeClient.list(events).isEmpty() ? null : "events";
  }

  /** The number of a node's consumer groups of events. A sharded cluster refuses the question. */
  static int groups(NodeClient node) throws IOException {
    return node.attempt("EVENT.GROUP", "LIST") instanceof List<?> groups ? groups.size() : 0;
  }

  private static void requirePrimary(Member node, NodeClient client) throws IOException {
    // A primary that is waiting for a new lease calls itself a replica, but names no primary.
    if (!client.fields("INFO", "replication").getOrDefault("master_port", "0").equals("0")) {
      throw new TransferException(node.address() + " of the target is a replica now");
    }
  }

  CommandRouter newRouter(CommandRouter.Handler<NodeClient> onConnect) {
    return newRouter(map, onConnect);
  }

  CommandRouter newRouter(ShardMap nodes, CommandRouter.Handler<NodeClient> onConnect) {
    return new CommandRouter(
        deployment,
        nodes,
        client -> {
          // Ask the target for the higher memory and request size limits of a restore. If it
          // refuses, its normal limits apply.
          client.attempt("REPLCONF", "restoring", 1);
          onConnect.accept(client);
        });
  }

  /** The number of keys sent to the target so far. */
  long keys() {
    return keys.get();
  }

  int libraries() {
    return libraries.size();
  }

  /**
   * Sends a key to the target. Fails if a client has created the same key there in the meantime.
   *
   * @param mayBeEvicted whether the transfer goes on after evictions. Then even a large key is one
   *     command, because an eviction between its parts would leave only the later ones
   */
  void add(CommandRouter router, RdbPayloads.Key key, boolean mayBeEvicted) throws IOException {
    keys.incrementAndGet();
    keysWithoutTtl.addAndGet(key.mayExpire() ? 0 : 1);
    requireSupported(key);
    if (key.payload().size() > PAYLOAD_MAX && key.hasElements() && !mayBeEvicted) {
      addInParts(router, key);
      router.flush();
      router.restoreBlessing(key.database(), key);
      return;
    }
    router.add(
        key.database(),
        key.name(),
        reply -> router.restoreBlessing(key.database(), key),
        restoreCommand(key).toArray());
  }

  /** Fails for a key that this kind of target cannot have. */
  void requireSupported(RdbPayloads.Key key) throws IOException {
    if (map.isCluster() && hasRuleBeyondSlot(key)) {
      throw new TransferException(
          "the time series '%s' has a rule into another slot; in a cluster, both keys need one hash tag"
              .formatted(Printable.line(Bytes.string(key.name()))));
    }
  }

  private static boolean hasRuleBeyondSlot(RdbPayloads.Key key) throws IOException {
    boolean[] has = {false};
    try {
      key.readObject(
          saved -> {
            try {
              has[0] =
                  saved.moduleName().equals(TimeSeries.TYPE.moduleName())
                      && TimeSeries.TYPE.loader().load(saved, Long.MAX_VALUE)
                          instanceof TimeSeries series
                      && !series.rules().isEmpty()
                      && series.linksBeyond(ShardMap.slot(key.name()));
            } catch (IOException e) {
              throw new UncheckedIOException(e);
            }
          });
    } catch (UncheckedIOException e) {
      throw e.getCause();
    }
    return has[0];
  }

  static List<Object> restoreCommand(RdbPayloads.Key key) {
    long expireAt = key.expireAt() == Partition.NEVER ? 0 : Math.max(1, key.expireAt());
    ByteBuffer payload = ByteBuffer.wrap(key.payload().array(), 0, key.payload().size());
    List<Object> words =
        new ArrayList<>(List.of("RESTORE", key.name(), expireAt, payload, "ABSTTL"));
    if (key.frequency() >= 0) {
      words.addAll(List.of("FREQ", key.frequency()));
    } else if (key.idleSeconds() >= 0) {
      words.addAll(List.of("IDLETIME", key.idleSeconds()));
    }
    return words;
  }

  private static void addInParts(CommandRouter router, RdbPayloads.Key key) throws IOException {
    boolean[] exists = {false};
    router.add(
        key.database(),
        key.name(),
        reply -> exists[0] = Long.valueOf(1).equals(reply),
        "EXISTS",
        key.name());
    router.flush();
    if (exists[0]) {
      throw new TransferException("a client has created the key " + Bytes.string(key.name()));
    }
    int slot = ShardMap.slot(key.name());
    key.writeCommands(
        new CommandSplitter(
            words -> {
              if (!Bytes.string(words[0]).equals("SELECT")) {
                router.write(key.database(), slot, (Object[]) words);
              }
            }));
  }

  /**
   * Loads a function library on all target primaries, unless another source shard has already
   * supplied a library of that name.
   */
  void addFunctions(CommandRouter router, byte[] code) throws IOException {
    String name = libraryName(code);
    ByteKey earlier = libraries.putIfAbsent(name, new ByteKey(code));
    if (earlier == null) {
      for (NodeClient client : router.primaries()) {
        client.call("FUNCTION", "LOAD", "REPLACE", code);
      }
    } else if (!Arrays.equals(earlier.bytes(), code)) {
      progress.say("The library " + name + " differs between shards; the first one is taken.");
    }
  }

  /**
   * Creates a catalog entry, such as a search index, on the target, unless another source shard has
   * already supplied an entry of that name.
   */
  void define(CommandRouter router, CatalogEntry entry) throws IOException {
    if (definitions.add(entry.id())) {
      for (List<String> words : entry.commands()) {
        define(router, entry.database(), words.stream().map(Bytes::of).toArray());
      }
    }
  }

  /** Runs a command that changes a search index, a dictionary or a view. */
  void define(CommandRouter router, int database, Object[] words) throws IOException {
    defined.add(database);
    // One primary is enough, because a cluster shares its definitions with all nodes.
    NodeClient client = router.primaries().getFirst();
    client.select(database);
    client.call(words);
  }

  static String libraryName(byte[] code) {
    Matcher name = LIBRARY_NAME.matcher(Bytes.string(code));
    return name.find() ? name.group(1) : "";
  }

  /** Returns the number of keys that the target has evicted since the transfer began. */
  long evicted(CommandRouter router) throws IOException {
    router.flush();
    long evicted = 0;
    for (Member node : router.map().primaries()) {
      long count = router.client(node).infoNumber("stats", "evicted_keys");
      evicted += Math.max(0, count - evictedBefore.getOrDefault(node.address(), 0L));
    }
    return evicted;
  }

  /** Prints a warning for each target primary that has exceeded its maxmemory. */
  void reportFull(CommandRouter router) throws IOException {
    for (Member node : router.map().primaries()) {
      Map<String, String> memory = router.client(node).fields("INFO", "memory");
      long limit = NodeClient.number(memory, "maxmemory_effective");
      long used = NodeClient.number(memory, "used_memory");
      if (limit > 0 && used - NodeClient.number(memory, "mem_not_counted_for_evict") > limit) {
        progress.say(node.address() + " is full: from now on, it evicts keys or refuses writes.");
      }
    }
  }

  /** Waits until each target primary has its keys on the disk, if it is set to keep them there. */
  void persist(CommandRouter router) throws IOException {
    router.flush();
    for (NodeClient node : router.primaries()) {
      if (node.infoNumber("persistence", "aof_enabled") == 1) {
        boolean isDone = isSet(node, "appendfsync", "no");
        while (!isDone) {
          isDone = NodeClient.list(node.call("WAITAOF", 1, 0, WAIT_MILLIS)).getFirst().equals(1L);
          requireWritten(node, "aof_last_write_status");
          requireWritten(node, "aof_last_bgrewrite_status");
        }
      } else if (!isSet(node, "save", "")) {
        save(node);
      }
    }
  }

  private static void save(NodeClient node) throws IOException {
    // A snapshot that is already running may lack keys.
    while (node.attempt("BGSAVE") instanceof ReplyError error) {
      if (!SNAPSHOT_RUNS.matcher(error.message()).lookingAt()) {
        throw node.refusal("BGSAVE", error);
      }
      Tool.sleep(POLL_MILLIS);
    }
    while (node.infoNumber("persistence", "rdb_bgsave_in_progress") == 1) {
      Tool.sleep(POLL_MILLIS);
    }
    requireWritten(node, "rdb_last_bgsave_status");
  }

  private static boolean isSet(NodeClient node, String directive, String value) throws IOException {
    List<?> pair = NodeClient.list(node.attempt("CONFIG", "GET", directive));
    return !pair.isEmpty() && NodeClient.text(pair.getLast()).equals(value);
  }

  private static void requireWritten(NodeClient node, String status) throws IOException {
    if (!"ok".equals(node.fields("INFO", "persistence").get(status))) {
      throw new TransferException(node.address + " cannot write its keys to disk: see its log");
    }
  }

  /**
   * Fails if a target primary has failed over since the transfer began, because its replacement may
   * lack some writes.
   */
  void requireSamePrimaries(CommandRouter router) throws IOException {
    for (Member node : map.primaries()) {
      requirePrimary(node, router.client(node));
    }
  }

  /**
   * Fails if the target has fewer keys than were sent, not counting keys that were evicted or may
   * have expired.
   */
  void requireKeys(CommandRouter router) throws IOException {
    long present = 0;
    for (NodeClient client : router.primaries()) {
      present += client.keyCounts().values().stream().mapToLong(Long::longValue).sum();
    }
    // Ask for the evictions last, since they may continue in the background.
    if (present + evicted(router) < keysWithoutTtl.get()) {
      throw new TransferException(
          "the target has "
              + present
              + " keys, but "
              + keysWithoutTtl
              + " without a TTL were sent");
    }
  }
}
