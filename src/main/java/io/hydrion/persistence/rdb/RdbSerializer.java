package io.hydrion.persistence.rdb;

import static io.hydrion.config.Directives.STREAM_NODE_MAX_BYTES;
import static io.hydrion.config.Directives.STREAM_NODE_MAX_ENTRIES;

import io.hydrion.config.Config;
import io.hydrion.config.Directive;
import io.hydrion.config.Settings;
import io.hydrion.persistence.rdb.encoding.RdbOutput;
import io.hydrion.store.ColdRecord;
import io.hydrion.store.Entry;
import io.hydrion.store.Keyspace;
import io.hydrion.store.Partition;
import io.hydrion.store.type.ValueDraft;
import java.util.Arrays;
import java.util.List;
import java.util.function.BiConsumer;

/** Serializes large collections and objects for the disk tier, as DUMP does. Thread-safe. */
public final class RdbSerializer implements ColdRecord.Serializer {
  private final Keyspace keyspace;

  /** What was not packed must not come back packed: its encoding and order would change. */
  private final Settings neverPacked =
      new Settings(
          Config.builder()
              .set("hash-max-listpack-entries", "0")
              .set("set-max-listpack-entries", "0")
              .set("set-max-intset-entries", "0")
              .set("zset-max-listpack-entries", "0")
              .build());

  public RdbSerializer(Keyspace keyspace, Settings settings) {
    this.keyspace = keyspace;
    for (Directive<?> limit : List.of(STREAM_NODE_MAX_BYTES, STREAM_NODE_MAX_ENTRIES)) {
      settings.addListener(() -> neverPacked.set(limit.name(), settings.text(limit)), limit);
    }
  }

  @Override
  public byte[] write(Partition partition, Entry entry) {
    RdbOutput out = new RdbOutput(false);
    new RdbWriter(out, true).writeValue(partition, entry);
    return Arrays.copyOf(out.array(), out.size());
  }

  @Override
  public void read(byte[] bytes, BiConsumer<Partition, Entry> to) {
    try (ValueDraft draft = new ValueDraft(neverPacked, keyspace)) {
      ValueBuilder builder = new ValueBuilder(draft, draft.partition(), draft.entry());
      new RdbReader(bytes, 0, bytes.length, RdbWriter.VERSION_OF_ARRAYS, builder).readValue();
      to.accept(draft.partition(), draft.entry());
    }
  }
}
