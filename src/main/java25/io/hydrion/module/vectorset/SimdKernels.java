package io.hydrion.module.vectorset;

import static jdk.incubator.vector.VectorOperators.ASHR;
import static jdk.incubator.vector.VectorOperators.LSHL;

import jdk.incubator.vector.ByteVector;
import jdk.incubator.vector.FloatVector;
import jdk.incubator.vector.IntVector;
import jdk.incubator.vector.ShortVector;
import jdk.incubator.vector.VectorOperators;
import jdk.incubator.vector.VectorSpecies;

/**
 * The kernels with the Vector API; the plain ones do what is left after the last whole register.
 * Narrow components are widened by shifts within their lanes, which needs no change of shape.
 */
final class SimdKernels extends DistanceKernels {
  private static final VectorSpecies<Byte> BYTES = ByteVector.SPECIES_PREFERRED;
  private static final VectorSpecies<Float> FLOATS = BYTES.withLanes(float.class);
  private static final int STEP = BYTES.length();

  SimdKernels() throws InstantiationException {
    if (STEP < 16) {
      throw new InstantiationException("this processor has no vector registers");
    }
  }

  @Override
  float dot(VectorType type, byte[] a, byte[] b, int from, int to) {
    int end = wholeSteps(type, from, to);
    float sum =
        end == from
            ? 0
            : type == VectorType.FLOAT32
                ? dotOfSingles(a, b, 4 * from, 4 * end)
                : dotOfHalves(type == VectorType.FLOAT16, a, b, 2 * from, 2 * end);
    return end == to ? sum : sum + super.dot(type, a, b, end, to);
  }

  @Override
  float squaredDistance(VectorType type, byte[] a, byte[] b, int from, int to) {
    int end = wholeSteps(type, from, to);
    float sum =
        end == from
            ? 0
            : type == VectorType.FLOAT32
                ? distanceOfSingles(a, b, 4 * from, 4 * end)
                : distanceOfHalves(type == VectorType.FLOAT16, a, b, 2 * from, 2 * end);
    return end == to ? sum : sum + super.squaredDistance(type, a, b, end, to);
  }

  /** Where the part ends that the loops of this class can do. */
  private static int wholeSteps(VectorType type, int from, int to) {
    boolean isFloat =
        type == VectorType.FLOAT32 || type == VectorType.FLOAT16 || type == VectorType.BFLOAT16;
    return isFloat ? to - (to - from) % (STEP / 2) : from;
  }

  private static float dotOfSingles(byte[] a, byte[] b, int from, int to) {
    FloatVector even = FloatVector.zero(FLOATS);
    FloatVector odd = even;
    for (int at = from; at < to; at += 2 * STEP) {
      even = even.add(singles(a, at).mul(singles(b, at)));
      odd = odd.add(singles(a, at + STEP).mul(singles(b, at + STEP)));
    }
    return sum(even.add(odd));
  }

  private static float distanceOfSingles(byte[] a, byte[] b, int from, int to) {
    FloatVector even = FloatVector.zero(FLOATS);
    FloatVector odd = even;
    for (int at = from; at < to; at += 2 * STEP) {
      FloatVector first = singles(a, at).sub(singles(b, at));
      FloatVector second = singles(a, at + STEP).sub(singles(b, at + STEP));
      even = even.add(first.mul(first));
      odd = odd.add(second.mul(second));
    }
    return sum(even.add(odd));
  }

  private static float dotOfHalves(boolean isIeee, byte[] a, byte[] b, int from, int to) {
    FloatVector sums = FloatVector.zero(FLOATS);
    for (int at = from; at < to; at += STEP) {
      FloatVector low = halves(isIeee, a, at, 16).mul(halves(isIeee, b, at, 16));
      sums = sums.add(low.add(halves(isIeee, a, at, 0).mul(halves(isIeee, b, at, 0))));
    }
    return sum(sums);
  }

  private static float distanceOfHalves(boolean isIeee, byte[] a, byte[] b, int from, int to) {
    FloatVector sums = FloatVector.zero(FLOATS);
    for (int at = from; at < to; at += STEP) {
      FloatVector low = halves(isIeee, a, at, 16).sub(halves(isIeee, b, at, 16));
      FloatVector high = halves(isIeee, a, at, 0).sub(halves(isIeee, b, at, 0));
      sums = sums.add(low.mul(low).add(high.mul(high)));
    }
    return sum(sums);
  }

  @Override
  int dotOfBytes(byte[] a, byte[] b, int from, int to) {
    IntVector sums = IntVector.zero(IntVector.SPECIES_PREFERRED);
    int at = from;
    for (; at <= to - STEP; at += STEP) {
      ShortVector x = ByteVector.fromArray(BYTES, a, at).reinterpretAsShorts();
      ShortVector y = ByteVector.fromArray(BYTES, b, at).reinterpretAsShorts();
      ShortVector low =
          x.lanewise(LSHL, 8).lanewise(ASHR, 8).mul(y.lanewise(LSHL, 8).lanewise(ASHR, 8));
      ShortVector high = x.lanewise(ASHR, 8).mul(y.lanewise(ASHR, 8));
      // The sum of two products is from -32,512 to 32,768: one less fits into a short.
      IntVector pairs = low.add(high).sub((short) 1).reinterpretAsInts();
      sums = sums.add(pairs.lanewise(ASHR, 16).add(pairs.lanewise(LSHL, 16).lanewise(ASHR, 16)));
    }
    return sums.reduceLanes(VectorOperators.ADD) + (at - from) / 2 + super.dotOfBytes(a, b, at, to);
  }

  private static FloatVector singles(byte[] vector, int at) {
    return ByteVector.fromArray(BYTES, vector, at).reinterpretAsFloats();
  }

  /** Every other finite FLOAT16 or BFLOAT16: those that a shift brings to the top of a lane. */
  private static FloatVector halves(boolean isIeee, byte[] vector, int at, int shift) {
    return ByteVector.fromArray(BYTES, vector, at)
        .reinterpretAsInts()
        .lanewise(LSHL, shift)
        .lanewise(ASHR, isIeee ? 3 : 0)
        .and(isIeee ? 0x8fffe000 : 0xffff0000)
        .reinterpretAsFloats()
        .mul(isIeee ? 0x1p112f : 1);
  }

  /** The order of {@code reduceLanes} changes when it is compiled, and so would a distance. */
  private static float sum(FloatVector lanes) {
    float[] each = new float[FLOATS.length()];
    lanes.intoArray(each, 0);
    float sum = 0;
    for (int i = 0; i < each.length; i += 4) {
      sum += (each[i] + each[i + 1]) + (each[i + 2] + each[i + 3]);
    }
    return sum;
  }
}
