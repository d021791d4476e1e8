package io.hydrion.module.timeseries;

import io.hydrion.memory.Copies;
import io.hydrion.store.object.ModuleInput;
import io.hydrion.store.object.ModuleOutput;
import java.io.IOException;
import java.nio.ByteBuffer;
import java.nio.ByteOrder;

/**
 * Reads and writes the compressed sample chunks of Redis's RDB files (Pelkonen et al., "Gorilla",
 * VLDB 2015). The header holds the first sample and the encoder's state. Each further sample is
 * stored as its timestamp's delta-of-delta, and its value's XOR with the previous value.
 */
final class GorillaChunk {
  /**
   * The bit width of a timestamp's delta-of-delta, indexed by the number of 1 bits in its prefix.
   */
  private static final int[] WIDTHS = {0, 5, 8, 11, 15, 32, 64};

  private static final int ONES_MAX = WIDTHS.length - 1;
  private static final int LEADING_BITS = 5;
  private static final int LENGTH_BITS = 6;

  private long time;
  private long interval;
  private long value;

  /**
   * The numbers of leading and trailing zero bits around the current window of meaningful XOR bits.
   */
  private int leading = 32;

  private int trailing = 32;

  private GorillaChunk(long time, long value) {
    this.time = time;
    this.value = value;
  }

  /**
   * Writes samples as one Gorilla-compressed chunk.
   *
   * @param sizeMin the size in bytes to which the data is padded; a multiple of 8
   */
  static void write(SampleList samples, int sizeMin, ModuleOutput out) throws IOException {
    long firstTime = samples.size() == 0 ? 0 : samples.time(0);
    long firstValue = samples.size() == 0 ? 0 : Double.doubleToRawLongBits(samples.value(0));
    GorillaChunk state = new GorillaChunk(firstTime, firstValue);
    SampleBits bits = new SampleBits();
    for (int i = 1; i < samples.size(); i++) {
      state.writeTime(samples.time(i), bits);
      state.writeValue(Double.doubleToRawLongBits(samples.value(i)), bits);
    }
    long[] words = bits.toWords();
    ByteBuffer data = ByteBuffer.allocate(Math.max(sizeMin, Long.BYTES * words.length));
    data.order(ByteOrder.LITTLE_ENDIAN).asLongBuffer().put(words);
    long[] header = {
      data.capacity(),
      samples.size(),
      bits.length(),
      firstValue,
      firstTime,
      state.time,
      state.interval,
      state.value,
      state.leading,
      state.trailing
    };
    for (long number : header) {
      out.unsigned(number);
    }
    out.string(data.array(), 0, data.capacity());
  }

  private void writeTime(long next, SampleBits out) {
    long change = next - time - interval;
    int ones = change == 0 ? 0 : 1;
    while (ones > 0 && signed(change, WIDTHS[ones]) != change) {
      ones++;
    }
    out.write((1L << ones) - 1, Math.min(ones + 1, ONES_MAX));
    out.write(change, WIDTHS[ones]);
    interval = next - time;
    time = next;
  }

  private void writeValue(long next, SampleBits out) {
    long difference = next ^ value;
    value = next;
    out.write(difference == 0 ? 0 : 1, 1);
    if (difference == 0) {
      return;
    }
    int before = Math.min(Long.numberOfLeadingZeros(difference), (1 << LEADING_BITS) - 1);
    int after = Long.numberOfTrailingZeros(difference);
    boolean keepsWindow =
        before >= leading
            && after >= trailing
            && before - leading + after - trailing < LEADING_BITS + LENGTH_BITS;
    out.write(keepsWindow ? 0 : 1, 1);
    if (!keepsWindow) {
      leading = before;
      trailing = after;
      out.write(leading, LEADING_BITS);
      out.write(window() - 1L, LENGTH_BITS);
    }
    out.write(difference >>> trailing, window());
  }

  static void read(ModuleInput in, SeriesFormat.Sink to) throws IOException {
    SeriesFormat.skip(in, 1); // skip the chunk's allocated size
    long count = in.unsigned();
    long length = in.unsigned();
    long firstValue = in.unsigned();
    GorillaChunk state = new GorillaChunk(in.unsigned(), firstValue);
    SeriesFormat.skip(in, 5);
    ByteBuffer data = in.string().order(ByteOrder.LITTLE_ENDIAN);
    SeriesFormat.require(
        count >= 0 && length >= 0 && length <= (long) Byte.SIZE * (data.remaining() & ~7),
        "the size of a chunk");
    long[] words = Copies.make(length / Byte.SIZE, () -> new long[(int) ((length + 63) >>> 6)]);
    data.asLongBuffer().get(words);
    SampleBits.Reader bits = new SampleBits.Reader(words);
    for (long i = 0; i < count; i++) {
      if (i > 0) {
        state.readSample(bits);
      }
      SeriesFormat.require(bits.position() <= length, "the number of samples");
      to.add(state.time, Double.longBitsToDouble(state.value));
    }
  }

  private void readSample(SampleBits.Reader in) throws IOException {
    int ones = Math.min(Long.numberOfTrailingZeros(~in.peek()), ONES_MAX);
    in.skip(Math.min(ones + 1, ONES_MAX));
    int width = WIDTHS[ones];
    interval += signed(in.read(width), width);
    time += interval;
    if (in.read(1) != 0) {
      if (in.read(1) != 0) {
        leading = (int) in.read(LEADING_BITS);
        trailing = Long.SIZE - leading - ((int) in.read(LENGTH_BITS) + 1);
        SeriesFormat.require(trailing >= 0, "a value");
      }
      value ^= in.read(window()) << trailing;
    }
  }

  private int window() {
    return Long.SIZE - leading - trailing;
  }

  private static long signed(long number, int bits) {
    return (number << -bits) >> -bits;
  }
}
