package io.hydrion.persistence.rdb;

import io.hydrion.config.Config;
import io.hydrion.config.Settings;
import io.hydrion.memory.Copies;
import io.hydrion.persistence.rdb.encoding.RdbOutput;
import io.hydrion.store.ColdRecord;
import io.hydrion.store.Entry;
import io.hydrion.store.Keyspace;
import io.hydrion.store.Partition;
import io.hydrion.store.object.ObjectValue;
import io.hydrion.store.stream.StreamValue;
import io.hydrion.store.type.ValueDraft;
import io.hydrion.util.Bytes;
import java.nio.ByteBuffer;
import java.util.function.BiConsumer;

/**
 * Serializes large collections and objects for the disk tier: the length of a value in RDB (4
 * bytes), and that value. A stream's entries follow it, in the blocks that they have in memory: the
 * block boundaries determine what XTRIM ~ deletes. An object is followed by its {@linkplain
 * ObjectValue#identity identity} (8 bytes), if it has one. Thread-safe.
 */
public final class RdbSerializer implements ColdRecord.Serializer {
  private final Keyspace keyspace;

  /**
   * Settings that disable listpack and intset encodings. An unpacked collection must stay unpacked
   * when read back from disk, or its encoding and element order would change.
   */
  private final Settings neverPacked =
      new Settings(
          Config.builder()
              .set("hash-max-listpack-entries", "0")
              .set("set-max-listpack-entries", "0")
              .set("set-max-intset-entries", "0")
              .set("zset-max-listpack-entries", "0")
              .build());

  public RdbSerializer(Keyspace keyspace) {
    this.keyspace = keyspace;
  }

  @Override
  public byte[] write(Partition partition, Entry entry) {
    RdbOutput out = new RdbOutput(false);
    out.bytes(new byte[Integer.BYTES], 0, Integer.BYTES);
    int end;
    if (partition.valueOf(entry) instanceof StreamValue stream) {
      new RdbStreamWriter(out, false).writeWithoutEntries(stream);
      end = out.size();
      stream.exportBlocks(block -> out.bytes(block, 0, block.length));
    } else {
      new RdbWriter(out).writeValue(partition, entry);
      end = out.size();
      long identity = entry.isObject() ? partition.object(entry).identity() : 0;
      if (identity != 0) {
        out.bytes(ByteBuffer.allocate(Long.BYTES).putLong(identity).array(), 0, Long.BYTES);
      }
    }
    Bytes.putInt(out.array(), 0, end - Integer.BYTES);
    return Copies.of(out.array(), 0, out.size());
  }

  @Override
  public void read(byte[] bytes, BiConsumer<Partition, Entry> to) {
    try (ValueDraft draft = new ValueDraft(neverPacked, keyspace)) {
      ValueBuilder builder = new ValueBuilder(draft, draft.partition(), draft.entry());
      int at = Integer.BYTES + Bytes.getInt(bytes, 0);
      new RdbReader(bytes, Integer.BYTES, at, RdbWriter.VERSION_OF_ARRAYS, builder).readValue();
      if (at < bytes.length && draft.entry().isObject()) {
        ObjectValue value = draft.partition().object(draft.entry());
        long identity = ByteBuffer.wrap(bytes).getLong(at);
        draft
            .partition()
            .storeObject(draft.entry(), value.withIdentity(identity), Partition.NEVER, 0);
      } else {
        while (at < bytes.length) {
          at = builder.streamBlock(bytes, at);
        }
      }
      to.accept(draft.partition(), draft.entry());
    }
  }
}
