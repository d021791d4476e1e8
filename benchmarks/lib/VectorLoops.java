import java.util.Arrays;
import java.util.Locale;
import java.util.Random;
import java.util.function.LongSupplier;
import jdk.incubator.vector.IntVector;
import jdk.incubator.vector.LongVector;
import jdk.incubator.vector.VectorOperators;
import jdk.incubator.vector.VectorSpecies;

/**
 * The inner loops of a filter and sum, in plain Java and with the Vector API. {@code
 * benchmarks/tables --vector} runs it from source, so the build needs no incubator module.
 */
public final class VectorLoops {
  private static final VectorSpecies<Long> LONGS = LongVector.SPECIES_256;
  private static final VectorSpecies<Integer> INTS = IntVector.SPECIES_128;
  private static final int STEP = LONGS.length();
  private static final int ROWS = 2048;
  private static final int PACKED_LANES = 128;
  private static final long PACKED_MASK = 0xfffff;
  private static final int BATCHES = 20_000;
  private static final int ROUNDS = 15;

  private final Random random = new Random(1);
  private final long[] left = random.longs(ROWS).toArray();
  private final long[] right = random.longs(ROWS).toArray();
  private final int[] rows = random.ints(ROWS, 0, ROWS).sorted().toArray();
  private final long[] values = new long[ROWS];
  private final int[] selected = new int[ROWS];

  /** A lookup table from each SIMD comparison mask to the indexes of its set lanes. */
  private final int[] lanes = new int[STEP << STEP];

  private VectorLoops() {
    for (int mask = 0; mask < 1 << STEP; mask++) {
      int at = mask * STEP;
      for (int rest = mask; rest != 0; rest &= rest - 1) {
        lanes[at++] = Integer.numberOfTrailingZeros(rest);
      }
    }
  }

  public static void main(String[] args) {
    VectorLoops loops = new VectorLoops();
    System.out.println("| loop | plain, ns per value | Vector API, ns per value |");
    System.out.println("|---|---|---|");
    compare("unpack", loops::unpack, loops::unpackVectors);
    compare("select", loops::select, loops::selectVectors);
    compare("gather", loops::gather, loops::gatherVectors);
    compare("sum", loops::sum, loops::sumVectors);
  }

  private static void compare(String name, LongSupplier plain, LongSupplier vectors) {
    long expected = vectors.getAsLong();
    System.out.printf(
        Locale.ROOT,
        "| %s | %.2f | %.2f |%n",
        name,
        time(plain, expected),
        time(vectors, expected));
  }

  private static double time(LongSupplier loop, long expected) {
    long[] times = new long[ROUNDS];
    for (int round = 0; round < ROUNDS; round++) {
      long start = System.nanoTime();
      for (int i = 0; i < BATCHES; i++) {
        if (loop.getAsLong() != expected) {
          throw new IllegalStateException("the loops disagree");
        }
      }
      times[round] = System.nanoTime() - start;
    }
    Arrays.sort(times);
    return (double) times[ROUNDS / 2] / BATCHES / ROWS;
  }

  private long unpack() {
    for (int at = 0; at < ROWS; at += PACKED_LANES) {
      int shift = at / PACKED_LANES;
      for (int i = 0; i < PACKED_LANES; i++) {
        values[at + i] = (left[at + i] >>> shift & PACKED_MASK) + 1;
      }
    }
    return values[ROWS - 1];
  }

  private long unpackVectors() {
    for (int at = 0; at < ROWS; at += PACKED_LANES) {
      int shift = at / PACKED_LANES;
      for (int i = 0; i < PACKED_LANES; i += STEP) {
        LongVector.fromArray(LONGS, left, at + i)
            .lanewise(VectorOperators.LSHR, shift)
            .and(PACKED_MASK)
            .add(1)
            .intoArray(values, at + i);
      }
    }
    return values[ROWS - 1];
  }

  private long select() {
    for (int i = 0; i < ROWS; i++) {
      long difference = left[i] - right[i];
      values[i] = (difference ^ ((left[i] ^ right[i]) & (difference ^ left[i]))) >>> 63;
    }
    int found = 0;
    for (int i = 0; i < ROWS; i++) {
      selected[found] = i;
      found += (int) values[i];
    }
    return selected[found / 2];
  }

  private long selectVectors() {
    int found = 0;
    for (int i = 0; i < ROWS; i += STEP) {
      int mask =
          (int)
              LongVector.fromArray(LONGS, left, i)
                  .lt(LongVector.fromArray(LONGS, right, i))
                  .toLong();
      IntVector.fromArray(INTS, lanes, mask * STEP).add(i).intoArray(selected, found);
      found += Integer.bitCount(mask);
    }
    return selected[found / 2];
  }

  private long gather() {
    for (int i = 0; i < ROWS; i++) {
      values[i] = left[rows[i]];
    }
    return values[ROWS - 1];
  }

  private long gatherVectors() {
    for (int i = 0; i < ROWS; i += STEP) {
      LongVector.fromArray(LONGS, left, 0, rows, i).intoArray(values, i);
    }
    return values[ROWS - 1];
  }

  private long sum() {
    long sum = 0;
    long magnitude = 0;
    for (int i = 0; i < ROWS; i++) {
      magnitude |= left[i] ^ left[i] >> 63;
      sum += left[i];
    }
    return sum + magnitude;
  }

  private long sumVectors() {
    LongVector sum = LongVector.zero(LONGS);
    LongVector magnitude = sum;
    for (int i = 0; i < ROWS; i += STEP) {
      LongVector some = LongVector.fromArray(LONGS, left, i);
      magnitude =
          magnitude.or(some.lanewise(VectorOperators.ASHR, 63).lanewise(VectorOperators.XOR, some));
      sum = sum.add(some);
    }
    return sum.reduceLanes(VectorOperators.ADD) + magnitude.reduceLanes(VectorOperators.OR);
  }
}
