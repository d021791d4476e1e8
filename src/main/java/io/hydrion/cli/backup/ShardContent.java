package io.hydrion.cli.backup;

import io.hydrion.config.value.StoreDefinition;
import io.hydrion.engine.Modules;
import io.hydrion.module.event.segment.EventRecord;
import io.hydrion.module.event.service.EventReplication;
import io.hydrion.persistence.rdb.CheckedKeys;
import io.hydrion.persistence.rdb.IgnoredValue;
import io.hydrion.persistence.rdb.RdbFileReader;
import io.hydrion.persistence.rdb.RdbFileWriter;
import io.hydrion.persistence.rdb.ValueSink;
import io.hydrion.persistence.rdb.encoding.RdbFormatException;
import io.hydrion.persistence.rdb.encoding.RdbString;
import io.hydrion.util.ByteKey;
import io.hydrion.util.Slots;
import io.hydrion.util.io.Disk;
import java.io.IOException;
import java.nio.file.Path;
import java.util.ArrayList;
import java.util.BitSet;
import java.util.HashMap;
import java.util.LinkedHashSet;
import java.util.List;
import java.util.Map;
import java.util.Set;
import java.util.TreeSet;
import java.util.function.LongConsumer;

/**
 * A summary of what one RDB file of a backup contains in the given slots. Building the summary
 * reads and validates the whole file.
 */
final class ShardContent extends CheckedKeys {
  private final BitSet slots;
  private final LongConsumer onRead;
  private long read;

  long keys;

  /** The databases that have keys. */
  final Set<Integer> databases = new TreeSet<>();

  final Set<StoreDefinition> stores = new LinkedHashSet<>();
  final List<byte[]> functions = new ArrayList<>();

  /**
   * The position of each event stream's last RESET record. The stream's earlier records are
   * ignored.
   */
  private final Map<ByteKey, Long> resets = new HashMap<>();

  /**
   * The number of events, including those of deleted event streams that have not been scavenged
   * yet.
   */
  long events;

  boolean hasRecords;
  private boolean isWanted;
  private int database;

  private ShardContent(BitSet slots, LongConsumer onRead) {
    super(Modules.types(Modules.ALL));
    this.slots = slots;
    this.onRead = onRead;
  }

  /**
   * Reads and validates an RDB file of a backup.
   *
   * @param onRead receives the byte count of each read
   */
  static ShardContent read(Disk disk, Path file, BitSet slots, LongConsumer onRead)
      throws IOException {
    ShardContent content = new ShardContent(slots, onRead);
    content.read(disk, file);
    // Read the file again, so that the count excludes events that precede their event stream's last
    // reset.
    if (!content.resets.isEmpty()) {
      content.keys = 0;
      content.events = 0;
      content.functions.clear();
      content.read(disk, file);
    }
    return content;
  }

  private void read(Disk disk, Path file) throws IOException {
    try (Disk.Input in = disk.open(file)) {
      new RdbFileReader(in, true).read(this);
    } catch (RdbFormatException e) {
      throw new TransferException(file + " cannot be read: " + e.getMessage(), e);
    }
  }

  /** Passes each event record in an RDB auxiliary field to the handler. */
  static void forEachRecord(
      String name, RdbString value, CommandRouter.Handler<EventRecord> handler) throws IOException {
    if (name.equals(EventReplication.AUX_FIELD)) {
      EventRecord record = new EventRecord();
      int end = value.offset() + value.length();
      for (int at = value.offset(); at < end; at += record.size()) {
        record.read(value.bytes(), at, end);
        handler.accept(record);
      }
    }
  }

  /**
   * Like {@link #forEachRecord}, but skips event records of other slots and records that precede
   * their stream's last reset.
   */
  void forEachOwnRecord(String name, RdbString value, CommandRouter.Handler<EventRecord> handler)
      throws IOException {
    forEachRecord(
        name,
        value,
        record -> {
          byte[] stream = record.streamBytes();
          if (!slots.get(ShardMap.slot(stream))) {
            return;
          }
          if (record.kind() == EventRecord.Kind.RESET && !record.isBlank()) {
            resets.merge(new ByteKey(stream), record.position(), Math::max);
          } else if (record.position() > resets.getOrDefault(new ByteKey(stream), -1L)) {
            handler.accept(record);
          }
        });
  }

  @Override
  public void auxField(RdbString name, RdbString value) {
    if (name.text().equals(RdbFileWriter.STORE_FIELD)) {
      stores.add(StoreDefinition.of(value.text()));
    }
    hasRecords |= value.length() > 0 && name.text().equals(EventReplication.AUX_FIELD);
    try {
      forEachOwnRecord(
          name.text(), value, record -> events += record.kind() == EventRecord.Kind.EVENT ? 1 : 0);
    } catch (IOException e) {
      throw RdbFormatException.of(e);
    }
  }

  @Override
  public ValueSink beginKey(
      int inDatabase, RdbString key, long expireAt, long idleSeconds, int frequency) {
    isWanted = slots.get(Slots.of(key.bytes(), key.offset(), key.length()));
    database = inDatabase;
    return IgnoredValue.INSTANCE;
  }

  @Override
  public void endKey() {
    if (isWanted) {
      keys++;
      databases.add(database);
    }
  }

  @Override
  public void function(RdbString code) {
    functions.add(code.copy());
  }

  @Override
  public void progress(long bytes) {
    onRead.accept(Math.max(0, bytes - read));
    read = Math.max(read, bytes);
  }
}
