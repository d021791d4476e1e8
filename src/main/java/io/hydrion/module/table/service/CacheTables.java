package io.hydrion.module.table.service;

import io.hydrion.execution.Request;
import io.hydrion.memory.Budget;
import io.hydrion.module.table.Column;
import io.hydrion.module.table.Rows;
import io.hydrion.module.table.Schema;
import io.hydrion.module.table.cpu.Query;
import io.hydrion.module.table.data.TableException;
import io.hydrion.module.table.format.FieldRows;
import io.hydrion.module.table.format.TableLog;
import io.hydrion.module.table.format.TableLog.Definition;
import io.hydrion.module.table.service.KeyScan.Page;
import io.hydrion.module.table.service.LiveSource.Demand;
import io.hydrion.module.table.service.TableLoad.Loaded;
import io.hydrion.module.table.sql.text.SourceKind;
import io.hydrion.protocol.CommandError;
import io.hydrion.protocol.Errors;
import io.hydrion.protocol.GivenOptions;
import io.hydrion.protocol.RespWriter;
import io.hydrion.util.text.Glob;
import java.util.ArrayList;
import java.util.List;
import java.util.Objects;
import java.util.concurrent.atomic.AtomicReference;
import java.util.function.Consumer;
import java.util.function.Predicate;
import java.util.stream.IntStream;

/** Copies live data into tables. */
final class CacheTables {
  private final TableService tables;

  CacheTables(TableService tables) {
    this.tables = tables;
  }

  /**
   * Implements TABLE.SCAN, with which another cluster node fetches a page of this node's keys as
   * rows. A pattern without wildcards is looked up directly. WATCH and UNWATCH take the ID of a
   * watch in place of the cursor.
   */
  void scan(Request request, RespWriter out) {
    long cursor = TableArguments.number(request, 1, 0, Long.MAX_VALUE);
    if (request.is(2, "watch")) {
      tables.sources.watches.watch(request, cursor, out);
      return;
    } else if (request.is(2, "unwatch")) {
      out.bulk(tables.sources.watches.end(cursor).toByteArray());
      return;
    }
    if (request.argc() - 4 > Schema.COLUMNS_MAX) {
      throw new CommandError(Errors.SYNTAX);
    }
    List<byte[]> fields = new ArrayList<>();
    for (int i = 4; i < request.argc(); i++) {
      fields.add(request.copy(i));
    }
    byte[] pattern = request.copy(3);
    KeyScan scan = tables.sources.scan(request, KeyScan.source(request, 2), pattern);
    request.budget().reserve(3L * pattern.length); // for the key, in a buffer that doubles
    byte[] key = Glob.unescape(pattern);
    Page page =
        key == null
            ? scan.read(cursor, fields, request.budget())
            : scan.lookUp(key, fields, request.budget());
    out.array(2);
    out.integer(page.cursor());
    out.array(page.rows().size());
    for (List<byte[]> row : page.rows()) {
      out.array(row.size());
      row.forEach(out::bulk);
    }
  }

  /** Implements TABLE.LOAD with FROM, which loads rows from keys instead of a file. */
  void load(Request request) {
    boolean replaces = false;
    boolean mustExist = false;
    boolean mustBeNew = false;
    GivenOptions given = new GivenOptions();
    int end = request.argc();
    for (; end > 5; end--) {
      if (request.is(end - 1, "append") || request.is(end - 1, "replace")) {
        given.add("append/replace");
        replaces = request.is(end - 1, "replace");
      } else if (request.is(end - 1, "nx") || request.is(end - 1, "xx")) {
        given.add("nx/xx");
        mustExist = request.is(end - 1, "xx");
        mustBeNew = !mustExist;
      } else {
        break;
      }
    }
    SourceKind kind = end < 5 ? null : SourceKind.named(request.text(3, 16));
    if (kind == null || !kind.takes(end - 4)) {
      throw new CommandError(Errors.SYNTAX);
    }
    TableLoad load = new TableLoad(request, tables.stored, replaces);
    load.checkExistence(mustExist, mustBeNew);
    Definition old = load.old();
    request.budget().reserve(request.byteCount());
    SourceIsolation isolation = tables.sources.newIsolation(request);
    LiveSource source =
        tables.sources.open(
            request, kind, IntStream.range(4, end).mapToObj(request::copy).toList(), isolation);
    Query query = tables.query(TableChanges.MILLIS_MAX);
    tables.await(
        request,
        query,
        () -> {
          AtomicReference<Loaded> loaded = new AtomicReference<>();
          Runnable read =
              () ->
                  loaded.set(
                      old == null
                          ? intoNewTable(load, source, isolation, query)
                          : into(load, old.schema(), source, query));
          if (!isolation.tryRead(query.budget(), false, read)) {
            isolation.readLocked(read);
          }
          return Objects.requireNonNull(loaded.get());
        },
        (again, to, loaded) -> {
          if (old == null && loaded.rows() == 0 && source.hasFields()) {
            // No rows were loaded, so create no table: it would lack the inferred columns that
            // later loads need.
            to.integer(0);
          } else {
            load.finish(again, to, loaded);
          }
        });
  }

  private static Loaded into(TableLoad load, Schema schema, LiveSource source, Query query) {
    List<String> fields = schema.columns().stream().map(Column::name).toList();
    Demand demand = new Demand(fields, null, 0, Long.MAX_VALUE);
    return load.prepare(
        schema, insertion(source, schema, demand, key -> {}, query), List.of(), query);
  }

  /**
   * Loads a source into a new table. A first pass infers the columns without keeping any rows. If
   * the second pass changes the inferred schema, the load starts over.
   */
  private static Loaded intoNewTable(
      TableLoad load, LiveSource source, SourceIsolation isolation, Query query) {
    Runnable forgetPass = isolation.mark();
    LiveSource.Profile profile = new LiveSource.Profile(source, query.budget());
    while (true) {
      forgetPass.run();
      Schema schema = profile.schema();
      try {
        TableLog.Insertion rows = insertion(source, schema, Demand.ALL, profile::add, query);
        if (schema.equals(profile.schema())) {
          return load.prepare(schema, rows, List.of(), query);
        }
      } catch (TableException e) {
        if (e.reason() != TableException.Reason.VALUE || schema.equals(profile.schema())) {
          throw e;
        }
      }
      query.budget().releaseAll();
    }
  }

  private static TableLog.Insertion insertion(
      LiveSource source, Schema schema, Demand demand, Consumer<List<byte[]>> keys, Query query) {
    return TableLog.Insertion.of(
        query,
        insertion -> {
          Budget memory = query.budget().child();
          FieldRows batch =
              new FieldRows(schema, source.keyColumn(), FieldRows.Conversion.ROUNDING, memory);
          Predicate<Rows> insert =
              rows -> {
                insertion.add(rows);
                return true;
              };
          source.read(
              demand,
              query.budget(),
              keys,
              record -> {
                batch.add(record);
                return !batch.isFull() || batch.flush(insert);
              });
          batch.flush(insert);
          memory.releaseAll();
        });
  }
}
