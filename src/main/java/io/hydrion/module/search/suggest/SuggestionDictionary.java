package io.hydrion.module.search.suggest;

import io.hydrion.memory.Budget;
import io.hydrion.memory.NoMemoryException;
import io.hydrion.protocol.CommandError;
import io.hydrion.store.object.ModuleInput;
import io.hydrion.store.object.ModuleOutput;
import io.hydrion.store.object.ObjectType;
import io.hydrion.store.object.ObjectValue;
import io.hydrion.util.Bytes;
import java.io.IOException;
import java.nio.ByteBuffer;
import java.util.Arrays;
import java.util.List;
import org.jspecify.annotations.Nullable;

/**
 * The auto-completion dictionary stored at a key. It is saved in Redis's {@code trietype0} format:
 * a count, then for each entry a text, a score, a payload (since version 1) and a number that we
 * ignore (since version 2). Saved strings end with a zero byte. We write version 1, which every
 * Redis reads.
 */
public final class SuggestionDictionary implements ObjectValue {
  public static final ObjectType TYPE = new ObjectType("trietype0", 1, new Loader());

  /**
   * The maximum length of a suggestion in bytes. Redis ignores suggestions of 256 characters or
   * more.
   */
  public static final int TEXT_MAX = 4096;

  private static final long OVERHEAD = 32;

  /** A suggestion with the score that it has for a prefix. */
  public record Match(Suggestion suggestion, float score) {}

  private @Nullable SuggestionTree root;
  private long size;
  private long bytes = OVERHEAD;

  public long size() {
    return size;
  }

  private @Nullable Suggestion find(Suggestion wanted) {
    Suggestion found = SuggestionTree.ceiling(root, wanted);
    return found != null && Arrays.equals(found.text(), wanted.text()) ? found : null;
  }

  /**
   * Adds a suggestion, or changes its score. The arrays are retained without copying.
   *
   * @param text at most {@link #TEXT_MAX} bytes
   * @param isIncrement whether the score is added to the old one
   * @param payload if it is empty, the old one stays
   * @return false if the score would not be a number; nothing has changed then
   */
  public boolean add(byte[] text, float score, boolean isIncrement, byte[] payload) {
    Suggestion entry = new Suggestion(text, score, payload);
    Suggestion old = find(entry);
    if (old != null) {
      float sum = isIncrement ? old.score() + score : score;
      entry = new Suggestion(text, old.folded(), sum, payload.length > 0 ? payload : old.payload());
    }
    if (Float.isNaN(entry.score())) {
      return false;
    }
    root = SuggestionTree.put(root, entry);
    size += old == null ? 1 : 0;
    bytes += entry.heapBytes() - (old == null ? 0 : old.heapBytes());
    return true;
  }

  /** Removes the suggestion with exactly this text, and returns whether it existed. */
  public boolean remove(byte[] text) {
    Suggestion old = find(new Suggestion(text, 0, Bytes.EMPTY));
    if (old != null) {
      root = SuggestionTree.remove(root, old);
      size--;
      bytes -= old.heapBytes();
    }
    return old != null;
  }

  /**
   * Returns the best suggestions that start with a prefix, ignoring case, with ties in alphabetical
   * order. As in Redis, each score is divided by sqrt(1 + d), where d is the difference between the
   * text's length in characters and the prefix's length in bytes, and is multiplied by e^-2 for a
   * typo. A text that equals the lower-cased prefix gets a base score of 2^31.
   *
   * @param isFuzzy whether one letter may be missing, added or wrong
   * @param max the maximum number of results, at least 1
   * @throws CommandError if the search would visit more than half a million entries
   */
  public List<Match> complete(byte[] prefix, boolean isFuzzy, long max, Budget budget) {
    return new SuggestionSearch(root, prefix, max, budget).run(isFuzzy);
  }

  @Override
  public ObjectType type() {
    return TYPE;
  }

  @Override
  public long bytes() {
    return bytes;
  }

  @Override
  public SuggestionDictionary copy() {
    SuggestionDictionary copy = new SuggestionDictionary();
    copy.root = root;
    copy.size = size;
    copy.bytes = bytes;
    return copy;
  }

  @Override
  public boolean isCopiedByRestore() {
    return true;
  }

  @Override
  public long captureBytes() {
    return bytes;
  }

  @Override
  public void save(ModuleOutput out) throws IOException {
    out.unsigned(size);
    save(root, out);
  }

  private static void save(@Nullable SuggestionTree tree, ModuleOutput out) throws IOException {
    if (tree != null) {
      save(tree.left(), out);
      saveString(tree.entry().text(), out);
      out.real(tree.entry().score());
      saveString(tree.entry().payload(), out);
      save(tree.right(), out);
    }
  }

  private static void saveString(byte[] string, ModuleOutput out) throws IOException {
    out.string(
        string.length + 1L,
        stream -> {
          stream.write(string);
          stream.write(0);
        });
  }

  private static final class Loader implements ObjectType.Loader {
    @Override
    public boolean readsLater(int version) {
      return version == 2;
    }

    @Override
    public ObjectValue load(ModuleInput in, long bytesMax) throws IOException {
      SuggestionDictionary dictionary = new SuggestionDictionary();
      for (long left = in.unsigned(); left != 0; left--) {
        byte[] text = string(in, bytesMax - dictionary.bytes);
        float score = (float) in.real();
        byte[] payload = in.version() >= 1 ? string(in, bytesMax - dictionary.bytes) : Bytes.EMPTY;
        if (in.version() >= 2) {
          in.unsigned();
        }
        if (text.length > TEXT_MAX || !dictionary.add(text, score, false, payload)) {
          throw new IOException("wrong text or score of a suggestion");
        }
      }
      return dictionary;
    }

    private static byte[] string(ModuleInput in, long bytesMax) throws IOException {
      ByteBuffer string = in.string();
      if (!string.hasRemaining()) {
        throw new IOException("a string of a suggestion lacks its end");
      } else if (Suggestion.heapBytes(0, string.remaining()) > bytesMax) {
        throw new NoMemoryException("the value would not fit into maxmemory");
      }
      byte[] bytes = string.remaining() == 1 ? Bytes.EMPTY : new byte[string.remaining() - 1];
      string.get(bytes);
      return bytes;
    }
  }
}
