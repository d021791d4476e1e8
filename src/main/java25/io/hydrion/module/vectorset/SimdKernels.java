package io.hydrion.module.vectorset;

import static jdk.incubator.vector.VectorOperators.ASHR;
import static jdk.incubator.vector.VectorOperators.LSHL;
import static jdk.incubator.vector.VectorOperators.LSHR;

import jdk.incubator.vector.ByteVector;
import jdk.incubator.vector.FloatVector;
import jdk.incubator.vector.IntVector;
import jdk.incubator.vector.ShortVector;
import jdk.incubator.vector.VectorOperators;
import jdk.incubator.vector.VectorShuffle;
import jdk.incubator.vector.VectorSpecies;

/**
 * Distance kernels implemented with the Vector API, using 256-bit registers if available and
 * 128-bit ones otherwise.
 */
final class SimdKernels extends DistanceKernels {
  /*
   * No method here takes or returns a Vector, which would be boxed if the JIT compiler did not
   * inline the method. Floats are summed in the same order as in the scalar kernels, so reduceLanes
   * is not used for them. 128-bit registers process the eight lanes in two parts.
   */
  private static final int LANES_BYTES = 32;
  private static final VectorSpecies<Byte> BYTES =
      ByteVector.SPECIES_PREFERRED.length() >= LANES_BYTES
          ? ByteVector.SPECIES_256
          : ByteVector.SPECIES_128;
  private static final VectorSpecies<Float> FLOATS = BYTES.withLanes(float.class);
  private static final VectorSpecies<Integer> INTS = BYTES.withLanes(int.class);
  private static final int STEP = BYTES.length();
  private static final VectorShuffle<Float> SWAP_1 = VectorShuffle.fromOp(FLOATS, i -> i ^ 1);
  private static final VectorShuffle<Float> SWAP_2 = VectorShuffle.fromOp(FLOATS, i -> i ^ 2);

  /**
   * Added to the sum of two signed byte products, which is at least -32,512, so that it fits an
   * unsigned short.
   */
  private static final short BIAS = 32_512;

  @Override
  float sumOfBlocks(boolean ofGaps, VectorType type, byte[] a, byte[] b, int end) {
    float sum = 0;
    for (int part = 0; part < LANES_BYTES; part += STEP) {
      sum +=
          type == VectorType.FLOAT32
              ? sumOfSingles(ofGaps, a, b, part, 4 * end)
              : sumOfHalves(ofGaps, type == VectorType.FLOAT16, a, b, part, 2 * end);
    }
    return sum;
  }

  private static float sumOfSingles(boolean ofGaps, byte[] a, byte[] b, int from, int to) {
    FloatVector sums = FloatVector.zero(FLOATS);
    for (int at = from; at < to; at += 2 * LANES_BYTES) {
      FloatVector x0 = ByteVector.fromArray(BYTES, a, at).reinterpretAsFloats();
      FloatVector y0 = ByteVector.fromArray(BYTES, b, at).reinterpretAsFloats();
      FloatVector x1 = ByteVector.fromArray(BYTES, a, at + LANES_BYTES).reinterpretAsFloats();
      FloatVector y1 = ByteVector.fromArray(BYTES, b, at + LANES_BYTES).reinterpretAsFloats();
      if (ofGaps) {
        x0 = y0 = x0.sub(y0);
        x1 = y1 = x1.sub(y1);
      }
      sums = sums.add(x0.mul(y0).add(x1.mul(y1)));
    }
    sums = sums.add(sums.rearrange(SWAP_1));
    sums = sums.add(sums.rearrange(SWAP_2));
    return STEP == LANES_BYTES ? sums.lane(0) + sums.lane(4) : sums.lane(0);
  }

  /**
   * The kernel for finite FLOAT16 or BFLOAT16 components. Each 32-bit lane holds two, and each is
   * converted to a float by moving it to the lane's upper bits.
   */
  private static float sumOfHalves(
      boolean ofGaps, boolean isIeee, byte[] a, byte[] b, int from, int to) {
    int shift = isIeee ? 3 : 0; // a float has 3 more exponent bits than a FLOAT16
    int mask = isIeee ? 0x8fffe000 : 0xffff0000;
    float bias = isIeee ? 0x1p112f : 1;
    FloatVector sums = FloatVector.zero(FLOATS);
    for (int at = from; at < to; at += LANES_BYTES) {
      IntVector i0 = ByteVector.fromArray(BYTES, a, at).reinterpretAsInts();
      IntVector j0 = ByteVector.fromArray(BYTES, b, at).reinterpretAsInts();
      IntVector i1 = i0.lanewise(LSHL, 16);
      IntVector j1 = j0.lanewise(LSHL, 16);
      FloatVector x0 = i0.lanewise(ASHR, shift).and(mask).reinterpretAsFloats().mul(bias);
      FloatVector y0 = j0.lanewise(ASHR, shift).and(mask).reinterpretAsFloats().mul(bias);
      FloatVector x1 = i1.lanewise(ASHR, shift).and(mask).reinterpretAsFloats().mul(bias);
      FloatVector y1 = j1.lanewise(ASHR, shift).and(mask).reinterpretAsFloats().mul(bias);
      if (ofGaps) {
        x0 = y0 = x0.sub(y0);
        x1 = y1 = x1.sub(y1);
      }
      sums = sums.add(x0.mul(y0).add(x1.mul(y1)));
    }
    sums = sums.add(sums.rearrange(SWAP_1));
    sums = sums.add(sums.rearrange(SWAP_2));
    return STEP == LANES_BYTES ? sums.lane(0) + sums.lane(4) : sums.lane(0);
  }

  /**
   * Computes the dot product of signed bytes. An arithmetic shift sign-extends the upper byte of
   * each short, and a second load, offset by one byte, covers the remaining bytes.
   */
  @Override
  int dotOfBytes(byte[] a, byte[] b, int from, int to) {
    IntVector both = IntVector.zero(INTS);
    IntVector upper = both;
    int at = from;
    // Each iteration multiplies the bytes at indexes at + 1 to at + STEP. The dot product is
    // corrected for this one-byte shift after the loop.
    for (; at <= to - STEP; at += STEP) {
      ShortVector x0 = ByteVector.fromArray(BYTES, a, at).reinterpretAsShorts();
      ShortVector y0 = ByteVector.fromArray(BYTES, b, at).reinterpretAsShorts();
      ShortVector x1 = ByteVector.fromArray(BYTES, a, at + 1).reinterpretAsShorts();
      ShortVector y1 = ByteVector.fromArray(BYTES, b, at + 1).reinterpretAsShorts();
      ShortVector odd = x0.lanewise(ASHR, 8).mul(y0.lanewise(ASHR, 8));
      ShortVector even = x1.lanewise(ASHR, 8).mul(y1.lanewise(ASHR, 8));
      IntVector pairs = odd.add(even).add(BIAS).reinterpretAsInts();
      both = both.add(pairs);
      upper = upper.add(pairs.lanewise(LSHR, 16));
    }
    int sum = both.sub(upper.lanewise(LSHL, 16)).add(upper).reduceLanes(VectorOperators.ADD);
    // The SIMD loop is shifted by one byte, so add the first byte's product and subtract the extra
    // last one. Index at is in bounds, because the arrays extend past the vectors' components.
    sum += a[from] * b[from] - a[at] * b[at];
    return sum - (at - from) / 2 * BIAS + super.dotOfBytes(a, b, at, to);
  }
}
