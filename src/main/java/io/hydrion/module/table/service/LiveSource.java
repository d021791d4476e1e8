package io.hydrion.module.table.service;

import io.hydrion.memory.Budget;
import io.hydrion.module.table.Schema;
import io.hydrion.module.table.data.Type;
import io.hydrion.module.table.data.Utf8;
import io.hydrion.module.table.format.FieldRows;
import io.hydrion.util.ByteKey;
import java.util.List;
import java.util.function.Consumer;
import java.util.function.Predicate;
import org.jspecify.annotations.Nullable;

/**
 * Keys, time series or events, read as rows with the permissions of one client. A command's handler
 * opens a source, and a query thread that holds no lock reads it. A record is the name of a key or
 * stream, followed by alternating field names and values.
 */
interface LiveSource {
  /**
   * What a reader needs. A source may deliver more.
   *
   * @param fields the names of the fields; empty for all
   * @param keys the names of the keys, without duplicates; null for all
   * @param fromMillis the time of the first sample of a time series
   * @param toMillis the time of the last one
   */
  record Demand(List<String> fields, @Nullable List<ByteKey> keys, long fromMillis, long toMillis) {
    static final Demand ALL = new Demand(List.of(), null, 0, Long.MAX_VALUE);
    static final Demand NO_SAMPLES = new Demand(List.of(), null, Long.MAX_VALUE, Long.MAX_VALUE);
  }

  /** Returns the columns that exist whatever the data is. The first holds the key or stream. */
  Schema.Builder fixedColumns(Type keyType);

  /** Whether the data has fields or labels, which become further columns. */
  boolean hasFields();

  /** Whether a dot in the name of a field stands for a nested object. */
  default boolean isNested() {
    return false;
  }

  /**
   * Reads the data.
   *
   * @param keys receives one record for each key, with its fields or labels
   * @param rows receives one record for each row, and returns whether it wants more
   */
  void read(
      Demand demand, Budget budget, Consumer<List<byte[]>> keys, Predicate<List<byte[]>> rows);

  default String keyColumn() {
    return fixedColumns(Type.TEXT).build().columns().getFirst().name();
  }

  /** Infers the columns of a source from the records of its keys. */
  final class Profile {
    private final LiveSource source;
    private final FieldRows.Inference inference;
    private boolean hasBinaryKey;
    private boolean isEmpty = true;

    /** Reads the source once, unless all its columns are fixed. */
    Profile(LiveSource source, Budget budget) {
      this.source = source;
      inference =
          new FieldRows.Inference(source.fixedColumns(Type.TEXT).build(), source.isNested());
      if (source.hasFields()) {
        source.read(Demand.NO_SAMPLES, budget, this::add, row -> true);
      }
    }

    void add(List<byte[]> record) {
      isEmpty = false;
      hasBinaryKey = hasBinaryKey || !Utf8.isValid(record.getFirst(), 0, record.getFirst().length);
      if (source.hasFields()) {
        inference.add(record);
      }
    }

    boolean isEmpty() {
      return isEmpty;
    }

    Schema schema() {
      return inference.complete(source.fixedColumns(hasBinaryKey ? Type.BYTES : Type.TEXT));
    }
  }
}
