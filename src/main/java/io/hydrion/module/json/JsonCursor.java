package io.hydrion.module.json;

import io.hydrion.memory.Budget;
import io.hydrion.util.Bytes;
import java.util.ArrayList;
import java.util.List;
import org.jspecify.annotations.Nullable;

/** Moves forward through the members of an object or the elements of an array. */
public final class JsonCursor {
  private final boolean hasNames;
  private final Budget budget;

  /**
   * A stack of the rope subtrees still to be visited after the current leaf. The last element is
   * visited next.
   */
  private final List<Rope> ahead = new ArrayList<>();

  // The unread text of the current rope leaf. `at` is the offset of the byte before the next JSON
  // member.
  private byte[] text = Bytes.EMPTY;
  private int at;
  private int end;
  private @Nullable LongJson tail;

  /**
   * The index of the first member after the current rope leaf, or -1 in a {@link FlatJson}, whose
   * member count is unknown.
   */
  private int endIndex = -1;

  // The member that the cursor most recently moved over. Its text ends at offset `at`.
  private int index = -1;
  private int memberStart;
  private int valueStart;

  /**
   * Creates a cursor positioned before the first member. A value that is not an object or array has
   * no members.
   */
  public JsonCursor(Json value, Budget budget) {
    this.budget = budget;
    JsonKind kind = value.kind();
    hasNames = kind == JsonKind.OBJECT;
    if (kind.isContainer() && value.length() > 2) {
      switch (value) {
        case LongJson rope -> ahead.add(rope.content());
        case FlatJson flat -> {
          text = flat.text;
          at = flat.start;
          end = flat.end - 1;
        }
      }
    }
  }

  /** Moves to the next member, if there is one. */
  public boolean next() {
    while (at == end) {
      if (ahead.isEmpty()) {
        return false;
      }
      enter(ahead.removeLast());
    }
    passMember();
    return true;
  }

  /**
   * Moves an unused cursor to the member with the given name, and returns whether that member
   * exists.
   */
  public boolean find(FlatJson name) {
    assert index == -1;
    return hasNames
        && (ahead.isEmpty() ? findInLeaf(name) : find(ahead.removeLast(), name, name.hash()));
  }

  private boolean find(Rope rope, FlatJson name, long hash) {
    Rope rest = rope;
    for (; rest instanceof Rope.Branch branch; rest = branch.right) {
      if (find(branch.left, name, hash)) {
        ahead.addFirst(branch.right);
        return true;
      }
    }
    budget.spend(Json.VISIT_STEPS);
    if (!NameFilter.mayContain(((Rope.Leaf) rest).names, hash)) {
      index += rest.size;
      return false;
    }
    enter(rest);
    return findInLeaf(name);
  }

  private boolean findInLeaf(FlatJson name) {
    while (at < end) {
      passMember();
      if (valueStart - 1 - memberStart == name.length()
          && Bytes.equal(text, memberStart, name.text, name.start, name.length())) {
        return true;
      }
    }
    return false;
  }

  /** Skips the members before index {@code target}, so that {@link #next} moves to that index. */
  public void skipUntil(int target) {
    advance(target, null);
  }

  /** Advances like {@link #skipUntil}, copying the skipped members to a builder. */
  public void copyUntil(int target, JsonBuilder to) {
    advance(target, to);
  }

  /** Copies all remaining members to a builder. {@link #index} is undefined afterwards. */
  public void copyRest(JsonBuilder to) {
    if (endIndex < 0 && at < end) {
      budget.spend(end - at);
      to.addText(text, at + 1, end, JsonBuilder.UNCOUNTED);
      at = end;
    }
    advance(Integer.MAX_VALUE, to);
  }

  private void advance(int target, @Nullable JsonBuilder to) {
    while (index + 1 < target && (at < end || !ahead.isEmpty())) {
      if (at < end) {
        advanceInLeaf(target, to);
        continue;
      }
      Rope rope = ahead.removeLast();
      if (index + rope.size >= target) {
        enter(rope);
      } else {
        index += rope.size;
        if (to != null) {
          to.addRope(rope);
        }
      }
    }
  }

  private void advanceInLeaf(int target, @Nullable JsonBuilder to) {
    int from = at;
    int fromIndex = index;
    if (endIndex >= 0 && endIndex <= target) {
      at = end;
      index = endIndex - 1;
    }
    for (; at < end && index + 1 < target; index++) {
      at = FlatJson.endOfMember(text, at + 1, end);
    }
    budget.spend(at - from);
    if (to != null) {
      to.addText(text, from + 1, at, index - fromIndex);
    }
  }

  private void enter(Rope rope) {
    budget.spend(Json.VISIT_STEPS);
    switch (rope) {
      case Rope.Branch branch -> {
        ahead.add(branch.right);
        ahead.add(branch.left);
      }
      case Rope.Leaf leaf -> {
        text = leaf.text;
        at = 0;
        end = text.length;
        tail = leaf.tail;
        endIndex = index + 1 + leaf.size;
      }
    }
  }

  private void passMember() {
    memberStart = at + 1;
    valueStart = hasNames ? FlatJson.endOfString(text, memberStart) + 1 : memberStart;
    at = FlatJson.endOfMember(text, valueStart, end);
    index++;
    budget.spend(at - memberStart + 1L);
  }

  /** The index of the member that {@link #next} or {@link #find} has moved to. */
  public int index() {
    return index;
  }

  /** Returns the name of the current object member. */
  public FlatJson name() {
    assert hasNames;
    return new FlatJson(text, memberStart, valueStart - 1);
  }

  public Json value() {
    return tail != null ? tail : new FlatJson(text, valueStart, at);
  }

  /** Copies the current member to a builder, replacing its value. */
  public void copyWith(Json value, JsonBuilder to) {
    to.add(hasNames ? name() : null, value);
  }
}
