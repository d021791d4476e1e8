package io.hydrion.module.table.service;

import io.hydrion.memory.Budget;
import io.hydrion.module.table.Schema;
import io.hydrion.module.table.data.Type;
import io.hydrion.module.timeseries.SampleList;
import io.hydrion.module.timeseries.command.SeriesSearch;
import io.hydrion.module.timeseries.command.SeriesSearch.Match;
import io.hydrion.util.Bytes;
import io.hydrion.util.Slots;
import java.time.Instant;
import java.util.ArrayList;
import java.util.List;
import java.util.function.Consumer;
import java.util.function.Predicate;

/** The samples of the time series that match conditions on their labels. */
record SeriesSource(SeriesSearch.Samples search, SourceIsolation isolation) implements LiveSource {
  static final String TIME = "__time";
  private static final String VALUE = "__value";

  /** The steps of a budget that converting one field of a sample takes. */
  private static final int FIELD_STEPS = 16;

  @Override
  public Schema.Builder fixedColumns(Type keyType) {
    return Schema.builder()
        .column("__key", keyType)
        .column(TIME, Type.TIMESTAMPTZ)
        .column(VALUE, Type.F64);
  }

  @Override
  public boolean hasFields() {
    return true;
  }

  @Override
  public void read(
      Demand demand, Budget budget, Consumer<List<byte[]>> keys, Predicate<List<byte[]>> rows) {
    isolation.noteRead(0, Slots.COUNT);
    Budget samples = budget.child();
    for (Match match : search.between(demand.fromMillis(), demand.toMillis(), samples)) {
      budget.check();
      isolation.check();
      List<byte[]> record = new ArrayList<>();
      record.add(Bytes.of(match.key()));
      match
          .labels()
          .toMap()
          .forEach((name, value) -> record.addAll(List.of(Bytes.of(name), Bytes.of(value))));
      keys.accept(record);
      if (!readSamples(match.samples(), record, budget, rows)) {
        break;
      }
    }
    samples.releaseAll();
  }

  /** Extends the record of a series by each of its samples. Returns whether more are wanted. */
  private boolean readSamples(
      SampleList samples, List<byte[]> record, Budget budget, Predicate<List<byte[]>> rows) {
    int time = record.size() + 1;
    int value = time + 2;
    record.addAll(List.of(Bytes.of(TIME), Bytes.EMPTY, Bytes.of(VALUE), Bytes.EMPTY));
    for (int i = 0; i < samples.size(); i++) {
      budget.spend((long) FIELD_STEPS * record.size());
      isolation.check();
      record.set(time, Bytes.of(Instant.ofEpochMilli(samples.time(i)).toString()));
      record.set(value, Bytes.of(Double.toString(samples.value(i))));
      if (!rows.test(record)) {
        return false;
      }
    }
    return true;
  }
}
