package io.hydrion.command.key;

import static io.hydrion.execution.CommandDefinition.row;
import static io.hydrion.protocol.spec.CommandFlags.*;

import io.hydrion.command.MemoryCheck;
import io.hydrion.execution.Authorization;
import io.hydrion.execution.CommandDefinition;
import io.hydrion.execution.Request;
import io.hydrion.protocol.CommandError;
import io.hydrion.protocol.Errors;
import io.hydrion.protocol.RespWriter;
import io.hydrion.protocol.spec.KeyFinders;
import io.hydrion.protocol.spec.KeySpec;
import io.hydrion.store.Entry;
import io.hydrion.store.NamedStore;
import io.hydrion.store.Partition;
import io.hydrion.store.ValueType;
import io.hydrion.store.hash.HashValue;
import io.hydrion.store.list.ListValue;
import io.hydrion.store.set.SetValue;
import io.hydrion.store.type.ValueDraft;
import io.hydrion.store.zset.SortedSetValue;
import io.hydrion.util.Buffers;
import io.hydrion.util.Bytes;
import io.hydrion.util.Slots;
import io.hydrion.util.text.DoubleText;
import it.unimi.dsi.fastutil.ints.IntArrays;
import it.unimi.dsi.fastutil.ints.IntComparator;
import java.nio.ByteBuffer;
import java.util.ArrayList;
import java.util.Arrays;
import java.util.List;
import org.jspecify.annotations.Nullable;

/**
 * SORT: the sorted elements of a list, set or sorted set, or the values of keys named after them.
 */
public final class SortCommand {
  public static final List<CommandDefinition> TABLE =
      List.of(
          row("SORT", -2, "generic", "1.0.0", WRITE | DENYOOM | ALL_SHARDS)
              .syntax(
                  "key [BY pattern#1] [LIMIT offset count] [GET pattern#1 [GET pattern ...]] [ASC |"
                      + " DESC] [sorting=ALPHA] [STORE destination]")
              .keys(1, 1, 1, "RO ACCESS")
              .keys(KeySpec.unknown("RO ACCESS"))
              .note("BY and GET: what the keys are depends on the elements")
              .keys(KeySpec.unknown("OW UPDATE"))
              .note("STORE: it may stand anywhere among the options")
              .keysBy(KeyFinders::sort)
              .acl("set", "sortedset", "list", "dangerous")
              .complexity("O(N+M*log(M)), N = elements, M = elements returned; O(N) unsorted")
              .summary("Sorts a list, set or sorted set, and can store the result.")
              .event("sortstore")
              .run(SortCommand::sort),
          row("SORT_RO", -2, "generic", "7.0.0", READONLY | ALL_SHARDS)
              .syntax(
                  "key [BY pattern#1] [LIMIT offset count] [GET pattern#1 [GET pattern ...]] [ASC |"
                      + " DESC] [sorting=ALPHA]")
              .keys(1, 1, 1, "RO ACCESS")
              .keys(KeySpec.unknown("RO ACCESS"))
              .note("BY and GET: what the keys are depends on the elements")
              .acl("set", "sortedset", "list", "dangerous")
              .complexity("O(N+M*log(M)), N = elements, M = elements returned; O(N) unsorted")
              .summary("Sorts a list, set or sorted set.")
              .run((request, out) -> new SortCommand(request, out).run(false)));

  /*
   * SORT copies the elements before any BY or GET lookup, because a lookup may remove an expired
   * key, which can move other keys' data in memory. The keys to look up are not known in advance,
   * so all shards are locked.
   */

  /** A BY or GET pattern that derives a key, and possibly a field, from an element. */
  private record Pattern(byte[] text, int star, int fieldAt) {
    /** Whether the pattern has no star, and so names no key. */
    boolean isConstant() {
      return star < 0;
    }

    boolean isElement() {
      return text.length == 1 && text[0] == '#';
    }

    boolean hasField() {
      return fieldAt >= 0;
    }

    /** The slot of all keys that the pattern forms; negative when these may differ. */
    int slot() {
      int open = Bytes.indexOf(text, 0, text.length, '{');
      int close = open < 0 ? -1 : Bytes.indexOf(text, open + 1, text.length, '}');
      boolean isFixed = star < 0 || (close > open + 1 && star > close);
      return isFixed ? Slots.of(text, 0, text.length) : -1;
    }

    static Pattern of(byte[] text) {
      int star = Bytes.indexOf(text, 0, text.length, '*');
      int field = -1;
      for (int i = star + 1; star >= 0 && field < 0 && i + 2 < text.length; i++) {
        if (text[i] == '-' && text[i + 1] == '>') {
          field = i + 2;
        }
      }
      return new Pattern(text, star, field);
    }

    /**
     * Returns the key name for an element, by substituting the element for the pattern's {@code *}.
     */
    byte[] key(byte[] a, int off, int len) {
      int end = hasField() ? fieldAt - 2 : text.length;
      byte[] key = new byte[end - 1 + len];
      System.arraycopy(text, 0, key, 0, star);
      System.arraycopy(a, off, key, star, len);
      System.arraycopy(text, star + 1, key, star + len, end - star - 1);
      return key;
    }
  }

  private static final String NO_PERMISSION = " denied due to insufficient ACL permissions.";

  private final Request request;
  private final RespWriter out;
  private final List<Pattern> wanted = new ArrayList<>();
  private @Nullable Pattern by;
  private boolean sorts = true;

  /** Whether elements that compare equal need a defined order. */
  private boolean needsOrder;

  private boolean descending;
  private boolean byText;
  private long first;
  private long most = -1;
  private int storeAt;

  private final StringList elements;
  private int[] order = {};

  // The value found by the latest BY or GET lookup.
  private final Entry entry = new Entry();
  private ByteBuffer value = Buffers.EMPTY;
  private int valueOffset;
  private int valueLength;

  private SortCommand(Request request, RespWriter out) {
    this.request = request;
    this.out = out;
    elements = new StringList(request);
  }

  private static void sort(Request request, RespWriter out) {
    new SortCommand(request, out).run(true);
  }

  private void run(boolean mayStore) {
    for (int i = 2; i < request.argc(); i++) {
      int taken = parseOption(i, request.argc() - i - 1, mayStore);
      i += taken;
    }
    Entry entry = request.key(1);
    if (request.db().read(entry)) {
      copy(entry);
    }
    if (sorts && !sortElements()) {
      throw new CommandError("ERR One or more scores can't be converted into double");
    }
    if (storeAt > 0) {
      store();
    } else if (!wanted.isEmpty() && isTiered()) {
      // Loading a value can fail, and an error cannot follow the beginning of a reply.
      out.collect(request.budget(), this::reply);
    } else {
      reply();
    }
  }

  private boolean isTiered() {
    NamedStore store = request.keyspace().stores().of(request.db().index());
    return store != null && store.isTiered();
  }

  /** Parses an option; returns its number of arguments. */
  private int parseOption(int i, int rest, boolean mayStore) {
    if (request.is(i, "asc")) {
      descending = false;
      return 0;
    }
    if (request.is(i, "desc")) {
      descending = true;
      return 0;
    }
    if (request.is(i, "alpha")) {
      byText = true;
      return 0;
    }
    if (request.is(i, "limit") && rest >= 2) {
      first = request.integer(i + 1);
      most = request.integer(i + 2);
      return 2;
    }
    if (mayStore && request.is(i, "store") && rest >= 1) {
      storeAt = i + 1;
      return 1;
    }
    if (request.is(i, "by") && rest >= 1) {
      by = Pattern.of(request.copy(i + 1));
      if (!by.isConstant() && isElsewhere(by)) {
        throw new CommandError("ERR BY option of SORT" + DENIED);
      }
      if (!by.isConstant()) {
        Authorization.requireAllKeys(request, "ERR BY option of SORT" + NO_PERMISSION);
      }
      sorts &= !by.isConstant(); // a later BY cannot turn sorting back on
      return 1;
    }
    if (request.is(i, "get") && rest >= 1) {
      if (wanted.isEmpty()) {
        // At the first GET option, reserve enough memory to copy all GET patterns.
        request.budget().reserve(2L * request.byteCount());
      }
      Pattern pattern = Pattern.of(request.copy(i + 1));
      if (!pattern.isElement() && isElsewhere(pattern)) {
        throw new CommandError("ERR GET option of SORT" + DENIED);
      }
      Authorization.requireAllKeys(request, "ERR GET option of SORT" + NO_PERMISSION);
      wanted.add(pattern);
      return 1;
    }
    throw new CommandError(Errors.SYNTAX);
  }

  private static final String DENIED =
      " denied in Cluster mode when keys formed by the pattern may be in different slots.";

  /**
   * Whether a BY or GET pattern may name keys outside the sorted key's slot, which a cluster node
   * may not have.
   */
  private boolean isElsewhere(Pattern pattern) {
    return request.settings().isSharded() && pattern.slot() != request.slot(1);
  }

  // ---- copying the elements

  /** Copies the elements that SORT needs from a list, set or sorted set. */
  private void copy(Entry entry) {
    switch (entry.type()) {
      case LIST -> copyList(request.values().list(entry));
      case SET -> copySet(request.values().set(entry));
      default -> copySortedSet(request.values().sortedSet(entry));
    }
  }

  private void copyList(ListValue list) {
    if (sorts) {
      list.forEach(elements::add);
      return;
    }
    long n = range(list.size());
    if (n > 0) {
      list.seek(descending ? list.size() - 1 - first : first);
      for (long i = 0; i < n; i++) {
        elements.add(list.bytes(), list.offset(), list.length());
        list.step(!descending);
      }
    }
    useOriginalOrder();
  }

  /**
   * Copies a set's members. Sets are unordered, so a result that is stored or read by a script is
   * always sorted, to make it deterministic.
   */
  private void copySet(SetValue set) {
    if (!sorts && (storeAt > 0 || !request.suspension().mayBlock())) {
      sorts = true;
      byText = true;
      by = null;
    }
    needsOrder = storeAt > 0;
    set.forEach(elements::add);
    if (!sorts) {
      keepRange();
    }
  }

  private void copySortedSet(SortedSetValue set) {
    if (sorts) {
      set.forEach((a, at, n, score) -> elements.add(a, at, n));
      return;
    }
    long n = range(set.size());
    if (n > 0) {
      set.seek(descending ? set.size() - 1 - first : first);
      for (long i = 0; i < n; i++) {
        elements.add(set.bytes(), set.offset(), set.length());
        boolean more = descending ? set.previous() : set.next();
        assert more || i == n - 1;
      }
    }
    useOriginalOrder();
  }

  /** Clamps LIMIT to the number of elements, and returns how many elements it selects. */
  private long range(long size) {
    first = Math.clamp(first, 0, size);
    return most < 0 ? size - first : Math.min(most, size - first);
  }

  private void useOriginalOrder() {
    order = elements.indexes();
  }

  /** Keeps only the elements within LIMIT. */
  private void keepRange() {
    useOriginalOrder();
    int n = (int) range(order.length);
    order = Arrays.copyOfRange(order, (int) first, (int) first + n);
  }

  // ---- sorting

  /** Sorts the elements. Returns false if a numeric sort meets a value that is not a number. */
  private boolean sortElements() {
    useOriginalOrder();
    IntComparator comparator;
    if (byText) {
      StringList texts = by == null ? elements : texts(by);
      comparator =
          needsOrder
              ? (i, j) -> texts.compare(i, j) != 0 ? texts.compare(i, j) : elements.compare(i, j)
              : texts::compare;
    } else {
      double[] weights = new double[order.length];
      if (!weigh(weights)) {
        return false;
      }
      comparator =
          (i, j) ->
              weights[i] != weights[j] ? weights[i] < weights[j] ? -1 : 1 : elements.compare(i, j);
    }
    IntComparator ascending = comparator;
    IntArrays.mergeSort(order, descending ? (i, j) -> -ascending.compare(i, j) : ascending);
    int n = (int) range(order.length);
    order = Arrays.copyOfRange(order, (int) first, (int) first + n);
    return true;
  }

  private StringList texts(Pattern pattern) {
    StringList texts = new StringList(request);
    for (int i = 0; i < order.length; i++) {
      if (find(pattern, i)) {
        texts.add(value, valueOffset, valueLength);
      } else {
        texts.addNone();
      }
    }
    return texts;
  }

  private boolean weigh(double[] weights) {
    boolean numbers = true;
    for (int i = 0; i < weights.length; i++) {
      if (by == null) {
        weights[i] =
            DoubleText.parseBound(elements.bytes(), elements.offset(i), elements.length(i));
      } else if (find(by, i)) {
        weights[i] =
            DoubleText.parseBound(
                request.memory().scratchCopy(value, valueOffset, valueLength), 0, valueLength);
      }
      numbers &= !Double.isNaN(weights[i]);
    }
    return numbers;
  }

  /**
   * Looks up the value that a BY or GET pattern yields for an element, and makes it the current
   * value.
   */
  private boolean find(Pattern pattern, int i) {
    return find(pattern, i, true);
  }

  /**
   * Looks up a BY or GET pattern's value for an element.
   *
   * @param counts whether the lookup counts as a read of the key
   */
  private boolean find(Pattern pattern, int i, boolean counts) {
    if (pattern.isElement()) {
      value = ByteBuffer.wrap(elements.bytes());
      valueOffset = elements.offset(i);
      valueLength = elements.length(i);
      return true;
    }
    if (pattern.isConstant()) {
      return false;
    }
    byte[] key = pattern.key(elements.bytes(), elements.offset(i), elements.length(i));
    entry.key(key, 0, key.length, request.keyspace().seed());
    if (!(counts ? request.db().read(entry) : request.db().peek(entry))) {
      return false;
    }
    if (pattern.hasField()) {
      return findField(pattern.text, pattern.fieldAt);
    }
    value = entry.bytes();
    valueOffset = entry.valueOffset();
    valueLength = entry.valueLength();
    return entry.isString();
  }

  private boolean findField(byte[] pattern, int at) {
    if (entry.type() != ValueType.HASH) {
      return false;
    }
    HashValue hash = request.values().hash(entry);
    if (!hash.findLive(ByteBuffer.wrap(pattern), at, pattern.length - at)) {
      request.db().signals().expiredFields(entry, hash);
      return false;
    }
    value = hash.bytes();
    valueOffset = hash.valueOffset();
    valueLength = hash.valueLength();
    return true;
  }

  // ---- returning or storing the result

  private long resultSize() {
    return (long) order.length * Math.max(1, wanted.size());
  }

  private void reply() {
    out.array(resultSize());
    for (int i : order) {
      if (wanted.isEmpty()) {
        out.bulk(elements.bytes(), elements.offset(i), elements.length(i));
      }
      for (Pattern pattern : wanted) {
        if (find(pattern, i)) {
          out.bulk(value, valueOffset, valueLength);
        } else {
          out.nil();
        }
      }
    }
  }

  /**
   * The total size of the values that the GET patterns yield. Values can repeat, so this may far
   * exceed the size of the dataset.
   */
  private long wantedBytes() {
    long bytes = 0;
    for (int i : order) {
      for (Pattern pattern : wanted) {
        bytes += 1L + (find(pattern, i, false) ? valueLength : 0);
      }
    }
    return bytes;
  }

  private void store() {
    Entry target = request.key(storeAt);
    if (order.length == 0) {
      if (request.db().peekToDelete(target)) {
        request.db().delete(target, "del");
      }
      out.integer(0);
      return;
    }
    if (!wanted.isEmpty()) {
      MemoryCheck.forValue(request, wantedBytes());
    }
    ValueDraft draft = request.values().draft();
    ListValue list = draft.list();
    for (int i : order) {
      if (wanted.isEmpty()) {
        list.push(ByteBuffer.wrap(elements.bytes()), elements.offset(i), elements.length(i), false);
      }
      for (Pattern pattern : wanted) {
        boolean found = find(pattern, i);
        list.push(
            found ? value : Buffers.EMPTY, found ? valueOffset : 0, found ? valueLength : 0, false);
      }
    }
    request.db().write(target);
    request
        .db()
        .storeDraft(target, draft, Partition.NEVER, request.command().event(), resultSize());
    out.integer(resultSize());
  }
}
