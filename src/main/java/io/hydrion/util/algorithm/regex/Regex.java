package io.hydrion.util.algorithm.regex;

import io.hydrion.util.Bytes;
import java.util.Arrays;
import java.util.function.LongConsumer;
import org.jspecify.annotations.Nullable;

/**
 * A POSIX extended regular expression on bytes, with the additions of the TRE library that Redis
 * uses: {@code \w \d \s \b \< \x41 \Q…\E (?i)} and their like, but no back references. Tells only
 * whether a text contains a match, in time proportional to the length of the text. {@link
 * #compileUnicode} gives the variant for JSON. Not thread-safe.
 */
public final class Regex {
  /*
   * RegexParser compiles the expression to a program in which each instruction is an NFA state. The
   * matcher keeps a list of the states that are active at the current text position, and computes
   * the next position's list from it.
   *
   * ARGREP and JSONPath filters run under a shard's lock, and must match as Redis does.
   * java.util.regex backtracks, so (a*)*b takes exponential time. RE2/J, which SQL uses, has
   * another syntax, and its \w and \b do not include all letters as RedisJSON's do.
   */

  /** Opcode: consumes a byte that is in the character set whose index is in {@link #first}. */
  static final int BYTE = 0;

  /** Opcode: continues at both target instructions, {@link #first} and {@link #second}. */
  static final int SPLIT = 1;

  /** Opcode: jumps to the instruction in {@link #first}. */
  static final int JUMP = 2;

  /**
   * Opcode: continues only if the zero-width assertion in {@link #first} holds at the current text
   * position.
   */
  static final int ASSERT = 3;

  static final int MATCH = 4;

  // The kinds of zero-width assertion.
  static final int TEXT_START = 0;
  static final int TEXT_END = 1;
  static final int WORD_START = 2;
  static final int WORD_END = 3;
  static final int WORD_EDGE = 4;
  static final int NO_WORD_EDGE = 5;

  /** The maximum number of NFA state visits per search, which take some tens of milliseconds. */
  private static final long STEPS_MAX = 10_000_000;

  private static final int STEPS_PER_REPORT = 4096;

  private final int size;
  private final byte[] operations;
  private final int[] first;
  private final int[] second;
  private final long[][] sets;

  /** For each of the {@link #sets}, its characters beyond ASCII. Null if the text is bytes. */
  private final UnicodeSet @Nullable [] unicodeSets;

  /** The bytes with which a match can begin. */
  private final long[] beginnings = new long[4];

  private int[] states;
  private int[] nextStates;
  private int count;
  private final int[] pending;

  /**
   * For each NFA state, the text position at which it was last added, so that no state is added
   * twice.
   */
  private final int[] addedAt;

  private byte[] text = Bytes.EMPTY;
  private int start;
  private int end;
  private long steps;
  private long reportedSteps;

  Regex(
      int size,
      byte[] operations,
      int[] first,
      int[] second,
      long[][] sets,
      UnicodeSet @Nullable [] unicodeSets) {
    this.size = size;
    this.operations = operations;
    this.first = first;
    this.second = second;
    this.sets = sets;
    this.unicodeSets = unicodeSets;
    states = new int[size];
    nextStates = new int[size];
    pending = new int[size + 1];
    addedAt = new int[size];
    findBeginnings();
  }

  private void findBeginnings() {
    Arrays.fill(addedAt, -1);
    boolean needsByte = !add(0, 0);
    for (int i = 0; i < count; i++) {
      for (int word = 0; word < beginnings.length; word++) {
        beginnings[word] |= sets[first[states[i]]][word];
      }
    }
    if (!needsByte || hasPositions()) {
      Arrays.fill(beginnings, -1);
    } else if (unicodeSets != null) {
      Arrays.fill(beginnings, 2, 4, -1);
    }
  }

  private boolean hasPositions() {
    for (int i = 0; i < size; i++) {
      if (operations[i] == ASSERT) {
        return true;
      }
    }
    return false;
  }

  private static boolean contains(long[] set, int c) {
    return (set[(c & 0xff) >> 6] >>> c & 1) != 0;
  }

  /**
   * Compiles an expression.
   *
   * @throws RegexException when it is invalid
   */
  public static Regex compile(byte[] a, int off, int len, boolean ignoresCase) {
    return new RegexParser(a, off, len, ignoresCase, false).parse();
  }

  /**
   * Compiles an expression that matches characters, with the common syntax of the Rust library that
   * RedisJSON uses. A backslash also escapes within brackets, and a dot does not match a newline.
   * The pattern and all texts must be valid UTF-8.
   *
   * @throws RegexException when it is invalid or unsupported
   */
  public static Regex compileUnicode(byte[] pattern) {
    return new RegexParser(pattern, 0, pattern.length, false, true).parse();
  }

  /**
   * The number of NFA states. The regex's memory and its matching time per byte are proportional to
   * it.
   */
  public int size() {
    return size;
  }

  /** Whether a part of the text matches. */
  public boolean isIn(byte[] a, int off, int len) {
    return isIn(a, off, len, more -> {});
  }

  /**
   * Whether a part of the text matches.
   *
   * @param spend receives the steps in portions as they are done, and may throw to end the search
   * @throws RegexException when the search takes too many steps
   */
  public boolean isIn(byte[] a, int off, int len, LongConsumer spend) {
    reportedSteps = 0;
    boolean matches = search(a, off, len, spend);
    spend.accept(steps - reportedSteps);
    return matches;
  }

  private boolean search(byte[] a, int off, int len, LongConsumer spend) {
    text = a;
    start = off;
    end = off + len;
    steps = 0;
    count = 0;
    Arrays.fill(addedAt, -1);
    boolean isAnchored = operations[0] == ASSERT && first[0] == TEXT_START;
    for (int at = off; ; at += width(at)) {
      while (count == 0 && at < end && !contains(beginnings, a[at])) {
        at++;
      }
      if ((at == off || !isAnchored) && add(0, at)) {
        return true;
      }
      if (at == end || (isAnchored && count == 0)) {
        return false;
      }
      if (steps > STEPS_MAX) {
        throw new RegexException(
            "the regular expression is too costly for a string of this length");
      }
      if (advance(at)) {
        return true;
      }
      if (steps - reportedSteps >= STEPS_PER_REPORT) {
        spend.accept(steps - reportedSteps);
        reportedSteps = steps;
      }
    }
  }

  /**
   * Advances the active NFA states over the character at a text position. Returns true if an
   * accepting state is reached.
   */
  private boolean advance(int at) {
    int width = width(at);
    int c = width == 1 ? text[at] : UnicodeSet.decode(text, at);
    int[] now = states;
    int n = count;
    states = nextStates;
    nextStates = now;
    count = 0;
    steps += n + 1;
    for (int i = 0; i < n; i++) {
      int state = now[i];
      boolean accepts =
          unicodeSets == null || width == 1
              ? contains(sets[first[state]], c)
              : unicodeSets[first[state]].contains(c);
      if (accepts && add(state + 1, at + width)) {
        return true;
      }
    }
    return false;
  }

  private int width(int at) {
    return unicodeSets == null ? 1 : UnicodeSet.width(text[at]);
  }

  /**
   * Adds an NFA state and all states reachable from it without consuming a byte. Returns true if
   * one of them is a match.
   */
  private boolean add(int state, int at) {
    int waiting = 0;
    pending[waiting++] = state;
    while (waiting > 0) {
      int s = pending[--waiting];
      if (addedAt[s] == at) {
        continue;
      }
      addedAt[s] = at;
      steps++;
      switch (operations[s]) {
        case BYTE -> states[count++] = s;
        case JUMP -> pending[waiting++] = first[s];
        case SPLIT -> {
          pending[waiting++] = second[s];
          pending[waiting++] = first[s];
        }
        case ASSERT -> {
          if (holds(first[s], at)) {
            pending[waiting++] = s + 1;
          }
        }
        default -> {
          return true;
        }
      }
    }
    return false;
  }

  /**
   * Whether a zero-width assertion holds at a position. As in the TRE regex library, a zero byte
   * counts as the end of a text of bytes, and both ends count as edges of a word.
   */
  private boolean holds(int kind, int at) {
    boolean isStart = at == start;
    boolean isEnd = at == end || (text[at] == 0 && unicodeSets == null);
    boolean before = !isStart && isWordAt(at - 1);
    boolean after = !isEnd && isWordAt(at);
    boolean isEdge = before != after || ((isStart || isEnd) && unicodeSets == null);
    return switch (kind) {
      case TEXT_START -> isStart;
      case TEXT_END -> isEnd;
      case WORD_START -> !before && after;
      case WORD_END -> before && !after;
      case WORD_EDGE -> isEdge;
      default -> !isEdge;
    };
  }

  /** Whether the byte at a position belongs to a character of a word. */
  private boolean isWordAt(int at) {
    if (unicodeSets == null) {
      return text[at] >= 0 && UnicodeSet.isWord(text[at]);
    }
    int lead = at;
    while ((text[lead] & 0xc0) == 0x80) {
      lead--;
    }
    return UnicodeSet.isWord(UnicodeSet.decode(text, lead));
  }
}
