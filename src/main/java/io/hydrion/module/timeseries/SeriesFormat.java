package io.hydrion.module.timeseries;

import io.hydrion.memory.Budget;
import io.hydrion.memory.Copies;
import io.hydrion.memory.Heap;
import io.hydrion.memory.NoMemoryException;
import io.hydrion.store.object.ModuleInput;
import io.hydrion.store.object.ModuleOutput;
import io.hydrion.store.object.ObjectType;
import io.hydrion.store.object.ObjectValue;
import io.hydrion.util.Buffers;
import io.hydrion.util.ByteKey;
import io.hydrion.util.Bytes;
import java.io.IOException;
import java.io.OutputStream;
import java.nio.ByteBuffer;
import java.nio.ByteOrder;
import java.util.ArrayList;
import java.util.Arrays;
import java.util.List;

/** A series as RedisTimeSeries saves it: its settings, labels and rules, and then its chunks. */
final class SeriesFormat {
  /**
   * The oldest supported RDB encoding version: that of RedisTimeSeries 1.8 and 1.10, which lacks
   * the IGNORE option.
   */
  private static final int VERSION_MIN = 7;

  /**
   * The RDB encoding version of Redis 8.6, in which a compaction rule records whether its
   * unfinished bucket has any samples that the aggregator accepts.
   */
  static final int VERSION_WITH_NAN = 9;

  private static final int PLAIN = 1;
  private static final int COMPRESSED = 2;
  private static final int PLAIN_SAMPLE_BYTES = 16;

  /**
   * The maximum size in bytes to which the last saved chunk is padded. Redis saves that chunk's
   * unused capacity, and appends into it after loading.
   */
  private static final int PADDED_MAX = 4096;

  /**
   * The estimated bytes per compressed sample, used to decide how many samples go into each saved
   * chunk.
   */
  private static final int COMPRESSED_SAMPLE_BYTES = 4;

  private SeriesFormat() {}

  static void write(TimeSeries series, byte[] key, boolean hasLinks, ModuleOutput out)
      throws IOException {
    SeriesOptions options = series.options();
    SampleView all = series.all();
    long count = all.count();
    write(key, out);
    out.unsigned(options.retentionMillis());
    out.unsigned(options.chunkBytes());
    out.unsigned(options.isCompressed() ? COMPRESSED : PLAIN);
    out.unsigned(series.lastTime());
    out.real(series.lastValue());
    out.unsigned(count);
    out.unsigned(options.policy().id);
    ByteKey source = hasLinks ? series.source() : null;
    out.unsigned(source == null ? 0 : 1);
    if (source != null) {
      write(source.bytes(), out);
    }
    out.unsigned(options.ignoredMillis());
    out.real(options.ignoredDifference());
    List<String> words = series.labels().words();
    out.unsigned(words.size() / 2);
    for (String word : words) {
      write(Bytes.of(word), out);
    }
    List<CompactionRule> rules = hasLinks ? series.rules() : List.of();
    out.unsigned(rules.size());
    for (CompactionRule rule : rules) {
      write(rule.destination().bytes(), out);
      rule.save(out);
    }
    writeChunks(all.cursor(), count, options, out);
  }

  private static void write(byte[] string, ModuleOutput out) throws IOException {
    out.string(string, 0, string.length);
  }

  private static void writeChunks(
      SampleView.Cursor cursor, long count, SeriesOptions options, ModuleOutput out)
      throws IOException {
    int size = Math.min(options.chunkBytes(), PADDED_MAX);
    int most = size / (options.isCompressed() ? COMPRESSED_SAMPLE_BYTES : PLAIN_SAMPLE_BYTES);
    long chunks = Math.max(1, Math.ceilDiv(count, most));
    out.unsigned(chunks);
    SampleList list = new SampleList(Budget.NONE);
    for (long left = chunks; left > 0; left--) {
      list.clear();
      while (list.size() < most && cursor.next()) {
        list.add(cursor.time(), cursor.value());
      }
      if (options.isCompressed()) {
        GorillaChunk.write(list, left == 1 ? size : 0, out);
      } else {
        writePlain(list, size, out);
      }
    }
  }

  private static void writePlain(SampleList list, int size, ModuleOutput out) throws IOException {
    ByteBuffer data = ByteBuffer.allocate(size).order(ByteOrder.LITTLE_ENDIAN);
    for (int i = 0; i < list.size(); i++) {
      data.putLong(list.time(i)).putDouble(list.value(i));
    }
    out.unsigned(list.size() == 0 ? 0 : list.time(0));
    out.unsigned(list.size());
    out.unsigned(size);
    write(data.array(), out);
  }

  /** Reads a time series in RedisTimeSeries's RDB format; see {@link ObjectType.Loader#load}. */
  static TimeSeries read(ModuleInput in, long bytesMax) throws IOException {
    if (in.version() < VERSION_MIN) {
      throw new IOException("it is older than RedisTimeSeries 1.8; save it with a later version");
    }
    in.string(length -> OutputStream.nullOutputStream()); // skip the key name
    long retention = in.unsigned();
    long chunkBytes = in.unsigned();
    boolean isCompressed = (in.unsigned() & PLAIN) == 0;
    skip(in, 1); // skip the last sample and the count, which are derived from the chunks
    in.real();
    skip(in, 1);
    DuplicatePolicy policy = policy(in.unsigned());
    ByteKey source = in.unsigned() == 0 ? null : key(in);
    long ignoredMillis = in.version() > VERSION_MIN ? in.unsigned() : 0;
    double ignoredDifference = in.version() > VERSION_MIN ? in.real() : 0;
    require(retention >= 0 && ignoredMillis >= 0 && ignoredDifference >= 0, "an option");
    int size =
        Math.clamp(chunkBytes & ~7, SeriesOptions.CHUNK_BYTES_MIN, SeriesOptions.CHUNK_BYTES_MAX);
    SeriesOptions options =
        new SeriesOptions(retention, size, isCompressed, policy, ignoredMillis, ignoredDifference);
    Samples samples = new Samples(isCompressed);
    TimeSeries series = new TimeSeries(options, labels(in), samples);
    if (source != null) {
      series.setSource(source);
    }
    readRules(in, series);
    readChunks(in, isCompressed, samples, bytesMax - series.bytes());
    samples.dropChunksBefore(series.horizon());
    return series;
  }

  /**
   * Decodes a saved duplicate policy. ID 0 means that the series used the server's default, and is
   * loaded as BLOCK.
   */
  private static DuplicatePolicy policy(long id) throws IOException {
    return Arrays.stream(DuplicatePolicy.values())
        .filter(policy -> policy.id == (id == 0 ? DuplicatePolicy.BLOCK.id : id))
        .findAny()
        .orElseThrow(() -> new IOException("unknown duplicate policy " + id));
  }

  private static ByteKey key(ModuleInput in) throws IOException {
    ByteBuffer name = in.string();
    return new ByteKey(Copies.of(name, name.position(), name.remaining()));
  }

  private static Labels labels(ModuleInput in) throws IOException {
    long count = in.unsigned();
    require(count >= 0 && count <= Labels.BYTES_MAX, "the number of labels");
    List<String> words = new ArrayList<>();
    for (long bytes = 0; words.size() < 2 * count; ) {
      ByteBuffer word = in.string();
      bytes += 1L + word.remaining();
      require(bytes <= Labels.BYTES_MAX, "the size of the labels");
      words.add(Buffers.string(word, word.position(), word.remaining()));
    }
    return Labels.of(words);
  }

  private static void readRules(ModuleInput in, TimeSeries series) throws IOException {
    long count = in.unsigned();
    require(count >= 0, "the number of rules");
    for (long i = 0; i < count; i++) {
      ByteKey destination = key(in);
      require(series.rule(destination) == null, "the destination of a rule");
      CompactionRule rule = CompactionRule.load(destination, in);
      String error = TimeSeries.checkLimits(series.rules(), rule.aggregator());
      if (error != null) {
        throw new IOException(error);
      }
      series.addRule(rule);
    }
  }

  /** Receives the samples decoded from a saved chunk. */
  interface Sink {
    void add(long time, double value) throws IOException;
  }

  private static void readChunks(ModuleInput in, boolean isCompressed, Samples to, long bytesMax)
      throws IOException {
    long[] checkedBytes = {0};
    Sink sink =
        (time, value) -> {
          require(time >= 0 && (to.isEmpty() || time > to.lastTime()), "the order of the samples");
          to.append(time, value);
          long bytes = to.bytes();
          if (bytes > bytesMax) {
            throw NoMemoryException.forData(bytes);
          } else if (bytes > checkedBytes[0] + Heap.UNCHECKED_MAX) {
            checkedBytes[0] = bytes;
            if (Heap.isExhausted()) {
              throw NoMemoryException.forData(bytes);
            }
          }
        };
    long count = in.unsigned();
    require(count >= 0, "the number of chunks");
    for (long i = 0; i < count; i++) {
      if (isCompressed) {
        GorillaChunk.read(in, sink);
      } else {
        readPlain(in, sink);
      }
    }
  }

  private static void readPlain(ModuleInput in, Sink to) throws IOException {
    skip(in, 1); // skip the chunk's first timestamp
    long count = in.unsigned();
    skip(in, 1); // skip the chunk's allocated size
    ByteBuffer data = in.string().order(ByteOrder.LITTLE_ENDIAN);
    require(count >= 0 && count <= data.remaining() / PLAIN_SAMPLE_BYTES, "the size of a chunk");
    for (int i = 0; i < count; i++) {
      to.add(data.getLong(), data.getDouble());
    }
  }

  /** Skips saved integers that are not needed for loading. */
  static void skip(ModuleInput in, int numbers) throws IOException {
    for (int i = 0; i < numbers; i++) {
      in.unsigned();
    }
  }

  static void require(boolean holds, String what) throws IOException {
    if (!holds) {
      throw new IOException(what + " is invalid");
    }
  }

  /**
   * Loads time series from RDB files, including Redis 8.6's encoding version. Hydrion writes Redis
   * 8.0's version, which both Redis releases can load.
   */
  static final class Loader implements ObjectType.Loader {
    @Override
    public boolean readsLater(int version) {
      return version == VERSION_WITH_NAN;
    }

    @Override
    public ObjectValue load(ModuleInput in, long bytesMax) throws IOException {
      return read(in, bytesMax);
    }
  }
}
