package io.hydrion.module.json;

import io.hydrion.memory.Budget;
import java.nio.ByteBuffer;

/**
 * An immutable JSON value, kept as canonical text: without blanks, and with one spelling for each
 * string and number. A long one is a {@link Rope} of such text (decision 180).
 */
public sealed interface Json permits FlatJson, LongJson {
  /** How many arrays and objects may be nested in an argument. */
  int ARGUMENT_DEPTH_MAX = 128;

  /** The same for a document, which grows by arguments. A stack of 512 KB is enough for it. */
  int DEPTH_MAX = 3 * ARGUMENT_DEPTH_MAX;

  /** The maximum length of a value's text, in bytes. */
  int LENGTH_MAX = 512 << 20;

  /** The maximum length of a member's name, in UTF-16 units. */
  int NAME_MAX = 64 * 1024;

  /** The steps of a {@link Budget} for visiting a value, besides one for each of its bytes. */
  int VISIT_STEPS = 16;

  /** An operation may take this many steps, and {@link #STEPS_PER_BYTE} for its input. */
  long STEPS_FREE = 1 << 26;

  long STEPS_PER_BYTE = 64;

  /** Why an operation has exceeded those. */
  String TOO_COSTLY = "the path or its result is too costly for a document of this size";

  /** Receives text in pieces, which may end anywhere. */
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

  /** The length of its text in bytes. */
  int length();

  /** The heap that it takes as a document of its own, in bytes. */
  long bytes();

  /** The members of an object, the elements of an array, or the UTF-8 bytes of a string. */
  int size(Budget budget);

  void writeTo(Sink out);

  /** Its text in one array, which the caller has made sure there is space for. */
  default byte[] toBytes() {
    byte[] text = new byte[length()];
    writeTo(ByteBuffer.wrap(text)::put);
    return text;
  }

  /** How many arrays and objects are nested in it, including itself. */
  default int depth() {
    return kind().isContainer() ? JsonFormat.depthOf(this) : 0;
  }

  /**
   * Checks a depth.
   *
   * @throws JsonException when it exceeds {@link #DEPTH_MAX}
   */
  static void checkDepth(int depth) {
    checkDepth(depth, DEPTH_MAX);
  }

  /** As above, with another limit. */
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
