package io.hydrion.module.timeseries;

import io.hydrion.util.Varint;

/** Encodes samples into a {@link SampleChunk} one at a time, and decodes them losslessly. */
final class SampleCodec {
  /*
   * A timestamp is stored as a delta-of-delta, as in Gorilla [1]. Most values are short decimals,
   * so a value is scaled to an integer by a power of ten, as in ALP [2], and stored as the delta
   * from the previous integer. Floating-point arithmetic produces values such as
   * 49.013999999999996. From the first such value on, each value in the chunk also stores a
   * correction in ULPs. A value that is not a short decimal is stored as the delta of its raw bits.
   *
   * All three numbers use an exponential Golomb code, whose order adapts to recent bit lengths.
   * Nothing has to be known in advance, so a series needs no buffer of uncompressed samples. A
   * reserved symbol in the timestamp's code signals a change of scale.
   *
   * [1] Pelkonen et al., "Gorilla: A Fast, Scalable, In-Memory Time Series Database", VLDB 2015
   * [2] Afroozeh, Kuffo, Boncz, "ALP: Adaptive Lossless floating-Point Compression", SIGMOD 2024
   */
  private static final double[] POWERS = {
    1e0, 1e1, 1e2, 1e3, 1e4, 1e5, 1e6, 1e7, 1e8, 1e9, 1e10, 1e11, 1e12, 1e13, 1e14
  };

  /**
   * The special scale at which a value is encoded as its raw IEEE 754 bits, instead of as a scaled
   * decimal.
   */
  private static final int RAW = POWERS.length;

  private static final int SCALE_BITS = 4;

  /**
   * The largest scaled integer in the decimal encoding. Beyond it, almost any double would pass as
   * a decimal with a small correction.
   */
  private static final double INTEGER_MAX = 0x1p47;

  private static final int CORRECTION_MAX = 3;

  /**
   * The number of samples after which the encoder tries a smaller decimal scale, so that one
   * high-precision outlier does not hurt compression for long.
   */
  private static final int REVIEW_INTERVAL = 32;

  /**
   * The reserved symbols of the timestamp encoding. Higher symbols encode a non-zero
   * delta-of-delta, shifted past the reserved ones.
   */
  private static final long SAME_INTERVAL = 0;

  private static final long NEW_SCALE = 1;

  /** The escape symbol for a timestamp delta-of-delta that follows as a full 64-bit value. */
  private static final long LARGE_CHANGE = 2;

  private static final int CHANGE_OFFSET = 2;

  /**
   * The fractional bits of the fixed-point running means of code lengths, which thus count
   * sixteenths of a bit.
   */
  private static final int FRACTION_BITS = 4;

  private final SampleBits bits;
  private final boolean isCompressed;
  private final long firstTime;
  private int count;
  private long time;
  private long interval;
  private double value;
  private long integer;
  private int scale;
  private boolean hasCorrections;
  private int timeLength;
  private int valueLength;

  /**
   * Creates an encoder for a new chunk.
   *
   * @param isCompressed if false, each sample takes 16 bytes
   */
  SampleCodec(long firstTime, boolean isCompressed) {
    this(firstTime, isCompressed, new SampleBits());
  }

  private SampleCodec(long firstTime, boolean isCompressed, SampleBits bits) {
    this.firstTime = firstTime;
    this.isCompressed = isCompressed;
    this.bits = bits;
    time = firstTime;
  }

  SampleCodec copy() {
    SampleCodec copy = new SampleCodec(firstTime, isCompressed, new SampleBits(bits));
    copy.count = count;
    copy.time = time;
    copy.interval = interval;
    copy.value = value;
    copy.integer = integer;
    copy.scale = scale;
    copy.hasCorrections = hasCorrections;
    copy.timeLength = timeLength;
    copy.valueLength = valueLength;
    return copy;
  }

  int count() {
    return count;
  }

  long firstTime() {
    return firstTime;
  }

  long bytes() {
    return 80 + bits.bytes();
  }

  SampleChunk toChunk() {
    return new SampleChunk(firstTime, time, count, isCompressed, bits.toWords());
  }

  // ---- writing

  void write(long nextTime, double next) {
    if (isCompressed) {
      chooseScale(next);
      writeTime(nextTime - time);
      long nextInteger = toInteger(next, scale);
      valueLength = writeNumber(Varint.zigzag(nextInteger - integer), valueLength);
      integer = nextInteger;
      if (hasCorrections && scale != RAW) {
        writeCode(Varint.zigzag(correction(next, scale)), 0);
      }
    } else {
      bits.write(nextTime, Long.SIZE);
      bits.write(Double.doubleToRawLongBits(next), Long.SIZE);
    }
    time = nextTime;
    value = next;
    count++;
  }

  private void chooseScale(double next) {
    long correction = correction(next, scale);
    int wanted = scale;
    if (!isSmall(correction) || count % REVIEW_INTERVAL == REVIEW_INTERVAL - 1) {
      wanted = smallestScale(next, isSmall(correction) ? smallestScale(value, 0) : 0);
      correction = correction(next, wanted);
    }
    if (wanted != scale || (correction != 0 && !hasCorrections)) {
      writeCode(NEW_SCALE, order(timeLength));
      setScale(wanted, hasCorrections || correction != 0);
      bits.write(scale, SCALE_BITS);
      bits.write(hasCorrections ? 1 : 0, 1);
    }
  }

  private static int smallestScale(double value, int least) {
    int scale = least;
    while (!isSmall(correction(value, scale))) {
      scale++;
    }
    return scale;
  }

  private static boolean isSmall(long correction) {
    return correction >= -CORRECTION_MAX && correction <= CORRECTION_MAX;
  }

  private static long correction(double value, int scale) {
    if (scale != RAW && !(Math.abs(value * POWERS[scale]) < INTEGER_MAX)) {
      return Long.MAX_VALUE;
    }
    return Double.doubleToRawLongBits(value) - toBits(toInteger(value, scale), scale);
  }

  private void writeTime(long nextInterval) {
    long change = Varint.zigzag(nextInterval - interval);
    if (change >>> 62 != 0) {
      timeLength = writeNumber(LARGE_CHANGE, timeLength);
      bits.write(change, Long.SIZE);
    } else {
      timeLength = writeNumber(change == 0 ? SAME_INTERVAL : change + CHANGE_OFFSET, timeLength);
    }
    interval = nextInterval;
  }

  /**
   * Writes a number with the adaptive Golomb code, and returns the updated running mean of bit
   * lengths.
   */
  private int writeNumber(long number, int meanLength) {
    writeCode(number, order(meanLength));
    return adapt(meanLength, number);
  }

  /**
   * Writes an exponential Golomb code: one 0 for each bit by which the number's length exceeds
   * {@code order}, then a 1, then the bits that the length does not imply.
   */
  private void writeCode(long number, int order) {
    int excess = Math.max(0, length(number) - order);
    bits.write(excess == Long.SIZE ? 0 : 1L << excess, Math.min(excess + 1, Long.SIZE));
    bits.write(number, excess == 0 ? order : order + excess - 1);
  }

  // ---- reading

  /** Appends the samples of a chunk to a list. */
  static void read(SampleChunk chunk, SampleList to) {
    SampleBits.Reader in = new SampleBits.Reader(chunk.words);
    SampleCodec state = new SampleCodec(chunk.firstTime(), chunk.isCompressed);
    for (int i = 0; i < chunk.count(); i++) {
      if (chunk.isCompressed) {
        state.readSample(in);
        to.add(state.time, state.value);
      } else {
        to.add(in.read(Long.SIZE), Double.longBitsToDouble(in.read(Long.SIZE)));
      }
    }
  }

  private void readSample(SampleBits.Reader in) {
    long symbol = readCode(in, order(timeLength));
    if (symbol == NEW_SCALE) {
      setScale((int) in.read(SCALE_BITS), in.read(1) != 0);
      symbol = readCode(in, order(timeLength));
    }
    timeLength = adapt(timeLength, symbol);
    if (symbol != SAME_INTERVAL) {
      interval +=
          Varint.unzigzag(symbol == LARGE_CHANGE ? in.read(Long.SIZE) : symbol - CHANGE_OFFSET);
    }
    time += interval;
    long difference = readCode(in, order(valueLength));
    valueLength = adapt(valueLength, difference);
    integer += Varint.unzigzag(difference);
    long correction = hasCorrections && scale != RAW ? Varint.unzigzag(readCode(in, 0)) : 0;
    value = Double.longBitsToDouble(toBits(integer, scale) + correction);
  }

  private static long readCode(SampleBits.Reader in, int order) {
    long next = in.peek();
    int excess = Long.numberOfTrailingZeros(next);
    int hasTopBit = Math.min(excess, 1);
    int unknown = order + excess - hasTopBit;
    long top = (long) hasTopBit << unknown;
    if (excess + 1 + unknown < Long.SIZE) {
      in.skip(excess + 1 + unknown);
      return top | ((next >>> (excess + 1)) & ((1L << unknown) - 1));
    }
    in.skip(Math.min(excess + 1, Long.SIZE));
    return top | in.read(unknown);
  }

  // ---- shared by the encoder and the decoder

  private void setScale(int nextScale, boolean corrects) {
    scale = nextScale;
    hasCorrections = corrects;
    integer = toInteger(value, scale);
  }

  private static long toInteger(double value, int scale) {
    return scale == RAW
        ? Double.doubleToRawLongBits(value)
        : (long) Math.rint(value * POWERS[scale]);
  }

  private static long toBits(long integer, int scale) {
    return scale == RAW ? integer : Double.doubleToRawLongBits((double) integer / POWERS[scale]);
  }

  private static int order(int meanLength) {
    return (meanLength + (1 << (FRACTION_BITS - 1))) >> FRACTION_BITS;
  }

  private static int adapt(int meanLength, long number) {
    return meanLength + (((length(number) << FRACTION_BITS) - meanLength) >> 2);
  }

  private static int length(long number) {
    return Long.SIZE - Long.numberOfLeadingZeros(number);
  }
}
