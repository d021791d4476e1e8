package io.hydrion.cli.backup;

import io.hydrion.config.value.StoreDefinition;
import io.hydrion.module.event.segment.EventRecord;
import io.hydrion.persistence.rdb.IgnoredKeys;
import io.hydrion.persistence.rdb.RdbFileReader;
import io.hydrion.persistence.rdb.RdbFileWriter;
import io.hydrion.persistence.rdb.RdbPayloads;
import io.hydrion.persistence.rdb.encoding.RdbFormatException;
import io.hydrion.persistence.rdb.encoding.RdbString;
import io.hydrion.protocol.RespReader.ReplyError;
import io.hydrion.store.Partition;
import io.hydrion.util.Bytes;
import io.hydrion.util.io.Disk;
import io.hydrion.util.text.Glob;
import java.io.IOException;
import java.nio.file.Path;
import java.util.ArrayList;
import java.util.HashMap;
import java.util.List;
import java.util.Map;
import org.jspecify.annotations.Nullable;

/**
 * Sends the keys, functions and events of a file that a node has quarantined to a cluster that has
 * data of its own. Belongs to one thread.
 */
public final class Reimport {
  private final byte[] pattern;
  private final boolean hasFunctions;
  private final boolean replaces;
  private long restored;
  private long kept;
  private long homeless;
  private long libraries;
  private long events;

  /**
   * @param pattern which keys and streams are wanted; functions come only with all of them
   * @param replaces whether keys and libraries that the cluster has are overwritten
   */
  public Reimport(String pattern, boolean replaces) {
    this.pattern = Bytes.utf8(pattern);
    this.replaces = replaces;
    hasFunctions = pattern.equals("*");
  }

  /** Checks all of a file first, so that nothing of a damaged one is sent. */
  public void run(Disk disk, Path path, Deployment target) throws IOException {
    try (Disk.Input checked = disk.open(path);
        Disk.Input in = disk.open(path);
        CommandRouter router = new CommandRouter(target, target.map())) {
      new RdbFileReader(checked, true).read(new IgnoredKeys());
      RdbPayloads.read(in, name -> Glob.matches(pattern, name), new Sender(router)).close();
      router.flush();
    } catch (RdbFormatException e) {
      throw new IOException(path + " is damaged: " + e.getMessage(), e);
    }
  }

  /** What has been sent so far. */
  public String summary() {
    return "Keys restored: %d. Keys left as the cluster has them: %d. Function libraries loaded: %d. Events sent: %d."
            .formatted(restored, kept, libraries, events)
        + (homeless == 0 ? "" : " Keys of stores that the cluster lacks: " + homeless + ".");
  }

  private final class Sender implements RdbPayloads.Sink {
    private final CommandRouter router;

    /** The cluster's numbers for those of the file's stores, found by name; -1: it has none. */
    private final Map<Integer, Integer> databases = new HashMap<>();

    /** The command for the events so far of an append that has several. */
    private final List<Object> appending = new ArrayList<>();

    private int appendingCount;

    Sender(CommandRouter router) {
      this.router = router;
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
        } else if (!error.message().endsWith("already exists")) {
          throw node.refusal("FUNCTION LOAD", error);
        }
      }
      libraries += isLoaded ? 1 : 0;
    }

    @Override
    public void key(RdbPayloads.Key key) throws IOException {
      if (key.expireAt() != Partition.NEVER && key.expireAt() <= System.currentTimeMillis()) {
        return; // with REPLACE, it would delete the cluster's key
      }
      int database = databases.getOrDefault(key.database(), key.database());
      if (database < 0) {
        homeless++;
        return;
      }
      List<Object> words = Destination.restoreCommand(key);
      if (replaces) {
        words.add("REPLACE");
      }
      router.attempt(database, key.name(), "BUSYKEY ", this::count, words.toArray());
    }

    private void count(@Nullable Object reply) {
      if (reply instanceof ReplyError) {
        kept++;
      } else {
        restored++;
      }
    }

    @Override
    public void auxField(String name, RdbString field) throws IOException {
      if (name.equals(RdbFileWriter.STORE_FIELD)) {
        StoreDefinition store = StoreDefinition.of(field.text());
        Map<String, Integer> numbers = TargetStores.numbers(router.primaries().getFirst());
        databases.put(store.number(), numbers.getOrDefault(store.name(), -1));
      }
      ShardContent.forEachRecord(
          name,
          field,
          record -> {
            if (record.kind() == EventRecord.Kind.EVENT
                && Glob.matches(pattern, record.streamBytes())) {
              append(record);
            }
          });
    }

    private void append(EventRecord event) throws IOException {
      byte[] stream = event.streamBytes();
      // An id lets the command be repeated.
      Object id =
          event.hasId()
              ? event.idBytes()
              : "quarantine-" + event.timeMillis() + "-" + event.version();
      EventRecord.Content content = event.content();
      appending.addAll(appendingCount++ == 0 ? List.of("EVENT.APPEND", stream) : List.of("EVENT"));
      appending.addAll(List.of(content.data(), "ID", id, "TYPE", content.type()));
      if (content.metadata().length > 0) {
        appending.addAll(List.of("METADATA", content.metadata()));
      }
      if (event.isContinued()) {
        return;
      }
      int count = appendingCount;
      // If the cluster has some of the ids, the client has repeated the append there.
      router.attempt(0, stream, "DUPLICATEID ", reply -> events += count, appending.toArray());
      appending.clear();
      appendingCount = 0;
      router.flush(); // or the next one would overtake it if it is turned away
    }
  }
}
