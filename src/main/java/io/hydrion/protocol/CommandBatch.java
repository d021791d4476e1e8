package io.hydrion.protocol;

import java.util.Arrays;
import org.jspecify.annotations.Nullable;

/**
 * The commands of one read: where each begins, and where its arguments are in the parsed bytes. One
 * batch is reused for all reads of an I/O thread; it contains offsets, not copies.
 */
public final class CommandBatch {
  /** The maximum number of commands in a batch; the rest is parsed when these have run. */
  public static final int COMMANDS_MAX = 512;

  /** {@link #clear} releases arrays that a huge command has grown beyond this many arguments. */
  private static final int KEPT_ARGUMENTS_MAX = 64 * 1024;

  private static final int INITIAL_ARGUMENTS = 2048;

  private int[] offsets = new int[INITIAL_ARGUMENTS];
  private int[] lengths = new int[INITIAL_ARGUMENTS];
  private final int[] first = new int[COMMANDS_MAX + 1];
  private final int[] end = new int[COMMANDS_MAX];
  private int arguments;
  private int count;

  /** The array whose commands {@link #reuse} may still select, or null. */
  private byte @Nullable [] reusable;

  private int reusableCount;
  private int nextReusable;

  /** How many complete commands are in the batch. */
  public int count() {
    return count;
  }

  /** The number of arguments of a command, including its name. */
  public int argc(int command) {
    return first[command + 1] - first[command];
  }

  /** The position of a command's name in {@link #offsets} and {@link #lengths}. */
  public int first(int command) {
    return first[command];
  }

  /** The offset of the byte after a command. */
  public int end(int command) {
    return end[command];
  }

  /** Where each argument begins; valid until the batch is filled again. */
  public int[] offsets() {
    return offsets;
  }

  /** The length of each argument; valid until the batch is filled again. */
  public int[] lengths() {
    return lengths;
  }

  /**
   * Lets {@link RespDecoder#reuse} select the commands one by one and in order, until {@link
   * #clear}. Each must be the first command of a separate read in this array.
   */
  public void keepForReuse(byte[] a) {
    reusable = a;
    reusableCount = count;
    nextReusable = 0;
  }

  /**
   * Makes the kept command that ends at an offset the only one of the batch.
   *
   * @return its former position, or -1 if there is none
   */
  int reuse(byte[] a, int endOffset) {
    while (a == reusable && nextReusable < reusableCount && end[nextReusable] <= endOffset) {
      int command = nextReusable++;
      if (end[command] == endOffset) {
        // This overwrites no entry that a later command needs.
        first[0] = first[command];
        first[1] = first[command + 1];
        end[0] = endOffset;
        count = 1;
        return command;
      }
    }
    return -1;
  }

  public void clear() {
    reusable = null;
    first[0] = 0;
    count = 0;
    arguments = 0;
    if (offsets.length > KEPT_ARGUMENTS_MAX) {
      offsets = new int[INITIAL_ARGUMENTS];
      lengths = new int[INITIAL_ARGUMENTS];
    }
  }

  void addArgument(int offset, int length) {
    int at = arguments;
    if (at == offsets.length) {
      offsets = Arrays.copyOf(offsets, at * 2);
      lengths = Arrays.copyOf(lengths, at * 2);
    }
    offsets[at] = offset;
    lengths[at] = length;
    arguments = at + 1;
  }

  /** How many arguments of the incomplete command have been parsed. */
  int openArguments() {
    return arguments - first[count];
  }

  void dropOpenArguments() {
    arguments = first[count];
  }

  void endCommand(int endOffset) {
    end[count] = endOffset;
    first[++count] = arguments;
  }
}
