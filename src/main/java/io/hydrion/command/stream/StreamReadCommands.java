package io.hydrion.command.stream;

import static io.hydrion.execution.CommandDefinition.row;
import static io.hydrion.protocol.spec.CommandFlags.*;
import static java.util.Objects.requireNonNull;

import io.hydrion.command.BlockingOptions;
import io.hydrion.execution.CommandDefinition;
import io.hydrion.execution.Request;
import io.hydrion.protocol.CommandError;
import io.hydrion.protocol.Errors;
import io.hydrion.protocol.RespWriter;
import io.hydrion.protocol.spec.CommandTrait;
import io.hydrion.protocol.spec.KeyFinders;
import io.hydrion.protocol.spec.KeySpec;
import io.hydrion.store.Entry;
import io.hydrion.store.ValueType;
import io.hydrion.store.stream.ConsumerGroup;
import io.hydrion.store.stream.StreamCursor;
import io.hydrion.store.stream.StreamValue;
import io.hydrion.util.Bytes;
import it.unimi.dsi.fastutil.longs.LongArrayList;
import java.util.List;
import org.jspecify.annotations.Nullable;

/**
 * XREAD and XREADGROUP: the entries of several streams after given IDs, waiting for them if
 * necessary.
 */
public final class StreamReadCommands {
  public static final List<CommandDefinition> TABLE =
      List.of(
          row("XREAD", -4, "stream", "5.0.0", READONLY | BLOCKING)
              .syntax(
                  "[COUNT count] [MAXCOUNT maxcount:integer]^8.10.0 [MAXSIZE"
                      + " maxsize:integer]^8.10.0 [BLOCK milliseconds] streams=<STREAMS key [key"
                      + " ...] id [id ...]>")
              .keys(KeySpec.keyword("STREAMS", 1, -1, 1, 2, "RO ACCESS"))
              .complexity("O(N), N = entries returned")
              .summary(
                  "Returns the entries of streams after the given IDs, and can wait for new ones.")
              .history("8.10.0", "options MAXCOUNT and MAXSIZE")
              .run((request, out) -> new StreamReadCommands(request, out, false).run()),
          row("XREADGROUP", -7, "stream", "5.0.0", WRITE | BLOCKING)
              .syntax(
                  "<GROUP group consumer> [COUNT count] [MAXCOUNT maxcount:integer]^8.10.0 [MAXSIZE"
                      + " maxsize:integer]^8.10.0 [BLOCK milliseconds] [CLAIM"
                      + " min-idle-time:integer]^8.4.0 [NOACK] streams=<STREAMS key [key ...] id"
                      + " [id ...]>")
              .keys(KeySpec.keyword("STREAMS", 4, -1, 1, 2, "RO ACCESS"))
              .keysBy(KeyFinders::readGroup)
              .trait(CommandTrait.GROWS_WITHOUT_DENYOOM)
              .complexity("O(N), N = entries returned")
              .summary("Reads streams as a consumer of a group, and can wait for new entries.")
              .history("8.4.0", "option CLAIM")
              .history("8.10.0", "options MAXCOUNT and MAXSIZE")
              .run(StreamReadCommands::readGroup));

  private static final String NEW_WITHOUT_GROUP =
      "ERR The > ID can be specified only when calling XREADGROUP using the GROUP <group>"
          + " <consumer> option.";

  /** The possible results per stream: nothing, new entries, or the consumer's pending history. */
  private static final int NOTHING = 0;

  private static final int ENTRIES = 1;
  private static final int HISTORY = 2;

  /** The memory of an ID in a growing list. */
  private static final int BYTES_PER_ID = 32;

  private final Request request;
  private final RespWriter out;
  private final boolean isGroup;
  private final StreamId id = new StreamId();
  private long timeout = -1;
  private long count;
  private int first;
  private int streams;
  private int group;
  private boolean noAck;

  /** How long an entry must have been pending to be claimed; negative: nothing is claimed. */
  private long minIdle = -1;

  private @Nullable ReadLimits limits;

  /**
   * The claimed entries of each stream, as four longs per entry: the ID's two parts, and the idle
   * time and delivery count before the claim.
   */
  private @Nullable LongArrayList[] claimed = {};

  /** The pending IDs to return for each stream whose history is read, as two longs per entry. */
  private @Nullable LongArrayList[] histories = {};

  // The planned reply for each stream: its kind, its first ID and its number of entries.
  private final int[] kinds;
  private final long[] starts;
  private int served;

  /** The stream being read, cached if the command reads only one. */
  private @Nullable StreamValue only;

  private StreamReadCommands(Request request, RespWriter out, boolean isGroup) {
    this.request = request;
    this.out = out;
    this.isGroup = isGroup;
    parse();
    kinds = new int[streams];
    starts = new long[3 * streams];
    if (minIdle >= 0) {
      claimed = new LongArrayList[streams];
    }
  }

  private static void readGroup(Request request, RespWriter out) {
    request.propagation().logOnlyNamed(); // propagate the deliveries instead of XREADGROUP
    new StreamReadCommands(request, out, true).run();
  }

  private void run() {
    for (int i = 0; i < streams; i++) {
      check(i);
    }
    if (isGroup && out.collects()) {
      out.expect(newEntriesBytes());
    }
    for (int i = 0; i < streams; i++) {
      prepare(i);
    }
    if (served > 0) {
      reply();
    } else if (timeout >= 0 && request.suspension().mayBlock()) {
      request
          .suspension()
          .block(first, first + streams - 1, timeout, RespWriter::nilArray, this::rewritten);
      planClaims();
    } else {
      out.nilArray();
    }
  }

  // ---- arguments

  /** Parses all arguments of XREAD or XREADGROUP except the IDs. */
  private void parse() {
    for (int i = 1; i < request.argc(); i++) {
      int more = request.argc() - i - 1;
      if (more > 0 && request.is(i, "block")) {
        timeout = BlockingOptions.millis(request, ++i);
      } else if (more > 0 && request.is(i, "count")) {
        count = Math.max(0, request.integer(++i));
      } else if (more > 0 && (request.is(i, "maxcount") || request.is(i, "maxsize"))) {
        limits = limits == null ? new ReadLimits(out) : limits;
        String error =
            limits.parse(request, request.is(i, "maxcount") ? "MAXCOUNT" : "MAXSIZE", ++i);
        if (error != null) {
          throw new CommandError(error);
        }
      } else if (more > 0 && request.is(i, "claim")) {
        requireGroup("CLAIM");
        if (!request.isLong(++i)) {
          throw new CommandError("ERR min-idle-time is not an integer or out of range");
        }
        minIdle = request.longAt(i);
        if (minIdle < 0) {
          throw new CommandError("ERR min-idle-time must be a positive integer");
        }
      } else if (more > 0 && request.is(i, "streams")) {
        first = i + 1;
        break;
      } else if (more > 1 && request.is(i, "group")) {
        requireGroup("GROUP");
        group = i + 1;
        i += 2;
      } else if (request.is(i, "noack")) {
        requireGroup("NOACK");
        noAck = true;
      } else {
        throw new CommandError(Errors.SYNTAX);
      }
    }
    if (first == 0) {
      throw new CommandError(Errors.SYNTAX);
    }
    if (limits != null && limits.isBelow(count)) {
      throw new CommandError("ERR MAXCOUNT must be greater than or equal to COUNT");
    }
    if ((request.argc() - first) % 2 != 0) {
      String ids = isGroup ? "an ID or '>'" : "an ID, '+', or '$'";
      throw new CommandError(
          "ERR Unbalanced '"
              + (isGroup ? "xreadgroup" : "xread")
              + "' list of streams: for each stream key "
              + ids
              + " must be specified.");
    }
    if (isGroup && group == 0) {
      throw new CommandError("ERR Missing GROUP option for XREADGROUP");
    }
    streams = (request.argc() - first) / 2;
  }

  private void requireGroup(String option) {
    if (!isGroup) {
      throw new CommandError(
          "ERR The "
              + option
              + " option is only supported by XREADGROUP. You called XREAD instead.");
    }
  }

  private int keyAt(int i) {
    return first + i;
  }

  private int idAt(int i) {
    return first + streams + i;
  }

  private boolean isSign(int i, char sign) {
    return request.length(i) == 1 && request.bytes(i)[request.offset(i)] == sign;
  }

  /** Checks the key, the group and the ID of a stream. */
  private void check(int i) {
    Entry entry = request.key(keyAt(i));
    boolean isThere = request.db().read(entry);
    if (isThere && entry.type() != ValueType.STREAM && request.suspension().isRetry() && !isGroup) {
      return; // a blocked XREAD keeps waiting until the key is a stream
    }
    StreamValue stream = request.values().stream(entry);
    if (isGroup && (!isThere || groupOf(stream) == null)) {
      throw StreamReplies.noGroup(request, keyAt(i), group, " in XREADGROUP with GROUP option");
    }
    int at = idAt(i);
    if (isSign(at, '$') || isSign(at, '+')) {
      if (isGroup) {
        throw new CommandError(meaningless(request.text(at).charAt(0)));
      }
    } else if (!isSign(at, '>')) {
      id.parse(request, at);
    } else if (!isGroup) {
      throw new CommandError(NEW_WITHOUT_GROUP);
    }
  }

  private static String meaningless(char sign) {
    return "ERR The "
        + sign
        + " ID is meaningless in the context of XREADGROUP: you want to read the history of this"
        + " consumer by specifying a proper ID, or use the > ID to get new messages. The "
        + sign
        + " ID would just return an empty result set.";
  }

  private @Nullable ConsumerGroup groupOf(StreamValue stream) {
    return stream.group(request.buffer(group), request.offset(group), request.length(group));
  }

  /**
   * Returns the replacement for an argument when a blocked read is retried, or null. {@code $} is
   * replaced by the stream's current last ID.
   */
  private byte @Nullable [] rewritten(int i) {
    if (i < first + streams || !isSign(i, '$')) {
      return null;
    }
    Entry entry = request.key(i - streams);
    request.db().peek(entry);
    StreamValue stream = request.values().stream(entry);
    return Bytes.of(
        Long.toUnsignedString(stream.lastMs()) + "-" + Long.toUnsignedString(stream.lastSeq()));
  }

  // ---- finding entries

  /** Returns the reply size of the new entries that XREADGROUP is about to deliver. */
  private long newEntriesBytes() {
    long bytes = 0;
    long entries = 0;
    for (int i = 0; i < streams; i++) {
      Entry entry = request.key(keyAt(i));
      if (!isNew(i) || !request.db().peek(entry) || entry.type() != ValueType.STREAM) {
        continue;
      }
      StreamValue stream = request.values().stream(entry);
      readId(i, stream, groupOf(stream));
      id.increment();
      boolean more = hasEntries(stream);
      for (long n = 1; more && (limits == null || limits.allowsMoreThan(entries, bytes)); n++) {
        entries++;
        bytes += ReadLimits.replyBytes(stream.cursor());
        more = n != count && stream.cursor().next();
      }
    }
    return bytes;
  }

  /**
   * Determines which entries to return from the i-th stream. For XREADGROUP, this also assigns them
   * to the consumer.
   */
  private void prepare(int i) {
    if (limits != null && limits.isReached()) {
      return;
    }
    Entry entry = request.key(keyAt(i));
    if (request.db().read(entry) && entry.type() == ValueType.STREAM) {
      prepare(i, entry, request.values().stream(entry), count == 0 ? Long.MAX_VALUE : count);
    }
  }

  private void prepare(int i, Entry entry, StreamValue stream, long most) {
    ConsumerGroup from = isGroup ? groupOf(stream) : null;
    boolean isHistory = from != null && !isNew(i);
    LongArrayList claims = from == null || isHistory ? null : claimable(stream, from, most);
    readId(i, stream, from);
    id.increment();
    boolean hasNew = !isHistory && hasEntries(stream);
    boolean isGiven = hasNew || claims != null;
    if (limits != null && (isGiven || isHistory)) {
      limits.begin(request.length(keyAt(i)));
    }
    long n = most;
    if (from == null) {
      n = limits == null || !hasNew ? most : fitting(stream, most);
    } else {
      int consumer = consumer(i, entry, from, isGiven);
      if (isHistory) {
        n = redeliver(i, stream, from, consumer, most);
        if (n > 0) {
          // Signal the key as modified, because reading pending entries increments their delivery
          // counts.
          request.db().signals().invalidate(entry);
        }
      } else if (isGiven) {
        n -= claims == null ? 0 : claim(i, stream, from, consumer, claims);
        hasNew &= n > 0 && (claims == null || hasEntries(stream));
        n = hasNew ? deliver(i, stream, from, consumer, n) : 0;
        request.db().signals().changedGroups(entry, "");
      }
    }
    if (!isHistory && !isGiven) {
      return;
    }
    if (limits != null) {
      limits.end(n + (claims == null ? 0 : claims.size() / CLAIM));
    }
    kinds[i] = isHistory ? HISTORY : ENTRIES;
    starts[3 * i] = id.ms;
    starts[3 * i + 1] = id.seq;
    starts[3 * i + 2] = n;
    only = stream;
    served++;
  }

  /** Counts how many entries from the cursor on fit within MAXCOUNT and MAXSIZE. */
  private long fitting(StreamValue stream, long most) {
    ReadLimits within = requireNonNull(limits);
    StreamCursor cursor = stream.cursor();
    long n = 0;
    do {
      if (!within.add(cursor, false)) {
        break;
      }
      n++;
    } while (n < most && cursor.next());
    return n;
  }

  /**
   * Counts a further delivery of the consumer's pending entries from the current ID on, and returns
   * their number. Their IDs are kept for the reply, because the command may name the stream again
   * and so give the consumer more pending entries.
   */
  private long redeliver(int i, StreamValue stream, ConsumerGroup from, int consumer, long most) {
    StreamCursor cursor = stream.cursor();
    LongArrayList ids = new LongArrayList();
    for (boolean more = from.firstPendingOf(consumer, id.ms, id.seq);
        more && ids.size() / 2 < most;
        more = from.nextPendingOfConsumer()) {
      if (limits != null
          && cursor.find(from.pendingMs(), from.pendingSeq())
          && !limits.add(cursor, false)) {
        break;
      }
      request.budget().reserve(BYTES_PER_ID);
      ids.add(from.pendingMs());
      ids.add(from.pendingSeq());
    }
    for (int k = 0; k < ids.size(); k += 2) {
      long ms = ids.getLong(k);
      long seq = ids.getLong(k + 1);
      if (cursor.find(ms, seq) && from.findPending(ms, seq)) {
        from.setDelivery(request.now(), ConsumerGroup.incrementDeliveries(from.deliveries()));
        StreamEffects.claim(request, keyAt(i), group, from, 0);
      }
    }
    histories = histories.length == 0 ? new LongArrayList[streams] : histories;
    histories[i] = ids;
    return ids.size() / 2;
  }

  // ---- the CLAIM option of XREADGROUP

  private static final int CLAIM = 4;

  /** Finds entries that have been pending for long enough, longest first; null: none. */
  private @Nullable LongArrayList claimable(StreamValue stream, ConsumerGroup from, long most) {
    if (minIdle < 0 || from.pendingCount() == 0) {
      return null;
    }
    LongArrayList found = new LongArrayList();
    for (boolean more = from.firstWaiting();
        more && found.size() / CLAIM < most && request.now() - from.waitingSince() >= minIdle;
        more = from.nextWaiting()) {
      if (stream.cursor().find(from.waitingMs(), from.waitingSeq())) {
        found.add(from.waitingMs());
        found.add(from.waitingSeq());
        found.add(request.now() - from.waitingSince());
        found.add(0);
      }
    }
    return found.isEmpty() ? null : found;
  }

  /** Transfers claimable entries to the consumer, as far as the limits allow; returns how many. */
  private long claim(
      int i, StreamValue stream, ConsumerGroup from, int consumer, LongArrayList claims) {
    int end = 0;
    for (; end < claims.size() && (end == 0 || StreamEffects.mayClaimMore(request)); end += CLAIM) {
      long ms = claims.getLong(end);
      long seq = claims.getLong(end + 1);
      boolean isThere = stream.cursor().find(ms, seq) && from.findPending(ms, seq);
      assert isThere;
      if (limits != null && !limits.add(stream.cursor(), true)) {
        break;
      }
      long times = from.deliveries();
      claims.set(end + 3, times);
      from.addPending(ms, seq, consumer, request.now(), ConsumerGroup.incrementDeliveries(times));
      StreamEffects.claim(request, keyAt(i), group, from, 0);
    }
    claims.size(end);
    claimed[i] = claims;
    from.setActive(consumer, request.now());
    return end / CLAIM;
  }

  /**
   * Schedules a blocked client's retry for the time when a pending entry becomes idle enough to
   * claim.
   */
  private void planClaims() {
    for (int i = 0; minIdle >= 0 && i < streams; i++) {
      Entry entry = request.key(keyAt(i));
      StreamValue stream = request.db().peek(entry) ? request.values().stream(entry) : null;
      ConsumerGroup from = stream == null ? null : groupOf(stream);
      if (stream == null || from == null || !isNew(i)) {
        continue;
      }
      long since = request.now();
      for (boolean more = from.pendingCount() > 0 && from.firstWaiting();
          more;
          more = from.nextWaiting()) {
        if (stream.cursor().find(from.waitingMs(), from.waitingSeq())) {
          since = from.waitingSince();
          break;
        }
      }
      long at = since + minIdle;
      request.suspension().tryAgainAt(keyAt(i), at < 0 ? Long.MAX_VALUE : at);
    }
  }

  /** Whether a consumer requests new entries; the highest ID means the same as {@code >}. */
  private boolean isNew(int i) {
    return isSign(idAt(i), '>') || (id.isId(request, idAt(i)) && id.isHighest());
  }

  /** Parses the ID after which entries are wanted. */
  private void readId(int i, StreamValue stream, @Nullable ConsumerGroup from) {
    int at = idAt(i);
    if (from != null && isNew(i)) {
      id.ms = from.lastMs();
      id.seq = from.lastSeq();
    } else if (isSign(at, '$')) {
      id.ms = stream.lastMs();
      id.seq = stream.lastSeq();
    } else if (isSign(at, '+')) {
      StreamCursor cursor = stream.cursor();
      cursor.seek(0, 0, StreamId.HIGHEST, StreamId.HIGHEST, true);
      boolean found = cursor.next();
      id.ms = found ? cursor.ms() : 0;
      id.seq = found ? cursor.seq() : 0;
      if (found) {
        id.decrement();
      }
    } else {
      id.isId(request, at);
    }
  }

  /** Whether there are entries from the current ID on; the cursor is then at the first one. */
  private boolean hasEntries(StreamValue stream) {
    if ((id.ms | id.seq) == 0) {
      return false; // the start ID has wrapped past the highest ID
    }
    StreamCursor cursor = stream.cursor();
    cursor.seek(id.ms, id.seq, StreamId.HIGHEST, StreamId.HIGHEST, false);
    boolean found = cursor.next();
    cursor.mark();
    return found;
  }

  private int consumer(int i, Entry entry, ConsumerGroup of, boolean isGiven) {
    int name = group + 1;
    // Propagate a new consumer explicitly only if no XCLAIM follows, since replaying that creates
    // the consumer.
    boolean isToBeNamed =
        (noAck || !isGiven)
            && of.consumer(request.buffer(name), request.offset(name), request.length(name)) == 0;
    int consumer = consumer(request, entry, of, name, request.now());
    if (isToBeNamed) {
      StreamEffects.consumer(request, keyAt(i), group, name);
    }
    return consumer;
  }

  /** The consumer with a name, created if necessary; updates when it was last seen. */
  static int consumer(Request request, Entry entry, ConsumerGroup of, int name, long at) {
    int consumer = of.consumer(request.buffer(name), request.offset(name), request.length(name));
    if (consumer != 0) {
      of.setSeen(consumer, request.isReplaying() ? Math.max(at, of.seen(consumer)) : at);
      return consumer;
    }
    consumer =
        of.createConsumer(request.buffer(name), request.offset(name), request.length(name), at);
    request.db().signals().changedGroups(entry, "xgroup-createconsumer");
    return consumer;
  }

  /** Delivers entries to a consumer, starting at the cursor; returns how many. */
  private long deliver(int i, StreamValue stream, ConsumerGroup from, int consumer, long most) {
    StreamCursor cursor = stream.cursor();
    long n = 0;
    do {
      if (limits != null && !limits.add(cursor, minIdle >= 0)) {
        break;
      }
      long ms = cursor.ms();
      long seq = cursor.seq();
      if (!noAck) {
        from.addPending(ms, seq, consumer, request.now(), 1);
      }
      from.setEntriesRead(stream.entriesReadWith(from, ms, seq));
      from.setLastId(ms, seq);
      if (!noAck) {
        StreamEffects.claim(request, keyAt(i), group, from, 0);
      }
      n++;
    } while (n < most && StreamEffects.mayClaimMore(request) && cursor.next());
    if (n == 0) {
      return 0;
    }
    // Also propagate XGROUP SETID, because the propagated XCLAIMs do not carry the group's
    // entries-read counter.
    StreamEffects.lastId(request, keyAt(i), group, from);
    if (!noAck) {
      from.setActive(consumer, request.now());
    }
    return n;
  }

  // ---- replies

  private void reply() {
    if (out.isResp3()) {
      out.map(served);
    } else {
      out.array(served);
    }
    if (streams == 1 && only != null) {
      reply(0, only);
      return;
    }
    for (int i = 0; i < streams; i++) {
      if (kinds[i] != NOTHING) {
        Entry entry = request.key(keyAt(i));
        request.db().peek(entry);
        reply(i, request.values().stream(entry));
      }
    }
  }

  private void reply(int i, StreamValue stream) {
    if (!out.isResp3()) {
      out.array(2);
    }
    out.bulk(request.buffer(keyAt(i)), request.offset(keyAt(i)), request.length(keyAt(i)));
    id.ms = starts[3 * i];
    id.seq = starts[3 * i + 1];
    long n = starts[3 * i + 2];
    if (kinds[i] == HISTORY) {
      replyHistory(stream, requireNonNull(histories[i]));
    } else {
      replyEntries(stream, n, minIdle >= 0 ? claimed[i] : null);
    }
    if (isGroup) {
      stream.rehome();
    }
  }

  /**
   * Writes any claimed entries, then up to {@code most} stream entries; for XREADGROUP, exactly
   * {@code most}.
   */
  private void replyEntries(StreamValue stream, long most, @Nullable LongArrayList claims) {
    StreamCursor cursor = stream.cursor();
    int claimCount = claims == null ? 0 : claims.size() / CLAIM;
    if (claims != null) {
      out.array(most + claimCount);
      for (int k = 0; k < claims.size(); k += CLAIM) {
        boolean found = cursor.find(claims.getLong(k), claims.getLong(k + 1));
        assert found;
        StreamReplies.entry(out, cursor, claims.getLong(k + 2), claims.getLong(k + 3));
      }
    }
    if (most == 0) {
      if (claims == null) {
        out.array(0);
      }
      return;
    }
    if (streams == 1 && claims == null) {
      cursor.rewind();
    } else {
      cursor.seek(id.ms, id.seq, StreamId.HIGHEST, StreamId.HIGHEST, false);
      cursor.next();
      cursor.mark();
      cursor.rewind();
    }
    long n = most;
    if (!isGroup) {
      n = cursor.count(most);
      cursor.rewind();
    }
    if (claims == null) {
      out.array(n);
    }
    for (long k = 0; k < n && cursor.next(); k++) {
      if (minIdle < 0) {
        StreamReplies.entry(out, cursor);
      } else {
        StreamReplies.entry(out, cursor, 0, 0);
      }
    }
  }

  /** Writes pending entries. One that has been deleted from the stream has no fields. */
  private void replyHistory(StreamValue stream, LongArrayList ids) {
    out.array(ids.size() / 2);
    StreamCursor cursor = stream.cursor();
    for (int k = 0; k < ids.size(); k += 2) {
      if (cursor.find(ids.getLong(k), ids.getLong(k + 1))) {
        StreamReplies.entry(out, cursor);
      } else {
        out.array(2);
        out.bulkPair(ids.getLong(k), ids.getLong(k + 1));
        out.nilArray();
      }
    }
  }
}
