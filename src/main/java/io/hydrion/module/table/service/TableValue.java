package io.hydrion.module.table.service;

import io.hydrion.memory.Budget;
import io.hydrion.memory.NoMemoryException;
import io.hydrion.module.table.Column;
import io.hydrion.module.table.KeyLookup;
import io.hydrion.module.table.RowGroup;
import io.hydrion.module.table.Schema;
import io.hydrion.module.table.Table;
import io.hydrion.module.table.data.Scratch;
import io.hydrion.module.table.data.StringPool;
import io.hydrion.module.table.data.TableException;
import io.hydrion.module.table.data.Type;
import io.hydrion.module.table.data.Vector;
import io.hydrion.module.table.format.TableCodec;
import io.hydrion.module.table.format.TableLog;
import io.hydrion.store.Entry;
import io.hydrion.store.Partition;
import io.hydrion.store.object.ModuleInput;
import io.hydrion.store.object.ModuleOutput;
import io.hydrion.store.object.ObjectType;
import io.hydrion.store.object.ObjectValue;
import io.hydrion.util.Bytes;
import java.io.IOException;
import java.io.OutputStream;
import java.util.concurrent.ThreadLocalRandom;
import java.util.function.Consumer;
import org.jspecify.annotations.Nullable;

/**
 * A table as the value of a key. Immutable: each change stores a new version, which shares the
 * unchanged rows, so queries and snapshots need no copy.
 *
 * @param identity shared by versions that differ only by inserted rows. It starts as a random
 *     number, and each other change adds one.
 * @param type has the oldest encoding version that can hold the schema
 */
public record TableValue(Table version, long identity, ObjectType type) implements ObjectValue {
  public static final ObjectType TYPE = new ObjectType("table", "hyd-table", new Loader());

  /** The encoding version rises with the format, so that a check need not read the value. */
  private static final ObjectType NEWEST_TYPE =
      new ObjectType(TYPE.name(), TYPE.moduleName(), TableLog.FORMAT.current() - 1, TYPE.loader());

  /** The bits of an identity that count changes. An overflow only looks like a renumbering. */
  private static final int CHANGE_BITS = 20;

  TableValue(Table version) {
    this(
        version,
        (ThreadLocalRandom.current().nextLong() | Long.MIN_VALUE) & -1L << CHANGE_BITS,
        typeOf(version.schema()));
  }

  private static ObjectType typeOf(Schema schema) {
    return TableLog.versionOf(schema) == 1 ? TYPE : NEWEST_TYPE;
  }

  /** Returns the table that a record in memory holds, or null if it holds something else. */
  static @Nullable TableValue in(Partition partition, Entry record) {
    return record.isObject() && partition.object(record) instanceof TableValue table ? table : null;
  }

  private static final class Loader implements ObjectType.Loader {
    @Override
    public boolean readsLater(int version) {
      return version < TableLog.FORMAT.current();
    }

    @Override
    public ObjectValue load(ModuleInput in, long bytesMax) throws IOException {
      try {
        return new TableValue(
            TableCodec.load(
                in.chunks(),
                bytes -> {
                  if (bytes > bytesMax) {
                    throw new NoMemoryException("the table would not fit into maxmemory");
                  }
                }));
      } catch (TableException e) {
        throw new IOException(e.getMessage(), e);
      }
    }
  }

  Schema schema() {
    return version.schema();
  }

  TableLog.Part decode(byte[] part) {
    return TableLog.decode(part, schema(), version.nextRow());
  }

  /** Returns the new version of this table that results from applying a change. */
  TableValue with(TableLog.Part part) {
    Table.Successor next = version.next();
    part.change().accept(next);
    return new TableValue(
        next.finish(),
        part.onlyInserts() ? identity : identity + 1,
        part.isDefinition() ? typeOf(next.schema()) : type);
  }

  /** Returns a private version of this table. See {@link Table#fork}. */
  TableValue fork() {
    return new TableValue(version.fork());
  }

  /**
   * Fails if a change of rows would give two rows the same key. It is tried on a fork, since a
   * failed change of this version would make the next one rebuild the indexes.
   */
  void checkKeys(TableLog.Part part) {
    if (!schema().keys().isEmpty()) {
      TableValue trial = fork();
      KeyLookup.checkAdded(trial.version, trial.with(part).version);
    }
  }

  /**
   * Checks the keys of rows to insert, and returns what is left to check for a later version. That
   * takes time only for the rows that the table has gained since.
   */
  Consumer<TableValue> checkKeysAhead(TableLog.Part part, long rows, Budget memory) {
    if (schema().keys().isEmpty()) {
      return later -> {};
    }
    memory.reserve(
        Table.INDEXED_ROW_BYTES * rows * (schema().keys().size() + version.indexed().size()));
    TableValue empty = fork();
    Table trial = empty.with(part).version;
    KeyLookup.checkAdded(empty.version, trial);
    return later -> {
      if (later.numbering() == numbering() && later.version.nextRow() - version.nextRow() <= rows) {
        KeyLookup.checkAgainst(
            later.version.snapshot(), version.nextRow(), trial, row -> row >= Table.FORK_ROW);
      } else {
        later.checkKeys(part);
      }
    };
  }

  /** Identifies the versions of a table in which each row has the same number. */
  long numbering() {
    return identity >>> CHANGE_BITS;
  }

  /** Whether nothing but insertions has happened since an earlier version. */
  boolean hasOnlyGrownSince(TableValue earlier) {
    return identity == earlier.identity;
  }

  /** Whether nothing has happened to the table between the two, except a move to disk and back. */
  @Override
  public boolean equals(@Nullable Object other) {
    return other instanceof TableValue table
        && hasOnlyGrownSince(table)
        && version.nextRow() == table.version.nextRow();
  }

  @Override
  public int hashCode() {
    return Long.hashCode(identity);
  }

  @Override
  public ObjectValue withIdentity(long kept) {
    return new TableValue(version, kept, type);
  }

  @Override
  public long bytes() {
    return version.memoryBytes();
  }

  @Override
  public void save(ModuleOutput out) throws IOException {
    out.chunks(bytes -> TableCodec.save(version, bytes));
  }

  @Override
  public ObjectValue copy() {
    return new TableValue(version);
  }

  @Override
  public void digest(OutputStream out) throws IOException {
    out.write(TableLog.definition(TableLog.Definition.of(version)));
    Scratch scratch = new Scratch();
    for (Column column : schema().columns()) {
      for (RowGroup group : version.snapshot().groups()) {
        for (int from = 0; from < group.size(); from += Scratch.ROWS) {
          Scratch.Mark mark = scratch.mark();
          Vector values =
              group.read(column, from, Math.min(Scratch.ROWS, group.size() - from), scratch);
          for (int i = 0; i < values.size(); i++) {
            if (!group.isDeleted(from + i)) {
              digest(values, i, out);
            }
          }
          scratch.release(mark);
        }
      }
    }
  }

  private static void digest(Vector values, int row, OutputStream out) throws IOException {
    if (values.isNull(row) || values.type().storage() != Type.Storage.BYTES) {
      out.write(Bytes.of("[" + values.get(row) + "]"));
    } else {
      StringPool pool = values.pool();
      int entry = values.entry(row);
      out.write(Bytes.of(pool.length(entry) + ":"));
      out.write(pool.bytes(), pool.start(entry), pool.length(entry));
    }
  }
}
