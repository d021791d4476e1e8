package io.hydrion.module.table.service;

import io.hydrion.cluster.Cluster;
import io.hydrion.command.KeyWalk;
import io.hydrion.execution.Authorization;
import io.hydrion.execution.Request;
import io.hydrion.memory.Budget;
import io.hydrion.memory.Heap;
import io.hydrion.module.json.Json;
import io.hydrion.module.json.JsonKind;
import io.hydrion.module.json.JsonStrings;
import io.hydrion.module.json.service.JsonValue;
import io.hydrion.module.table.Schema;
import io.hydrion.module.table.format.FieldRows;
import io.hydrion.protocol.CommandError;
import io.hydrion.protocol.Errors;
import io.hydrion.store.AggregateValue;
import io.hydrion.store.Entry;
import io.hydrion.store.Keyspace;
import io.hydrion.store.Partition;
import io.hydrion.store.ValueType;
import io.hydrion.store.hash.HashValue;
import io.hydrion.store.policy.EvictionPolicy;
import io.hydrion.util.Buffers;
import io.hydrion.util.Bytes;
import java.nio.ByteBuffer;
import java.util.ArrayList;
import java.util.Arrays;
import java.util.List;
import java.util.concurrent.atomic.LongAdder;
import org.jspecify.annotations.Nullable;

/** Reads the keys of a {@link KeyWalk} as rows. Used by one thread at a time. */
final class KeyScan {
  /** The kind of data that is loaded as table rows: key metadata, hashes or JSON documents. */
  enum Source {
    KEYS("pttl"),
    HASHES("hgetall"),
    JSON("json.get");

    /**
     * The command that the user's ACL permissions must allow on a key for that key to be included.
     */
    private final String command;

    Source(String command) {
      this.command = command;
    }

    private boolean includes(Entry key) {
      return switch (this) {
        case KEYS -> true;
        case HASHES -> key.type() == ValueType.HASH;
        case JSON -> key.typeName().equals(JsonValue.TYPE.name());
      };
    }
  }

  /**
   * A page of rows, each a key followed by alternating field names and values.
   *
   * @param cursor the cursor for the next page, or 0 at the end
   */
  record Page(long cursor, List<List<byte[]>> rows) {}

  private static final int WORK_PER_PAGE = 16 * KeyWalk.STEP;

  /** The heap overhead in bytes per value in a page of rows. */
  private static final int VALUE_BYTES = 32;

  /** Memory is reserved this far ahead, because a reservation costs more than copying a value. */
  private static final int RESERVED_AHEAD = 4096;

  final Source source;
  private final Keyspace keyspace;
  private final int database;
  private final LongAdder keysRead;
  final KeyWalk walk;

  /**
   * Creates a scan, after checking the user's ACL permissions.
   *
   * @param keysRead counts the keys that become rows
   */
  KeyScan(
      Request request, Source source, byte[] glob, @Nullable Cluster cluster, LongAdder keysRead) {
    this.keysRead = keysRead;
    this.source = source;
    keyspace = request.keyspace();
    database = request.db().index();
    walk = new KeyWalk(request, glob, source.command, cluster);
    Authorization.keysOf(request, "table.scan");
  }

  /** Parses argument {@code i} as KEYS, HASHES or JSON. */
  static Source source(Request request, int i) {
    return Arrays.stream(Source.values())
        .filter(source -> request.is(i, Bytes.lower(source.name())))
        .findAny()
        .orElseThrow(() -> new CommandError(Errors.SYNTAX));
  }

  /**
   * Reads the page of rows that starts at a cursor; see {@link KeyWalk#read}.
   *
   * @param fields the hash or JSON fields to read; empty for all
   */
  Page read(long cursor, List<byte[]> fields, Budget memory) {
    RowReader reader = new RowReader(fields, memory);
    return page(walk.read(cursor, WORK_PER_PAGE, reader), reader);
  }

  /** As {@link #read}, for a single key. The page has one row or none. */
  Page lookUp(byte[] key, List<byte[]> fields, Budget memory) {
    RowReader reader = new RowReader(fields, memory);
    walk.lookUp(key, reader);
    return page(0, reader);
  }

  private Page page(long cursor, RowReader reader) {
    keysRead.add(reader.rows.size());
    return new Page(cursor, reader.rows);
  }

  /** Collects the rows of one page. Each field counts as one unit of work. */
  private final class RowReader extends KeyWalk.Reader {
    final List<List<byte[]>> rows = new ArrayList<>();
    final List<byte[]> fields;
    final DocumentFields documentFields;
    final Budget memory;
    final List<ByteBuffer> fieldBuffers;
    long reserved;
    @Nullable HashValue flyweight;

    RowReader(List<byte[]> fields, Budget memory) {
      this.fields = fields;
      documentFields = new DocumentFields(source == Source.JSON ? fields : List.of());
      this.memory = memory;
      fieldBuffers = fields.stream().map(ByteBuffer::wrap).toList();
    }

    private void reserve(long bytes) {
      if (bytes > reserved) {
        memory.reserve(bytes + RESERVED_AHEAD);
        reserved += bytes + RESERVED_AHEAD;
      }
      reserved -= bytes;
    }

    @Override
    protected boolean wantsWholeSlots() {
      return true;
    }

    @Override
    protected void visit(Partition partition, Entry key) {
      if (!source.includes(key)) {
        return;
      }
      List<byte[]> row = new ArrayList<>(1 + 2 * Math.clamp(fields.size(), 1, 16));
      row.add(copy(key.keyBytes(), key.keyOffset(), key.keyLength()));
      addWork(key.isCold() ? KeyWalk.DISK_READ : 0);
      if (source == Source.KEYS) {
        describe(partition, key, row);
        rows.add(row);
      } else if (source == Source.JSON) {
        partition.withValue(
            key, (in, whole) -> add(((JsonValue) in.object(whole)).document(), row));
      } else {
        partition.withValue(key, (in, whole) -> add(open(in, whole), row));
      }
    }

    private HashValue open(Partition partition, Entry key) {
      if (flyweight == null) {
        flyweight = (HashValue) AggregateValue.of(partition, key);
      }
      flyweight.open(partition, key);
      return flyweight;
    }

    private void describe(Partition partition, Entry key, List<byte[]> row) {
      add("type", key.typeName(), row);
      add("bytes", Long.toString(partition.bytesOf(key)), row);
      if (key.hasExpiry()) {
        add("ttl", Long.toString(Math.round((key.expireAt() - now()) / 1000.0)), row);
      }
      EvictionPolicy policy = keyspace.stores().policy(database);
      long idle = policy.idleSeconds(partition.scanner().accessOf(key), now());
      if (idle >= 0) {
        add("idle", Long.toString(idle), row);
      }
    }

    private void add(String field, String value, List<byte[]> row) {
      reserve(2L * VALUE_BYTES + field.length() + value.length());
      row.add(Bytes.of(field));
      row.add(Bytes.of(value));
    }

    private void add(HashValue hash, List<byte[]> row) {
      if (fields.isEmpty()) {
        if (hash.size() >= Schema.COLUMNS_MAX) {
          throw FieldRows.tooManyFields();
        }
        hash.forEach(
            (a, field, fieldLength, value, valueLength, expireAt) -> {
              if (expireAt > now()) {
                row.add(copy(a, field, fieldLength));
                row.add(copy(a, value, valueLength));
              }
            });
      }
      for (ByteBuffer field : fieldBuffers) {
        addWork(1);
        if (hash.find(field, 0, field.capacity()) && hash.expireAt() > now()) {
          row.add(field.array());
          row.add(copy(hash.bytes(), hash.valueOffset(), hash.valueLength()));
        }
      }
      hash.setNow(now(), false, null);
      // Skip a hash whose fields have all expired. A large hash is assumed to have live fields, to
      // avoid counting them under the lock.
      if (row.size() > 1 || hash.size() > KeyWalk.STEP || hash.liveSize() > 0) {
        rows.add(row);
      }
    }

    private void add(Json document, List<byte[]> row) {
      if (document.kind() == JsonKind.OBJECT) {
        addWork(
            documentFields.forEach(
                document,
                (name, value) -> {
                  row.add(copy(name, 0, name.length));
                  row.add(text(value));
                }));
        rows.add(row);
      }
    }

    /** The content of a string, or the JSON text of another value. */
    private byte[] text(Json value) {
      boolean isString = value.kind() == JsonKind.STRING;
      int length = isString ? value.size(Budget.NONE) : value.length();
      addWork(1 + length / KeyWalk.BYTES_PER_UNIT);
      reserve((long) VALUE_BYTES + length);
      ByteBuffer text = Heap.allocate(length, () -> ByteBuffer.allocate(length));
      if (isString) {
        JsonStrings.writeContent(value, text::put);
      } else {
        value.writeTo(text::put);
      }
      return text.array();
    }

    private byte[] copy(ByteBuffer a, int off, int len) {
      addWork(1 + len / KeyWalk.BYTES_PER_UNIT);
      reserve((long) VALUE_BYTES + len);
      byte[] copy = len < RESERVED_AHEAD ? new byte[len] : Heap.newBytes(len);
      Buffers.copy(a, off, copy, 0, len);
      return copy;
    }

    private byte[] copy(byte[] a, int off, int len) {
      return copy(ByteBuffer.wrap(a), off, len);
    }
  }
}
