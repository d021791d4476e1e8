package io.hydrion.command.stream;

import static io.hydrion.execution.CommandDefinition.row;
import static io.hydrion.protocol.spec.CommandFlags.*;

import io.hydrion.execution.CommandDefinition;
import io.hydrion.execution.Request;
import io.hydrion.protocol.CommandError;
import io.hydrion.protocol.Errors;
import io.hydrion.protocol.RespWriter;
import io.hydrion.store.Entry;
import io.hydrion.store.stream.ConsumerGroup;
import io.hydrion.store.stream.StreamValue;
import java.util.List;
import org.jspecify.annotations.Nullable;

/**
 * XDELEX and XACKDEL, which delete stream entries with a choice of how to treat consumer groups'
 * references to them.
 */
public final class StreamDeleteCommands {
  public static final List<CommandDefinition> TABLE =
      List.of(
          row("XACKDEL", -6, "stream", "8.2.0", WRITE | FAST)
              .syntax(
                  "key group condition=[KEEPREF | DELREF | ACKED] ids=<IDS numids:integer id [id"
                      + " ...]>")
              .keys(1, 1, 1, "RW DELETE")
              .complexity("O(N), N = IDs")
              .summary("Acknowledges entries and deletes them from the stream.")
              .event("xdel")
              .run(StreamDeleteCommands::acknowledgeAndDelete),
          row("XDELEX", -5, "stream", "8.2.0", WRITE | FAST)
              .syntax(
                  "key condition=[KEEPREF | DELREF | ACKED] ids=<IDS numids:integer id [id ...]>")
              .keys(1, 1, 1, "RW DELETE")
              .complexity("O(N), N = IDs")
              .summary(
                  "Deletes entries of a stream, with a choice of how to treat consumer groups'"
                      + " references.")
              .event("xdel")
              .run(StreamDeleteCommands::delete));

  /** The reply code of XDELEX and XACKDEL for an entry ID that was not found. */
  private static final int NOT_THERE = -1;

  private static final int DELETED = 1;

  /**
   * The reply code for an entry that was not deleted because a consumer group still references it.
   */
  private static final int REFERENCED = 2;

  private StreamDeleteCommands() {}

  /** The options of XACKDEL and XDELEX. */
  private static final class DeleteOptions {
    @Nullable EntryReferences references;
    int first;
    int end;

    /** Parses the options and IDs, starting at argument {@code from}. */
    void parse(Request request, int from) {
      for (int i = from; i < request.argc(); i++) {
        EntryReferences policy = EntryReferences.at(request, i);
        if (policy != null && references == null) {
          references = policy;
        } else if (request.is(i, "ids") && i + 1 < request.argc()) {
          ids(request, i + 1);
          i = end - 1;
        } else {
          throw new CommandError(Errors.SYNTAX);
        }
      }
      if (first == 0) {
        throw new CommandError("ERR IDS option is required");
      }
      StreamId.checkIds(request, first, end);
    }

    private void ids(Request request, int i) {
      if (!request.isLong(i) || request.longAt(i) < 1) {
        throw new CommandError("ERR Number of IDs must be a positive integer");
      }
      first = i + 1;
      if (request.longAt(i) > request.argc() - first) {
        throw new CommandError("ERR The `numids` parameter must match the number of arguments");
      }
      end = first + (int) request.longAt(i);
    }

    int count() {
      return end - first;
    }
  }

  private static void acknowledgeAndDelete(Request request, RespWriter out) {
    DeleteOptions options = new DeleteOptions();
    options.parse(request, 3);
    Entry entry = request.readKey(1);
    StreamValue stream = request.values().stream(entry);
    out.array(options.count());
    StreamId id = new StreamId();
    boolean isChanged = false;
    boolean isDeleted = false;
    for (int i = options.first; i < options.end; i++) {
      ConsumerGroup group = stream.group(request.buffer(2), request.offset(2), request.length(2));
      int result = NOT_THERE;
      if (id.isId(request, i) && group != null && group.findPending(id.ms, id.seq)) {
        group.removePending();
        isChanged = true;
        result = DELETED;
        if (mustStay(stream, id, options)) {
          result = REFERENCED;
        } else {
          isDeleted |= stream.delete(id.ms, id.seq);
        }
      }
      out.integer(result);
    }
    if (isChanged) {
      stream.rehome();
      if (isDeleted) {
        request.db().signals().changedValue(entry);
      } else {
        request.db().signals().changedGroups(entry, "");
      }
    }
  }

  private static boolean mustStay(StreamValue stream, StreamId id, DeleteOptions options) {
    EntryReferences references = options.references;
    return references != null && !references.allow(stream, id.ms, id.seq);
  }

  private static void delete(Request request, RespWriter out) {
    DeleteOptions options = new DeleteOptions();
    options.parse(request, 2);
    Entry entry = request.writeKey(1);
    StreamValue stream = request.values().stream(entry);
    out.array(options.count());
    StreamId id = new StreamId();
    boolean isChanged = false;
    boolean isDeleted = false;
    for (int i = options.first; i < options.end; i++) {
      int result = NOT_THERE;
      if (entry.exists() && id.isId(request, i)) {
        boolean isThere = stream.cursor().find(id.ms, id.seq);
        boolean stays = false;
        if (options.references == EntryReferences.DELETE) {
          isChanged |= stream.removeReferences(id.ms, id.seq);
        } else {
          stays = mustStay(stream, id, options);
        }
        if (isThere && stays) {
          result = REFERENCED;
        } else if (isThere) {
          stream.delete(id.ms, id.seq);
          isDeleted = true;
          result = DELETED;
        }
      }
      out.integer(result);
    }
    if (isDeleted || isChanged) {
      stream.rehome();
      if (isDeleted) {
        request.db().signals().changedValue(entry);
      } else {
        request.db().signals().changedGroups(entry, "");
      }
    }
  }
}
