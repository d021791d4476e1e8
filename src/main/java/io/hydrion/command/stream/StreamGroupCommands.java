package io.hydrion.command.stream;

import static io.hydrion.execution.CommandDefinition.row;
import static io.hydrion.protocol.spec.CommandFlags.*;

import io.hydrion.command.Help;
import io.hydrion.execution.CommandDefinition;
import io.hydrion.execution.Request;
import io.hydrion.protocol.CommandError;
import io.hydrion.protocol.RespWriter;
import io.hydrion.store.Entry;
import io.hydrion.store.stream.ConsumerGroup;
import io.hydrion.store.stream.StreamValue;
import java.util.List;

/** XGROUP: the consumer groups of streams. */
public final class StreamGroupCommands {
  public static final List<CommandDefinition> TABLE = List.of(group());

  private static final String NO_KEY =
      "ERR The XGROUP subcommand requires the key to exist. Note that for CREATE you may want to"
          + " use the MKSTREAM option to create an empty stream automatically.";

  private StreamGroupCommands() {}

  private static CommandDefinition group() {
    CommandDefinition command =
        row("XGROUP", -2, "stream", "5.0.0", 0)
            .summary("Manages the consumer groups of a stream.")
            .container();
    command
        .sub("CREATE", -5, "5.0.0", WRITE | DENYOOM)
        .syntax("key group id=<id | new_id=$> [MKSTREAM] [ENTRIESREAD entries-read]")
        .keys(2, 2, 1, "RW INSERT")
        .complexity("O(1)")
        .summary("Creates a consumer group.")
        .history("7.0.0", "option ENTRIESREAD")
        .event("xgroup-create")
        .run(StreamGroupCommands::create);
    command
        .sub("CREATECONSUMER", 5, "6.2.0", WRITE | DENYOOM, "key group consumer")
        .keys(2, 2, 1, "RW INSERT")
        .complexity("O(1)")
        .summary("Creates a consumer in a group.")
        .event("xgroup-createconsumer")
        .run(StreamGroupCommands::createConsumer);
    command
        .sub("DELCONSUMER", 5, "5.0.0", WRITE, "key group consumer")
        .keys(2, 2, 1, "RW DELETE")
        .complexity("O(1)")
        .summary("Deletes a consumer from its group.")
        .event("xgroup-delconsumer")
        .run(StreamGroupCommands::deleteConsumer);
    command
        .sub("DESTROY", 4, "5.0.0", WRITE, "key group")
        .keys(2, 2, 1, "RW DELETE")
        .complexity("O(N), N = pending entries of the group")
        .summary("Deletes a consumer group.")
        .event("xgroup-destroy")
        .run(StreamGroupCommands::destroy);
    command.help("5.0.0").run(Help::subcommands);
    command
        .sub("SETID", -5, "5.0.0", WRITE, "key group id=<id | new_id=$> [ENTRIESREAD entries-read]")
        .keys(2, 2, 1, "RW UPDATE")
        .complexity("O(1)")
        .summary("Sets the last delivered ID of a consumer group.")
        .history("7.0.0", "option ENTRIESREAD")
        .event("xgroup-setid")
        .run(StreamGroupCommands::setId);
    return command;
  }

  /** The options of XGROUP CREATE and XGROUP SETID. */
  private static final class Options {
    boolean createsStream;
    long entriesRead = ConsumerGroup.UNKNOWN;

    /** Parses the MKSTREAM and ENTRIESREAD options. */
    void parse(Request request, boolean isCreate) {
      for (int i = 5; i < request.argc(); i++) {
        if (isCreate && request.is(i, "mkstream")) {
          createsStream = true;
        } else if (request.is(i, "entriesread") && i + 1 < request.argc()) {
          entriesRead = request.integer(++i);
          if (entriesRead < ConsumerGroup.UNKNOWN) {
            throw new CommandError("ERR value for ENTRIESREAD must be positive or -1");
          }
        } else {
          throw StreamReplies.misuse(request, "XGROUP");
        }
      }
    }

    /**
     * Returns ENTRIESREAD, capped at the number of entries ever added so that the group cannot be
     * ahead of the stream.
     */
    long entriesRead(Entry entry, StreamValue stream) {
      return Math.min(entriesRead, entry.exists() ? stream.entriesAdded() : 0);
    }
  }

  /**
   * Looks up the stream of an XGROUP subcommand. Throws if the key is missing, unless {@code
   * mayBeAbsent} is set.
   */
  private static StreamValue stream(Request request, Entry entry, boolean mayBeAbsent) {
    boolean isThere = request.db().write(entry);
    StreamValue stream = request.values().stream(entry);
    if (!isThere && !mayBeAbsent) {
      throw new CommandError(NO_KEY);
    }
    return stream;
  }

  /** Looks up the consumer group of an XGROUP subcommand, or throws NOGROUP. */
  private static ConsumerGroup group(Request request, StreamValue stream) {
    ConsumerGroup group = stream.group(request.buffer(3), request.offset(3), request.length(3));
    if (group == null) {
      throw StreamReplies.noGroupOfKey(request, 2, 3);
    }
    return group;
  }

  private static boolean isLastId(Request request) {
    return request.length(4) == 1 && request.bytes(4)[request.offset(4)] == '$';
  }

  private static void create(Request request, RespWriter out) {
    Options options = new Options();
    options.parse(request, true);
    Entry entry = request.key(2);
    StreamValue stream = stream(request, entry, options.createsStream);
    if (request.argc() > 8) {
      throw StreamReplies.misuse(request, "XGROUP");
    }
    StreamId id = new StreamId();
    if (isLastId(request)) {
      id.ms = stream.lastMs();
      id.seq = stream.lastSeq();
    } else {
      id.parse(request, 4);
    }
    if (stream.group(request.buffer(3), request.offset(3), request.length(3)) != null) {
      throw new CommandError("BUSYGROUP Consumer Group name already exists");
    }
    boolean isNew = !entry.exists();
    long read = options.entriesRead(entry, stream);
    stream.createGroup(
        request.buffer(3), request.offset(3), request.length(3), id.ms, id.seq, read);
    stream.rehome();
    if (isNew) {
      request.db().signals().changedValue(entry);
      request.db().signals().ready(entry);
    } else {
      request.db().signals().changedGroups(entry, "xgroup-create");
    }
    out.ok();
  }

  private static void createConsumer(Request request, RespWriter out) {
    Entry entry = request.key(2);
    StreamValue stream = stream(request, entry, false);
    ConsumerGroup group = group(request, stream);
    boolean isNew = group.consumer(request.buffer(4), request.offset(4), request.length(4)) == 0;
    if (isNew) {
      group.createConsumer(request.buffer(4), request.offset(4), request.length(4), request.now());
      stream.rehome();
      request.db().signals().changedGroups(entry, "xgroup-createconsumer");
    }
    out.integer(isNew ? 1 : 0);
  }

  private static void deleteConsumer(Request request, RespWriter out) {
    Entry entry = request.key(2);
    StreamValue stream = stream(request, entry, false);
    ConsumerGroup group = group(request, stream);
    int consumer = group.consumer(request.buffer(4), request.offset(4), request.length(4));
    long pending = 0;
    if (consumer != 0) {
      pending = group.pendingOf(consumer);
      group.deleteConsumer(consumer);
      stream.rehome();
      request.db().signals().changedGroups(entry, "xgroup-delconsumer");
    }
    out.integer(pending);
  }

  /**
   * Implements XGROUP DESTROY, and wakes the clients blocked on the group so that they get an
   * error.
   */
  private static void destroy(Request request, RespWriter out) {
    Entry entry = request.key(2);
    StreamValue stream = stream(request, entry, false);
    boolean isThere = stream.destroyGroup(request.buffer(3), request.offset(3), request.length(3));
    if (isThere) {
      stream.rehome();
      request.db().signals().changedGroups(entry, "xgroup-destroy");
      request.db().signals().ready(entry);
    }
    out.integer(isThere ? 1 : 0);
  }

  private static void setId(Request request, RespWriter out) {
    Options options = new Options();
    options.parse(request, false);
    Entry entry = request.key(2);
    StreamValue stream = stream(request, entry, false);
    ConsumerGroup group = group(request, stream);
    if (request.argc() > 7) {
      throw StreamReplies.misuse(request, "XGROUP");
    }
    StreamId id = new StreamId();
    if (isLastId(request)) {
      id.ms = stream.lastMs();
      id.seq = stream.lastSeq();
    } else {
      id.parseAny(request, 4);
    }
    group.setLastId(id.ms, id.seq);
    group.setEntriesRead(options.entriesRead(entry, stream));
    request.db().signals().changedGroups(entry, "xgroup-setid");
    out.ok();
  }
}
