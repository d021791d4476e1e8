package io.hydrion.cli.backup;

import io.hydrion.memory.Budget;
import io.hydrion.module.json.Json;
import io.hydrion.module.json.JsonCursor;
import io.hydrion.module.json.JsonKind;
import io.hydrion.module.json.service.JsonValue;
import io.hydrion.module.timeseries.SampleView;
import io.hydrion.module.timeseries.TimeSeries;
import io.hydrion.module.vectorset.VectorSetValue;
import io.hydrion.persistence.rdb.RdbReader;
import io.hydrion.persistence.rdb.ValueSink;
import io.hydrion.persistence.rdb.encoding.RdbFormatException;
import io.hydrion.persistence.rdb.encoding.RdbString;
import io.hydrion.store.object.ModuleInput;
import io.hydrion.util.ByteRanges;
import io.hydrion.util.Bytes;
import io.hydrion.util.SeededHash;
import java.io.ByteArrayOutputStream;
import java.io.IOException;

/**
 * A hash of what a value contains, whatever its encoding. It leaves out what replication does not
 * carry exactly: the times and delivery counts of a stream's consumers.
 */
final class ValueDigest implements ValueSink {
  private static final int FOOT = 10;
  private static final long SEED = SeededHash.newSeed();

  private final long horizon;

  /**
   * The sum of the hashes of all elements. In an ordered collection, each hash includes the
   * element's position.
   */
  private long sum;

  private long elements;
  private long group;
  private long consumer;

  private ValueDigest(long horizon) {
    this.horizon = horizon;
  }

  /**
   * Hashes a DUMP payload; returns 0 for a missing value.
   *
   * @param horizon hash fields that expire by this time, in epoch milliseconds, are ignored
   * @throws RdbFormatException if the payload is invalid
   */
  static long of(byte[] payload, long horizon) {
    ValueDigest digest = new ValueDigest(horizon);
    if (payload.length > FOOT) {
      int end = payload.length - FOOT;
      new RdbReader(payload, 0, end, Bytes.getShort(payload, end), digest).readValue();
    }
    return digest.sum;
  }

  private static long hash(RdbString text) {
    return SeededHash.of(text.bytes(), text.offset(), text.length(), SEED);
  }

  private void add(char kind, long... parts) {
    long hash = kind;
    for (long part : parts) {
      hash = SeededHash.of(SeededHash.of(hash) + part);
    }
    sum += hash;
  }

  @Override
  public void string(RdbString value) {
    add('s', hash(value));
  }

  /**
   * Hashes a module value. For a probabilistic sketch only the type is hashed, because the same
   * commands may produce different contents on two servers.
   */
  @Override
  public void object(ModuleInput saved) {
    add('o', saved.moduleName().hashCode());
    try {
      if (saved.moduleName().equals(JsonValue.TYPE.moduleName())) {
        addJson(0, ((JsonValue) JsonValue.TYPE.loader().load(saved, Long.MAX_VALUE)).document());
      } else if (saved.moduleName().equals(TimeSeries.TYPE.moduleName())) {
        addSeries((TimeSeries) TimeSeries.TYPE.loader().load(saved, Long.MAX_VALUE));
      } else if (saved.moduleName().equals(VectorSetValue.TYPE.moduleName())) {
        ByteArrayOutputStream content = new ByteArrayOutputStream();
        VectorSetValue.TYPE.loader().load(saved, Long.MAX_VALUE).digest(content);
        add('v', SeededHash.of(content.toByteArray()));
      }
    } catch (IOException e) {
      throw new RdbFormatException(String.valueOf(e.getMessage()));
    }
  }

  /**
   * Hashes a time series. Samples are reduced to float precision, because each server computes its
   * own compactions and may round differently.
   */
  private void addSeries(TimeSeries series) {
    add('T', series.options().retentionMillis(), SeededHash.of(series.labels().packed()));
    for (SampleView.Cursor sample = series.all().cursor(); sample.next(); ) {
      add('t', sample.time(), Float.floatToIntBits((float) sample.value()));
    }
  }

  /**
   * Adds each value with a hash of its path, so the order of an object's members does not count.
   */
  private void addJson(long path, Json value) {
    JsonKind kind = value.kind();
    add('j', path, kind.isContainer() ? kind.label().hashCode() : SeededHash.of(value.toBytes()));
    for (JsonCursor member = new JsonCursor(value, Budget.NONE); member.next(); ) {
      long step = kind == JsonKind.OBJECT ? SeededHash.of(member.name().toBytes()) : member.index();
      addJson(SeededHash.of(SeededHash.of(path) + step), member.value());
    }
  }

  @Override
  public void listElement(RdbString element) {
    add('l', elements++, hash(element));
  }

  @Override
  public void setMember(RdbString member) {
    add('m', hash(member));
  }

  @Override
  public void sortedSetMember(RdbString member, double score) {
    // Servers round the distances of STOREDIST differently, and some encodings turn -0 into 0.
    double compared = score == Math.rint(score) ? score + 0.0 : (float) score;
    add('z', hash(member), Double.doubleToLongBits(compared));
  }

  @Override
  public void hashField(RdbString field, RdbString value, long expireAt) {
    if (expireAt > horizon) {
      add('h', hash(field), hash(value), expireAt);
    }
  }

  @Override
  public void arrayElement(long index, RdbString element) {
    add('a', index, hash(element));
  }

  @Override
  public void arrayNext(long index) {
    add('n', index);
  }

  @Override
  public void streamEntry(long ms, long seq, ByteRanges words, int count) {
    for (int i = 0; i < count; i++) {
      add('x', ms, seq, i, SeededHash.of(words.bytes(i), words.offset(i), words.length(i), SEED));
    }
  }

  @Override
  public void stream(StreamState state) {
    add('X', state.length(), state.lastMs(), state.lastSeq());
  }

  @Override
  public void streamGroup(RdbString name, long lastMs, long lastSeq, long entriesRead) {
    group = hash(name);
    add('g', group, lastMs, lastSeq);
  }

  @Override
  public void streamConsumer(RdbString name, long seenAt, long activeAt) {
    consumer = hash(name);
  }

  @Override
  public void streamPending(long ms, long seq, long deliveredAt, long deliveries) {
    add('p', group, consumer, ms, seq);
  }

  @Override
  public void streamReleased(long ms, long seq, long deliveries) {
    add('r', group, ms, seq);
  }

  @Override
  public void idempotencySettings(int seconds, int sizeMax) {}

  @Override
  public void idempotentId(byte[] producer, RdbString mark, long ms, long seq) {}

  @Override
  public void idempotencyCounts(long added, long duplicates) {}
}
