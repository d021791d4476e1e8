package io.hydrion.module.json;

import io.hydrion.util.Bytes;
import org.jspecify.annotations.Nullable;

/** The content of a large JSON value: an immutable, balanced tree of text chunks. */
abstract sealed class Rope {
  /*
   * A leaf holds whole members of an object or array, each preceded by a comma, or part of a
   * string. A member with a large value gets a leaf of its own, which points to that value's rope.
   * An update therefore copies one leaf and its ancestors in each rope along the JSON path, and
   * shares everything else.
   *
   * The tree is an AVL tree that is only ever changed by joining [1]. Neighbouring leaves that fit
   * into one are merged, which keeps leaves half full on average, even after deletions.
   *
   * An object per value would take more memory than the text of most values, and in one array of
   * text, changing a field would move the whole document.
   *
   * [1] Blelloch, Ferizovic, Sun: Just Join for Parallel Ordered Sets. SPAA 2016.
   */

  /**
   * The maximum length of a rope leaf's text in bytes. Only a leaf that holds a single member may
   * exceed it.
   */
  static final int LEAF_MAX = 2048;

  /**
   * The number of members, elements or string bytes in this rope, as defined by {@link Json#size}.
   */
  final int size;

  /** The length of this rope's JSON text in bytes. */
  final int length;

  /** The heap size of this rope in bytes. */
  final long bytes;

  private Rope(int size, long length, long bytes) {
    Json.checkLength(length + 2);
    this.size = size;
    this.length = (int) length;
    this.bytes = bytes;
  }

  /** Writes this rope's text, omitting the first {@code skipped} bytes of the first leaf. */
  abstract void writeTo(Json.Sink out, int skipped);

  static final class Leaf extends Rope {
    /**
     * The heap overhead of a leaf in bytes: the object, plus the header and padding of its text
     * array.
     */
    static final int OVERHEAD = 64;

    /**
     * The header size of a leaf's Bloom filter array, in bytes. Leaves without member names share
     * one empty array.
     */
    private static final int NAMES_OVERHEAD = 16;

    private static final long[] NO_NAMES = {};

    final byte[] text;

    /**
     * If this leaf holds a single member with a large value, that value, which logically follows
     * the leaf's text. Otherwise null.
     */
    final @Nullable LongJson tail;

    /**
     * The bits of a {@link NameFilter} over the member names in this leaf. Empty unless the leaf
     * belongs to a JSON object.
     */
    final long[] names;

    Leaf(boolean hasNames, byte[] text, int size, @Nullable LongJson tail) {
      super(
          size,
          text.length + (tail == null ? 0L : tail.length()),
          (hasNames ? NAMES_OVERHEAD + (long) Long.BYTES * NameFilter.words(size) : 0)
              + OVERHEAD
              + text.length
              + (tail == null ? 0 : tail.bytes()));
      this.text = text;
      this.tail = tail;
      names = hasNames ? new long[NameFilter.words(size)] : NO_NAMES;
      for (int at = 0; hasNames && at < text.length; ) {
        int colon = FlatJson.endOfString(text, at + 1);
        NameFilter.add(names, new FlatJson(text, at + 1, colon).hash());
        at = FlatJson.endOfMember(text, colon + 1, text.length);
      }
    }

    @Override
    void writeTo(Json.Sink out, int skipped) {
      out.write(text, skipped, text.length - skipped);
      if (tail != null) {
        tail.writeTo(out);
      }
    }
  }

  static final class Branch extends Rope {
    static final int OVERHEAD = 40;

    final Rope left;
    final Rope right;
    private final int height;

    private Branch(Rope left, Rope right) {
      super(
          left.size + right.size,
          (long) left.length + right.length,
          OVERHEAD + left.bytes + right.bytes);
      assert Math.abs(height(left) - height(right)) <= 1;
      this.left = left;
      this.right = right;
      height = 1 + Math.max(height(left), height(right));
    }

    @Override
    void writeTo(Json.Sink out, int skipped) {
      left.writeTo(out, skipped);
      right.writeTo(out, 0);
    }
  }

  static Rope concat(Rope left, Rope right) {
    Leaf last = lastLeaf(left);
    Leaf first = firstLeaf(right);
    if (last.length + first.length > LEAF_MAX) {
      return join(left, right);
    }
    assert last.tail == null && first.tail == null;
    byte[] text = Bytes.concat(last.text, first.text);
    Rope merged =
        withLastLeaf(left, new Leaf(last.names.length > 0, text, last.size + first.size, null));
    return right instanceof Branch branch ? join(merged, withoutFirstLeaf(branch)) : merged;
  }

  private static Leaf firstLeaf(Rope rope) {
    return rope instanceof Branch branch ? firstLeaf(branch.left) : (Leaf) rope;
  }

  private static Leaf lastLeaf(Rope rope) {
    return rope instanceof Branch branch ? lastLeaf(branch.right) : (Leaf) rope;
  }

  private static Rope withLastLeaf(Rope rope, Leaf leaf) {
    return rope instanceof Branch branch
        ? new Branch(branch.left, withLastLeaf(branch.right, leaf))
        : leaf;
  }

  private static Rope withoutFirstLeaf(Branch rope) {
    return rope.left instanceof Branch left ? join(withoutFirstLeaf(left), rope.right) : rope.right;
  }

  private static int height(Rope rope) {
    return rope instanceof Branch branch ? branch.height : 0;
  }

  private static Rope join(Rope left, Rope right) {
    if (left instanceof Branch high && high.height > height(right) + 1) {
      return balance(high.left, join(high.right, right));
    } else if (right instanceof Branch high && high.height > height(left) + 1) {
      return balance(join(left, high.left), high.right);
    }
    return new Branch(left, right);
  }

  /** Joins trees whose heights differ by at most two. */
  private static Rope balance(Rope left, Rope right) {
    if (left instanceof Branch high && high.height > height(right) + 1) {
      return high.right instanceof Branch inner && inner.height > height(high.left)
          ? new Branch(new Branch(high.left, inner.left), new Branch(inner.right, right))
          : new Branch(high.left, new Branch(high.right, right));
    } else if (right instanceof Branch high && high.height > height(left) + 1) {
      return high.left instanceof Branch inner && inner.height > height(high.right)
          ? new Branch(new Branch(left, inner.left), new Branch(inner.right, high.right))
          : new Branch(new Branch(left, high.left), high.right);
    }
    return new Branch(left, right);
  }
}
