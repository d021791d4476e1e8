package io.hydrion.module.vectorset.command;

import io.hydrion.execution.Request;
import io.hydrion.module.vectorset.VectorProjection;
import io.hydrion.module.vectorset.VectorSetShape;
import io.hydrion.module.vectorset.VectorSpace;
import io.hydrion.protocol.CommandError;
import io.hydrion.protocol.Errors;
import io.hydrion.util.Buffers;
import io.hydrion.util.Bytes;
import io.hydrion.util.text.DoubleText;
import java.nio.ByteBuffer;

/** Parses the arguments that follow the key of a vector set command. */
final class VectorArguments {
  static final String INVALID_VECTOR = "ERR invalid vector specification";

  private final Request request;
  private int at = 2;

  VectorArguments(Request request) {
    this.request = request;
  }

  static void require(boolean holds, String error) {
    if (!holds) {
      throw new CommandError(error);
    }
  }

  /**
   * Throws the arity error unless {@code holds}. As in Redis, vector set commands declare no fixed
   * arity, and the error has the command name in upper case.
   */
  static void requireArity(Request request, boolean holds) {
    if (!holds) {
      throw new CommandError(Errors.wrongArity(Bytes.upper(request.command().name())));
    }
  }

  static void requireDimensions(VectorSetShape shape, int given, boolean holds) {
    if (!holds) {
      throw new CommandError(
          "ERR Vector dimension mismatch - got " + given + " but set has " + shape.dimensions());
    }
  }

  static float[] project(VectorProjection projection, float[] vector) {
    if (vector.length != projection.inputs()) {
      throw new CommandError(
          "ERR Input dimension mismatch for projection - got "
              + vector.length
              + " but projection expects "
              + projection.inputs());
    }
    return projection.apply(vector);
  }

  boolean hasNext() {
    return at < request.argc();
  }

  /**
   * Consumes the next argument if it matches the given lower-case keyword, and returns whether it
   * did.
   */
  boolean flag(String word) {
    boolean comes = hasNext() && request.is(at, word);
    at += comes ? 1 : 0;
    return comes;
  }

  /** Consumes a keyword like {@link #flag}, but only if another argument follows as its value. */
  boolean option(String word) {
    return at + 1 < request.argc() && flag(word);
  }

  /** Consumes the next argument and returns its index. */
  int next() {
    return at++;
  }

  /** Parses the next argument as an integer within inclusive bounds. */
  long integer(long min, long max, String error) {
    long value = request.integer(next(), error);
    require(value >= min && value <= max, error);
    return value;
  }

  double real(String error) {
    int i = next();
    double value = DoubleText.parse(request.bytes(i), request.offset(i), request.length(i));
    require(!Double.isNaN(value), error);
    return value;
  }

  /** Parses a vector given as {@code FP32 blob} or as {@code VALUES count component…}. */
  float[] vector() {
    float[] vector;
    if (option("fp32")) {
      int i = next();
      require(request.length(i) > 0 && request.length(i) % Float.BYTES == 0, INVALID_VECTOR);
      vector = newVector(request.length(i) / Float.BYTES);
      ByteBuffer blob = request.buffer(i);
      for (int j = 0; j < vector.length; j++) {
        vector[j] = Float.intBitsToFloat(Buffers.getInt(blob, request.offset(i) + Float.BYTES * j));
      }
    } else {
      require(option("values"), INVALID_VECTOR);
      vector = newVector((int) integer(1, request.argc() - at - 1, INVALID_VECTOR));
      for (int j = 0; j < vector.length; j++) {
        vector[j] = (float) real(INVALID_VECTOR);
      }
    }
    // Reject NaN and infinite components, except in replayed or replicated commands: those may come
    // from Redis, which accepts such components.
    for (float component : vector) {
      require(Float.isFinite(component) || request.isCopying(), INVALID_VECTOR);
    }
    return vector;
  }

  private static float[] newVector(int dimensions) {
    requireFewDimensions(dimensions);
    return new float[dimensions];
  }

  static void requireFewDimensions(long dimensions) {
    require(
        dimensions <= VectorSpace.DIMENSIONS_MAX,
        "ERR a vector may have at most " + VectorSpace.DIMENSIONS_MAX + " dimensions");
  }
}
