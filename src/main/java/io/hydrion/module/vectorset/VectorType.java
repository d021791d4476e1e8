package io.hydrion.module.vectorset;

import io.hydrion.util.Bytes;

/** The type of a vector's components. They lie one after the other, little-endian. */
public enum VectorType {
  FLOAT32(32),
  FLOAT64(64),
  FLOAT16(16),
  BFLOAT16(16),
  INT8(8),
  UINT8(8),

  /**
   * One bit per vector component: set means 1, clear means -1. Vectors are padded to a multiple of
   * 64 bits.
   */
  BIT(1);

  private final int bits;

  VectorType(int bits) {
    this.bits = bits;
  }

  /** Returns the size in bytes of the given number of vector components. */
  public int bytes(int dimensions) {
    return this == BIT ? Math.ceilDiv(dimensions, Long.SIZE) * Long.BYTES : bits / 8 * dimensions;
  }

  /** Returns component {@code i} of a vector. */
  public double get(byte[] vector, int i) {
    return switch (this) {
      case FLOAT32 -> Float.intBitsToFloat(Bytes.getInt(vector, 4 * i));
      case FLOAT64 -> Double.longBitsToDouble(Bytes.getLong(vector, 8 * i));
      case FLOAT16 -> Float.float16ToFloat((short) Bytes.getShort(vector, 2 * i));
      case BFLOAT16 -> Float.intBitsToFloat(Bytes.getShort(vector, 2 * i) << 16);
      case INT8 -> vector[i];
      case UINT8 -> vector[i] & 0xff;
      case BIT -> (vector[i >> 3] >> (i & 7) & 1) * 2 - 1;
    };
  }

  /**
   * Returns whether this vector type can hold a number. Floating-point types round, but integer
   * types need an exact fit.
   */
  boolean admits(double value) {
    return switch (this) {
      case INT8 -> value == (byte) value;
      case UINT8 -> value == ((int) value & 0xff);
      case FLOAT32, FLOAT64, FLOAT16, BFLOAT16, BIT -> true;
    };
  }

  /** Sets a vector component, which must still be zero. */
  void set(byte[] vector, int i, double value) {
    switch (this) {
      case FLOAT32 -> Bytes.putInt(vector, 4 * i, Float.floatToRawIntBits((float) value));
      case FLOAT64 -> Bytes.putLong(vector, 8 * i, Double.doubleToRawLongBits(value));
      case FLOAT16 -> Bytes.putShort(vector, 2 * i, Float.floatToFloat16((float) value));
      case BFLOAT16 -> {
        int single = Float.floatToIntBits((float) value);
        // Round to nearest, ties to even.
        Bytes.putShort(vector, 2 * i, (single + 0x7fff + (single >> 16 & 1)) >> 16);
      }
      case INT8, UINT8 -> vector[i] = (byte) (int) value;
      case BIT -> vector[i >> 3] |= (byte) (value > 0 ? 1 << (i & 7) : 0);
    }
  }
}
