package io.hydrion.module.json;

import io.hydrion.memory.Budget;
import io.hydrion.util.Bytes;
import java.util.Arrays;
import java.util.Objects;
import org.jspecify.annotations.Nullable;

/**
 * Builds one JSON object, array or string. Short parts are copied, while long parts are shared with
 * their source.
 */
public final class JsonBuilder {
  /** The count of members that have not been counted. There is at least one. */
  static final int UNCOUNTED = -1;

  private static final int INITIAL = 32;

  private final JsonKind kind;
  private final Budget budget;
  private @Nullable Rope finished;

  // The buffer for the rope leaf that is being filled.
  private byte[] text = Bytes.EMPTY;
  private int length;
  private int size;

  /** Whether the buffer has members that {@link #size} lacks. Only a rope needs their number. */
  private boolean hasUncounted;

  public JsonBuilder(JsonKind kind, Budget budget) {
    assert kind.isContainer() || kind == JsonKind.STRING;
    this.kind = kind;
    this.budget = budget;
  }

  /** Adds an element to an array. */
  public void add(Json value) {
    add(null, value);
  }

  /**
   * Adds a member.
   *
   * @param name one that the object does not have yet; null in an array
   */
  public void add(@Nullable FlatJson name, Json value) {
    assert (name != null) == (kind == JsonKind.OBJECT);
    int prefix = name == null ? 1 : name.length() + 2;
    if (length + prefix + value.length() > Rope.LEAF_MAX) {
      endLeaf(null);
    }
    reserve(prefix + (value instanceof FlatJson ? value.length() : 0));
    text[length++] = ',';
    if (name != null) {
      put(name.text, name.start, name.end);
      text[length++] = ':';
    }
    size++;
    switch (value) {
      case FlatJson flat -> put(flat.text, flat.start, flat.end);
      case LongJson tail -> endLeaf(tail);
    }
  }

  /**
   * Appends all members, elements or characters of a JSON value of the same kind as the one being
   * built.
   */
  public void addAll(Json value) {
    assert value.kind() == kind;
    switch (value) {
      case FlatJson flat -> addText(flat.text, flat.start + 1, flat.end - 1, flat.size(budget));
      case LongJson other -> addRope(other.content());
    }
  }

  /**
   * Appends raw JSON text: comma-separated members, or part of a string. {@code count} is the
   * number of members, {@link #UNCOUNTED}, or the number of unescaped string bytes.
   */
  void addText(byte[] a, int from, int to, int count) {
    if (count != 0) {
      reserve(to - from + 1);
      if (kind.isContainer()) {
        text[length++] = ',';
      }
      put(a, from, to);
      size += Math.max(count, 0);
      hasUncounted |= count == UNCOUNTED;
    }
  }

  void addRope(Rope rope) {
    endLeaf(null);
    append(rope);
  }

  private void append(Rope rope) {
    budget.spend(Json.VISIT_STEPS);
    budget.reserve(Rope.Branch.OVERHEAD);
    finished = finished == null ? rope : Rope.concat(finished, rope);
  }

  private void reserve(int more) {
    if (length + more > Rope.LEAF_MAX) {
      endLeaf(null);
    }
    if (length + more > text.length) {
      int doubled = Math.clamp(2L * text.length, INITIAL, Rope.LEAF_MAX);
      text = Arrays.copyOf(text, Math.max(length + more, doubled));
    }
  }

  private void put(byte[] a, int from, int to) {
    System.arraycopy(a, from, text, length, to - from);
    length += to - from;
  }

  private void endLeaf(@Nullable LongJson tail) {
    if (hasUncounted) {
      hasUncounted = false;
      size = FlatJson.countMembers(text, 1, length);
    }
    if (size > 0) {
      budget.spend(length);
      budget.reserve((long) Rope.Leaf.OVERHEAD + length);
      append(new Rope.Leaf(kind == JsonKind.OBJECT, Arrays.copyOf(text, length), size, tail));
      length = 0;
      size = 0;
    }
  }

  /**
   * Returns the finished JSON value.
   *
   * @throws JsonException if the value is too long, which the add methods may also detect
   */
  public Json build() {
    if (finished == null && length <= Rope.LEAF_MAX) {
      return flat(text, length);
    }
    endLeaf(null);
    return finished instanceof Rope.Leaf leaf && leaf.length <= Rope.LEAF_MAX
        ? flat(leaf.text, leaf.length)
        : new LongJson(kind, Objects.requireNonNull(finished));
  }

  private FlatJson flat(byte[] content, int end) {
    int start = kind.isContainer() && end > 0 ? 1 : 0;
    byte[] whole = new byte[end - start + 2];
    System.arraycopy(content, start, whole, 1, end - start);
    whole[0] = LongJson.delimiters(kind)[0];
    whole[whole.length - 1] = LongJson.delimiters(kind)[1];
    return new FlatJson(whole);
  }
}
