package io.hydrion.command.stream;

import static io.hydrion.execution.CommandDefinition.row;
import static io.hydrion.protocol.spec.CommandFlags.*;

import io.hydrion.config.value.KeyspaceEvents;
import io.hydrion.execution.CommandDefinition;
import io.hydrion.execution.Effects;
import io.hydrion.execution.Request;
import io.hydrion.protocol.CommandError;
import io.hydrion.protocol.Errors;
import io.hydrion.protocol.RespWriter;
import io.hydrion.store.Entry;
import io.hydrion.store.stream.StreamCursor;
import io.hydrion.store.stream.StreamProducers.NewId;
import io.hydrion.store.stream.StreamValue;
import io.hydrion.util.Bytes;
import java.util.List;
import org.jspecify.annotations.Nullable;

/** The entries of streams: adding, reading and deleting them. */
public final class StreamCommands {
  public static final List<CommandDefinition> TABLE =
      List.of(
          row("XADD", -5, "stream", "5.0.0", WRITE | DENYOOM | FAST)
              .syntax(
                  "key [NOMKSTREAM]^6.2.0 references=[KEEPREF | DELREF | ACKED]^8.2.0"
                      + " idempotence=[IDMPAUTO pid | idmp=<IDMP pid iid>]^8.6.0"
                      + " trim=[strategy=<MAXLEN | MINID^6.2.0> operator=[equal== |"
                      + " approximately=~] threshold [LIMIT count]^6.2.0] id_or_auto=<auto_id=* |"
                      + " id> field value [field value ...]")
              .keys(1, 1, 1, "RW UPDATE")
              .note("it can trim the stream too")
              .tips("nondeterministic_output")
              .complexity("O(1), and O(N) to trim, N = entries trimmed")
              .summary("Appends an entry to a stream, and can trim old ones.")
              .history("6.2.0", "options NOMKSTREAM, MINID and LIMIT")
              .history("7.0.0", "IDs of the form ms-*")
              .history("8.2.0", "options KEEPREF, DELREF and ACKED")
              .history("8.6.0", "options IDMP and IDMPAUTO")
              .run(StreamCommands::add),
          row("XDEL", -3, "stream", "5.0.0", WRITE | FAST, "key id [id ...]")
              .keys(1, 1, 1, "RW DELETE")
              .complexity("O(N), N = IDs")
              .summary("Deletes entries of a stream.")
              .run(StreamCommands::delete),
          row("XLEN", 2, "stream", "5.0.0", READONLY | FAST, "key")
              .keys(1, 1, 1, "RO")
              .complexity("O(1)")
              .summary("Counts the entries of a stream.")
              .run(
                  (request, out) ->
                      out.integer(request.values().stream(request.readKey(1)).size())),
          row("XRANGE", -4, "stream", "5.0.0", READONLY)
              .syntax("key start:string end:string [COUNT count]")
              .keys(1, 1, 1, "RO ACCESS")
              .complexity("O(N), N = entries returned")
              .summary("Returns the entries within a range of IDs.")
              .history("6.2.0", "exclusive ranges")
              .run(StreamCommands::range),
          row("XREVRANGE", -4, "stream", "5.0.0", READONLY)
              .syntax("key end:string start:string [COUNT count]")
              .keys(1, 1, 1, "RO ACCESS")
              .complexity("O(N), N = entries returned")
              .summary("Returns the entries within a range of IDs, newest first.")
              .history("6.2.0", "exclusive ranges")
              .run((request, out) -> range(request, out, 3, 2, true)),
          row("XSETID", -3, "stream", "5.0.0", WRITE | DENYOOM | FAST)
              .syntax(
                  "key last-id [ENTRIESADDED entries-added]^7.0.0 [MAXDELETEDID"
                      + " max-deleted-id]^7.0.0")
              .keys(1, 1, 1, "RW UPDATE")
              .complexity("O(1)")
              .summary("Sets the last ID of a stream; meant for replicas and the AOF.")
              .history("7.0.0", "options ENTRIESADDED and MAXDELETEDID")
              .run(StreamCommands::setId),
          row("XTRIM", -4, "stream", "5.0.0", WRITE)
              .syntax(
                  "key trim=<strategy=<MAXLEN | MINID^6.2.0> operator=[equal== | approximately=~]"
                      + " threshold [LIMIT count]^6.2.0> references=[KEEPREF | DELREF |"
                      + " ACKED]^8.2.0")
              .keys(1, 1, 1, "RW DELETE")
              .tips("nondeterministic_output")
              .complexity("O(N), N = entries trimmed")
              .summary("Removes the oldest entries of a stream.")
              .history("6.2.0", "options MINID and LIMIT")
              .history("8.2.0", "options KEEPREF, DELREF and ACKED")
              .run(StreamCommands::trim));

  private static final String ID_TOO_SMALL =
      "ERR The ID specified in XADD is equal or smaller than the target stream top item";

  private StreamCommands() {}

  private static void add(Request request, RespWriter out) {
    TrimOptions options = new TrimOptions();
    int at = options.parseAdd(request);
    int first = at + 1;
    int words = request.argc() - first;
    if (words < 2 || words % 2 != 0) {
      throw new CommandError(Errors.wrongArity("xadd"));
    }
    StreamId id = options.id;
    if (options.hasId && !id.isOpen && (id.ms | id.seq) == 0) {
      throw new CommandError("ERR The ID specified in XADD must be greater than 0-0");
    }
    Entry entry = request.key(1);
    boolean isThere = request.db().write(entry);
    StreamValue stream = request.values().stream(entry);
    if (!isThere && options.onlyIfThere) {
      out.nil();
      return;
    }
    byte[] mark =
        options.producer == 0 ? Bytes.EMPTY : StreamIdempotencyCommands.of(request, options, first);
    if (mark.length > 0 && StreamIdempotencyCommands.isKnown(request, out, stream, options, mark)) {
      // On replay, an XADD is recognized as a duplicate because its entry ID does not exceed the
      // stream's last ID. Propagate the duplicate only if that still holds, since XSETID can lower
      // the last ID.
      if (stream.compareLast(id.ms, id.seq) >= 0) {
        stream.producers().countDuplicate();
        if (request.propagation().isLogged()) {
          options.propagate(request, stream, at);
        }
      }
      return;
    }
    nextId(request, stream, options);
    if (StreamValue.isTooLarge(request, first, words)) {
      throw new CommandError("ERR Elements are too large to be stored");
    }
    NewId idempotentId =
        mark.length == 0 ? null : StreamIdempotencyCommands.newId(request, options.producer, mark);
    boolean hadProducers = isThere && stream.producers().exists();
    if (idempotentId == null) {
      stream.append(id.ms, id.seq, request, first, words);
    } else {
      stream.append(id.ms, id.seq, request, first, words, idempotentId);
    }
    out.bulkPair(id.ms, id.seq);
    request.db().signals().changedValue(entry);
    boolean isTrimmed = options.trim(stream) > 0;
    if (isTrimmed) {
      request.db().signals().signalChange(entry, KeyspaceEvents.STREAM, "xtrim");
      stream.rehome();
    }
    if (request.propagation().isLogged() && idempotentId != null && !hadProducers) {
      Effects effect = request.propagation().effect(3 + words).name(request).argument(request, 1);
      effect.id(id.ms, id.seq).arguments(request, first, request.argc());
      StreamEffects.firstIdempotentId(request, idempotentId, id);
      // Propagate the trim after the idempotent ID: trimming may delete the new entry, and Redis
      // records no idempotent ID for a deleted entry.
      if (isTrimmed) {
        options.propagateTrim(request, stream, at);
      }
    } else if (request.propagation().isLogged()
        && (options.dependsOnLayout() || !options.hasId || id.isOpen)) {
      options.propagate(request, stream, at);
    }
    request.db().signals().ready(entry);
  }

  /** Determines the ID of a new entry. */
  private static void nextId(Request request, StreamValue stream, TrimOptions options) {
    StreamId id = options.id;
    long lastMs = stream.lastMs();
    long lastSeq = stream.lastSeq();
    if ((lastMs & lastSeq) == StreamId.HIGHEST) {
      throw new CommandError(
          "ERR The stream has exhausted the last possible ID, unable to add more items");
    }
    if (!options.hasId) {
      id.ms = request.now();
      id.seq = 0;
      if (Long.compareUnsigned(id.ms, lastMs) <= 0) {
        id.ms = lastMs;
        id.seq = lastSeq;
        id.increment();
      }
    } else if (id.isOpen && id.ms == lastMs) {
      id.seq = lastSeq + 1; // wraps to 0 on overflow, which is rejected as too small
    }
    if (stream.compareLast(id.ms, id.seq) >= 0) {
      throw new CommandError(ID_TOO_SMALL);
    }
  }

  private static void delete(Request request, RespWriter out) {
    Entry entry = request.key(1);
    if (!request.db().write(entry)) {
      out.integer(0);
      return;
    }
    StreamValue stream = request.values().stream(entry);
    StreamId.checkIds(request, 2, request.argc());
    StreamId id = new StreamId();
    int deleted = 0;
    for (int i = 2; i < request.argc(); i++) {
      deleted += id.isId(request, i) && stream.delete(id.ms, id.seq) ? 1 : 0;
    }
    if (deleted > 0) {
      stream.rehome();
      request.db().signals().changedValue(entry, deleted);
    }
    out.integer(deleted);
  }

  private static void range(Request request, RespWriter out) {
    range(request, out, 2, 3, false);
  }

  private static void range(
      Request request, RespWriter out, int startAt, int endAt, boolean reverse) {
    StreamId start = new StreamId();
    StreamId end = new StreamId();
    start.parseStart(request, startAt);
    end.parseEnd(request, endAt);
    long count = Long.MAX_VALUE;
    for (int i = 4; i < request.argc(); i += 2) {
      if (!request.is(i, "count") || i + 1 >= request.argc()) {
        throw new CommandError(Errors.SYNTAX);
      }
      count = Math.max(0, request.integer(i + 1));
    }
    Entry entry = request.key(1);
    if (!request.db().read(entry)) {
      out.array(0);
      return;
    }
    StreamValue stream = request.values().stream(entry);
    if (count == 0) {
      out.nilArray();
    } else {
      StreamReplies.range(out, stream, start, end, count, reverse);
    }
  }

  private static void setId(Request request, RespWriter out) {
    StreamId id = new StreamId();
    StreamId deleted = new StreamId();
    long added = -1;
    id.parse(request, 2);
    for (int i = 3; i < request.argc(); i += 2) {
      boolean hasValue = i + 1 < request.argc();
      if (hasValue && request.is(i, "entriesadded")) {
        added = request.integer(i + 1);
        if (added < 0) {
          throw new CommandError("ERR entries_added must be positive");
        }
      } else if (hasValue && request.is(i, "maxdeletedid")) {
        deleted.parse(request, i + 1);
        if (StreamValue.compareIds(id.ms, id.seq, deleted.ms, deleted.seq) < 0) {
          throw new CommandError(
              "ERR The ID specified in XSETID is smaller than the provided max_deleted_entry_id");
        }
      } else {
        throw new CommandError(Errors.SYNTAX);
      }
    }
    Entry entry = request.key(1);
    if (!request.db().write(entry)) {
      throw new CommandError(Errors.NO_SUCH_KEY);
    }
    StreamValue stream = request.values().stream(entry);
    // Skip the max-deleted-ID check during replay, because Redis 7.0 lacks it and its AOF files
    // must still load.
    if (!request.isCopying()
        && StreamValue.compareIds(id.ms, id.seq, stream.deletedMs(), stream.deletedSeq()) < 0) {
      throw new CommandError(
          "ERR The ID specified in XSETID is smaller than current max_deleted_entry_id");
    }
    String error = setIdError(stream, id, added);
    if (error != null) {
      throw new CommandError(error);
    }
    stream.setLastId(id.ms, id.seq);
    if (added >= 0) {
      stream.setEntriesAdded(added);
    }
    if ((deleted.ms | deleted.seq) != 0) {
      stream.setDeletedId(deleted.ms, deleted.seq);
    }
    request.db().signals().changedGroups(entry, "xsetid");
    out.ok();
  }

  /**
   * Returns the XSETID error if the stream cannot have this last ID and entries-added count,
   * otherwise null.
   */
  private static @Nullable String setIdError(StreamValue stream, StreamId id, long added) {
    if (stream.size() == 0) {
      return null;
    }
    StreamCursor cursor = stream.cursor();
    cursor.seek(0, 0, StreamId.HIGHEST, StreamId.HIGHEST, true);
    cursor.next();
    if (StreamValue.compareIds(id.ms, id.seq, cursor.ms(), cursor.seq()) < 0) {
      return "ERR The ID specified in XSETID is smaller than the target stream top item";
    }
    return added >= 0 && stream.size() > added
        ? "ERR The entries_added specified in XSETID is smaller than the target stream length"
        : null;
  }

  private static void trim(Request request, RespWriter out) {
    TrimOptions options = new TrimOptions();
    options.parseTrim(request);
    Entry entry = request.key(1);
    if (!request.db().write(entry)) {
      out.integer(0);
      return;
    }
    StreamValue stream = request.values().stream(entry);
    long deleted = options.trim(stream);
    if (deleted > 0) {
      stream.rehome();
      request.db().signals().changedValue(entry, deleted);
      if (request.propagation().isLogged() && options.dependsOnLayout()) {
        options.propagate(request, stream, request.argc());
      }
    }
    out.integer(deleted);
  }
}
