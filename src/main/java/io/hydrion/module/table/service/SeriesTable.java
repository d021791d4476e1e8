package io.hydrion.module.table.service;

import io.hydrion.execution.Request;
import io.hydrion.memory.Budget;
import io.hydrion.module.table.Schema;
import io.hydrion.module.table.cpu.Query;
import io.hydrion.module.table.data.Type;
import io.hydrion.module.table.data.Utf8;
import io.hydrion.module.table.format.FieldRows;
import io.hydrion.module.table.format.TableLog;
import io.hydrion.module.table.format.TableLog.Definition;
import io.hydrion.module.table.service.TableChanges.Loaded;
import io.hydrion.module.timeseries.SampleList;
import io.hydrion.module.timeseries.command.LabelIndex;
import io.hydrion.module.timeseries.command.SeriesSearch;
import io.hydrion.module.timeseries.command.SeriesSearch.Match;
import io.hydrion.util.Bytes;
import java.time.Instant;
import java.util.ArrayList;
import java.util.Collection;
import java.util.List;
import org.jspecify.annotations.Nullable;

/**
 * Runs one TABLE.LOAD FROM SERIES, which creates a row per time series sample. Used by one thread
 * at a time.
 */
final class SeriesTable {
  private static final String KEY = "__key";
  private static final String TIME = "__time";
  private static final String VALUE = "__value";

  private final SeriesSearch search;
  private final Query query;

  private final Budget samples;

  /**
   * Parses the label filters that select the time series.
   *
   * @param end the argument index after the last filter
   */
  SeriesTable(LabelIndex index, Request request, int end, Query query) {
    search = SeriesSearch.ofAllSamples(index, request, 4, end);
    this.query = query;

    samples = query.budget().child();
  }

  /**
   * Loads the samples of the matching time series.
   *
   * @param old the existing table's definition, or null to infer the columns from the labels
   */
  Loaded load(@Nullable Definition old, boolean replaces) {
    Collection<Match> matches = search.run(samples);
    Definition definition = old == null ? new Definition(infer(matches)) : old;
    TableLog.Insertion rows =
        TableLog.Insertion.of(
            query,
            insertion -> {
              Budget batch = query.budget().child();
              FieldRows to = new FieldRows(definition.schema(), KEY, batch, insertion::add);
              matches.forEach(match -> add(match, to));
              to.flush();
              batch.releaseAll();
            });
    samples.releaseAll();
    return Loaded.of(definition, rows, replaces || old == null, query);
  }

  private static Schema infer(Collection<Match> matches) {
    FieldRows.Inference inference = new FieldRows.Inference();
    boolean hasBinaryKey = false;
    for (Match match : matches) {
      List<byte[]> record = record(match);
      inference.add(record);
      hasBinaryKey |= !Utf8.isValid(record.getFirst(), 0, record.getFirst().length);
    }
    return inference.complete(
        Schema.builder()
            .column(KEY, hasBinaryKey ? Type.BYTES : Type.TEXT)
            .column(TIME, Type.TIMESTAMP)
            .column(VALUE, Type.F64));
  }

  /** Builds a record from a time series' key, followed by its label names and values. */
  private static List<byte[]> record(Match match) {
    List<byte[]> record = new ArrayList<>();
    record.add(Bytes.of(match.key()));
    match
        .labels()
        .toMap()
        .forEach((name, value) -> record.addAll(List.of(Bytes.of(name), Bytes.of(value))));
    return record;
  }

  private void add(Match match, FieldRows to) {
    List<byte[]> record = record(match);
    int time = record.size() + 1;
    int value = time + 2;
    record.addAll(List.of(Bytes.of(TIME), Bytes.EMPTY, Bytes.of(VALUE), Bytes.EMPTY));
    SampleList list = match.samples();
    for (int i = 0; i < list.size(); i++) {
      query.check();
      record.set(time, Bytes.of(Instant.ofEpochMilli(list.time(i)).toString()));
      record.set(value, Bytes.of(Double.toString(list.value(i))));
      to.add(record);
    }
  }
}
