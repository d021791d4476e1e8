package io.hydrion.module.json;

import io.hydrion.memory.Budget;
import java.nio.ByteBuffer;

/**
 * An immutable JSON value, kept as canonical text: without blanks, and with one spelling for each
 * string and number. A long one is a {@link Rope} of such text.
 */
public sealed interface Json permits FlatJson, LongJson {
  /** How many arrays and objects may be nested in an argument. */
  int ARGUMENT_DEPTH_MAX = 128;

  /**
   * The maximum nesting depth of a stored document, which can grow deeper than any single argument
   * as values are inserted. A 512 KB thread stack is enough for this depth.
   */
  int DEPTH_MAX = 3 * ARGUMENT_DEPTH_MAX;

  /** The maximum length of a value's text, in bytes. */
  int LENGTH_MAX = 512 << 20;

  /** The maximum length of a member's name, in UTF-16 units. */
  int NAME_MAX = 64 * 1024;

  /**
   * The {@link Budget} steps charged for visiting a JSON value, in addition to one step per byte.
   */
  int VISIT_STEPS = 16;

  /**
   * The base work limit of a JSON operation, in budget steps. Each byte of input adds {@link
   * #STEPS_PER_BYTE} to the limit.
   */
  long STEPS_FREE = 1 << 26;

  long STEPS_PER_BYTE = 64;

  /** The error message for a JSON operation that exceeds its work limit. */
  String TOO_COSTLY = "the path or its result is too costly for a document of this size";

  /** Receives JSON text in chunks, which may be split at any byte. */
  @FunctionalInterface
  interface Sink {
    void write(byte[] a, int off, int len);
  }

  static Json of(boolean value) {
    return value ? FlatJson.TRUE : FlatJson.FALSE;
  }

  static Json of(long value) {
    return FlatJson.ascii(Long.toString(value));
  }

  static Json ofNull() {
    return FlatJson.NULL;
  }

  JsonKind kind();

  /** Returns the length of this value's JSON text in bytes. */
  int length();

  /** Returns the heap size of this value in bytes, if stored as a separate document. */
  long bytes();

  /**
   * Returns the number of members of an object, elements of an array, or UTF-8 bytes of a string.
   */
  int size(Budget budget);

  void writeTo(Sink out);

  /**
   * Returns the JSON text as a single array. The caller must ensure that there is enough memory for
   * it.
   */
  default byte[] toBytes() {
    byte[] text = new byte[length()];
    writeTo(ByteBuffer.wrap(text)::put);
    return text;
  }

  /** Returns the nesting depth of arrays and objects in this value, counting the value itself. */
  default int depth() {
    return kind().isContainer() ? JsonFormat.depthOf(this) : 0;
  }

  /**
   * Checks a document's nesting depth.
   *
   * @throws JsonException if it exceeds {@link #DEPTH_MAX}
   */
  static void checkDepth(int depth) {
    checkDepth(depth, DEPTH_MAX);
  }

  /** Throws a {@link JsonException} if the nesting depth exceeds {@code max}. */
  static void checkDepth(int depth, int max) {
    if (depth > max) {
      throw new JsonException("recursion limit exceeded: more than " + max + " levels");
    }
  }

  /**
   * Checks the length of a text.
   *
   * @throws JsonException when it exceeds {@link #LENGTH_MAX}
   */
  static void checkLength(long length) {
    if (length > LENGTH_MAX) {
      throw new JsonException("the JSON text would be longer than 512 MB");
    }
  }
}
