package io.hydrion.cli.backup;

import io.hydrion.config.value.StoreDefinition;
import io.hydrion.engine.Modules;
import io.hydrion.module.event.Retention;
import io.hydrion.module.event.segment.EventRecord;
import io.hydrion.module.event.store.Retentions;
import io.hydrion.persistence.rdb.CheckedKeys;
import io.hydrion.persistence.rdb.RdbFileReader;
import io.hydrion.persistence.rdb.RdbFileWriter;
import io.hydrion.persistence.rdb.RdbPayloads;
import io.hydrion.persistence.rdb.encoding.RdbFormatException;
import io.hydrion.persistence.rdb.encoding.RdbString;
import io.hydrion.protocol.RespReader.ReplyError;
import io.hydrion.util.Bytes;
import io.hydrion.util.Slots;
import io.hydrion.util.io.Disk;
import io.hydrion.util.text.Glob;
import java.io.IOException;
import java.nio.file.Path;
import java.util.ArrayList;
import java.util.BitSet;
import java.util.HashMap;
import java.util.List;
import java.util.Map;
import java.util.Objects;
import org.jspecify.annotations.Nullable;

/**
 * Sends the keys, functions and events of a quarantine file (data that a node had to drop) to a
 * cluster, which need not be empty. Not thread-safe.
 */
public final class Reimport {
  private final byte[] pattern;
  private final boolean hasFunctions;
  private final boolean replaces;
  private final KeyMerge keys;
  private long keysWithoutStore;
  private long libraries;
  private long events;

  /**
   * @param pattern a glob pattern that selects keys and event streams; functions are imported only
   *     if it is {@code *}
   * @param replaces whether to overwrite keys and libraries that exist in the cluster
   */
  public Reimport(String pattern, boolean replaces) {
    this.pattern = Bytes.utf8(pattern);
    this.replaces = replaces;
    keys = new KeyMerge(replaces);
    hasFunctions = pattern.equals("*");
  }

  /**
   * Validates the whole quarantine file and then sends it, so that nothing from a corrupt file
   * reaches the cluster.
   */
  public void run(Disk disk, Path path, Deployment target) throws IOException {
    BitSet slots = new BitSet();
    slots.set(0, Slots.COUNT);
    ShardContent content = ShardContent.read(disk, path, slots, bytes -> {});
    try (Disk.Input ahead = disk.open(path);
        Disk.Input in = disk.open(path);
        CommandRouter router = new CommandRouter(target, target.map())) {
      Removals removals = new Removals(content);
      if (content.hasRecords) {
        new RdbFileReader(ahead, true).read(removals);
      }
      Sender sender = new Sender(router, content, removals);
      RdbPayloads.read(in, name -> Glob.matches(pattern, name), sender).close();
      router.flush();
    } catch (RdbFormatException e) {
      throw new IOException(path + " is damaged: " + e.getMessage(), e);
    }
  }

  /** Returns a message with the numbers of keys, libraries and events sent so far. */
  public String summary() {
    return "Keys restored: %s. Keys left as the cluster has them: %s. Function libraries loaded: %s. Events sent: %s."
            .formatted(keys.restored, keys.kept, libraries, events)
        + (keysWithoutStore == 0
            ? ""
            : " Keys of stores that the cluster lacks: " + keysWithoutStore + ".");
  }

  /** Finds the events of a file that its own later records have deleted, or let expire. */
  private static final class Removals extends CheckedKeys {
    /** For each event stream, the version before which its events are gone. */
    private final Map<String, Long> firstVersions = new HashMap<>();

    private final Map<String, Long> nextVersions = new HashMap<>();
    private final Map<String, Retention> retentions = new HashMap<>();

    private final ShardContent content;

    Removals(ShardContent content) {
      super(Modules.types(Modules.ALL));
      this.content = content;
    }

    @Override
    public void auxField(RdbString name, RdbString value) {
      try {
        content.forEachOwnRecord(name.text(), value, this::note);
      } catch (IOException e) {
        throw RdbFormatException.of(e);
      }
    }

    private void note(EventRecord record) {
      String stream = record.streamName();
      switch (record.kind()) {
        case EVENT -> nextVersions.put(stream, record.version() + 1);
        case DELETION -> firstVersions.merge(stream, record.version(), Math::max);
        case RETENTION -> {
          firstVersions.merge(stream, record.version(), Math::max);
          retentions.put(stream, Retentions.decode(record.data()));
        }
        default -> {}
      }
    }

    boolean includes(EventRecord event) {
      String stream = event.streamName();
      Retention kept = retentions.getOrDefault(stream, Retention.NONE);
      long rank = nextVersions.getOrDefault(stream, 0L) - event.version();
      long ageMillis = System.currentTimeMillis() - event.timeMillis();
      return event.version() < firstVersions.getOrDefault(stream, 0L)
          || (kept.maxCount() > 0 && rank > kept.maxCount())
          || (kept.maxAgeMillis() > 0 && ageMillis >= kept.maxAgeMillis());
    }
  }

  private final class Sender implements RdbPayloads.Sink {
    private final CommandRouter router;
    private final ShardContent content;
    private final Removals removals;

    /**
     * Maps each store's database number in the file to that of the cluster's store with the same
     * name, or to -1 if the cluster has no such store.
     */
    private final Map<Integer, Integer> databases = new HashMap<>();

    /** The arguments of each event collected so far for one EVENT.APPEND. */
    private final List<List<Object>> appending = new ArrayList<>();

    Sender(CommandRouter router, ShardContent content, Removals removals) {
      this.router = router;
      this.content = content;
      this.removals = removals;
    }

    @Override
    public void function(byte[] code) throws IOException {
      if (!hasFunctions) {
        return;
      }
      boolean isLoaded = false;
      for (NodeClient node : router.primaries()) {
        Object reply =
            replaces
                ? node.attempt("FUNCTION", "LOAD", "REPLACE", code)
                : node.attempt("FUNCTION", "LOAD", code);
        if (!(reply instanceof ReplyError error)) {
          isLoaded = true;
        } else if (!error.message().matches(".*Library .* already exists")) {
          throw node.refusal("FUNCTION LOAD", error);
        }
      }
      libraries += isLoaded ? 1 : 0;
    }

    @Override
    public void key(RdbPayloads.Key key) throws IOException {
      int database = databases.getOrDefault(key.database(), key.database());
      if (database < 0) {
        keysWithoutStore++;
      } else {
        keys.add(router, database, key);
      }
    }

    @Override
    public void auxField(String name, RdbString field) throws IOException {
      if (name.equals(RdbFileWriter.STORE_FIELD)) {
        StoreDefinition store = StoreDefinition.of(field.text());
        Map<String, Integer> numbers = TargetStores.numbers(router.primaries().getFirst());
        databases.put(store.number(), numbers.getOrDefault(store.name(), -1));
      }
      content.forEachOwnRecord(
          name,
          field,
          record -> {
            if (record.kind() == EventRecord.Kind.EVENT
                && Glob.matches(pattern, record.streamBytes())) {
              if (!removals.includes(record) && isLacking(record)) {
                add(record);
              }
              if (!record.isContinued() && !appending.isEmpty()) {
                append(record.streamBytes(), appending);
                appending.clear();
              }
            }
          });
    }

    /**
     * Whether the cluster neither has an event nor has removed its version. The file may have old
     * copies of event streams that have moved to other nodes.
     */
    private boolean isLacking(EventRecord event) throws IOException {
      byte[] stream = event.streamBytes();
      List<Object> page = new ArrayList<>();
      List<Object> info = new ArrayList<>();
      Object[] read = {"EVENT.READ", stream, "FROM", event.version(), "COUNT", 1};
      router.add(0, stream, reply -> page.addAll(NodeClient.list(reply)), read);
      router.add(0, stream, reply -> info.addAll(NodeClient.list(reply)), "EVENT.INFO", stream);
      router.flush();
      List<?> found = page.isEmpty() ? page : NodeClient.list(page.getFirst());
      boolean isThere =
          Objects.equals(field(found, "time"), event.timeMillis())
              && Objects.deepEquals(field(found, "data"), event.data());
      boolean isRemoved =
          field(info, "first-version") instanceof Long first && event.version() < first;
      return !isThere && !isRemoved;
    }

    /** Returns a value from a reply of names and values; null if it has no such name. */
    private static @Nullable Object field(List<?> pairs, String name) {
      for (int i = 0; i + 1 < pairs.size(); i += 2) {
        if (Objects.deepEquals(pairs.get(i), Bytes.of(name))) {
          return pairs.get(i + 1);
        }
      }
      return null;
    }

    private void add(EventRecord event) {
      // Give every event an ID, which makes EVENT.APPEND idempotent.
      Object id =
          event.hasId()
              ? event.idBytes()
              : "quarantine-" + event.timeMillis() + "-" + event.version();
      EventRecord.Content parts = event.content();
      appending.add(
          List.of(parts.data(), "ID", id, "TYPE", parts.type(), "METADATA", parts.metadata()));
    }

    /** Appends events atomically, or one at a time if the cluster has had some of their IDs. */
    private void append(byte[] stream, List<List<Object>> all) throws IOException {
      List<Object> words = new ArrayList<>();
      for (List<Object> event : all) {
        words.addAll(words.isEmpty() ? List.of("EVENT.APPEND", stream) : List.of("EVENT"));
        words.addAll(event);
      }
      List<@Nullable Object> replies = new ArrayList<>();
      router.attempt(0, stream, "DUPLICATEID ", replies::add, words.toArray());
      // Wait for this EVENT.APPEND to complete, so that later events cannot overtake it if it must
      // be retried.
      router.flush();
      if (!(replies.getLast() instanceof ReplyError)) {
        events += all.size();
      } else if (all.size() > 1) {
        for (List<Object> event : all) {
          append(stream, List.of(event));
        }
      }
    }
  }
}
