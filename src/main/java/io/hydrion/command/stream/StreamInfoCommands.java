package io.hydrion.command.stream;

import static io.hydrion.execution.CommandDefinition.row;
import static io.hydrion.protocol.spec.CommandFlags.*;

import io.hydrion.command.Help;
import io.hydrion.execution.CommandDefinition;
import io.hydrion.execution.Request;
import io.hydrion.protocol.CommandError;
import io.hydrion.protocol.Errors;
import io.hydrion.protocol.RespWriter;
import io.hydrion.store.Entry;
import io.hydrion.store.stream.ConsumerGroup;
import io.hydrion.store.stream.StreamCursor;
import io.hydrion.store.stream.StreamProducers;
import io.hydrion.store.stream.StreamValue;
import java.util.List;

/** XINFO: information about streams, their groups and consumers. */
public final class StreamInfoCommands {
  public static final List<CommandDefinition> TABLE = List.of(info());

  /** The default COUNT of XINFO STREAM FULL. */
  private static final long COUNT_DEFAULT = 10;

  private StreamInfoCommands() {}

  private static CommandDefinition info() {
    CommandDefinition command =
        row("XINFO", -2, "stream", "5.0.0", 0)
            .summary("Describes streams, consumer groups and consumers.")
            .container();
    command
        .sub("CONSUMERS", 4, "5.0.0", READONLY, "key group")
        .keys(2, 2, 1, "RO ACCESS")
        .tips("nondeterministic_output")
        .complexity("O(1)")
        .summary("Lists the consumers of a group.")
        .run(StreamInfoCommands::consumers);
    command
        .sub("GROUPS", 3, "5.0.0", READONLY, "key")
        .keys(2, 2, 1, "RO ACCESS")
        .complexity("O(1)")
        .summary("Lists the consumer groups of a stream.")
        .history("7.0.0", "fields entries-read and lag")
        .run(StreamInfoCommands::groups);
    command.help("5.0.0").run(Help::subcommands);
    command
        .sub("STREAM", -3, "5.0.0", READONLY, "key full=[FULL [COUNT count]]")
        .keys(2, 2, 1, "RO ACCESS")
        .complexity("O(1)")
        .summary("Describes a stream.")
        .history("6.0.0", "option FULL")
        .history(
            "7.0.0",
            "fields max-deleted-entry-id, entries-added, recorded-first-entry-id, entries-read and"
                + " lag")
        .run(StreamInfoCommands::stream);
    return command;
  }

  /** Looks up the stream of an XINFO subcommand, or throws if the key is missing. */
  private static StreamValue streamOf(Request request) {
    Entry entry = request.key(2);
    if (!request.db().read(entry)) {
      throw new CommandError(Errors.NO_SUCH_KEY);
    }
    return request.values().stream(entry);
  }

  private static void consumers(Request request, RespWriter out) {
    StreamValue stream = streamOf(request);
    ConsumerGroup group = stream.group(request.buffer(3), request.offset(3), request.length(3));
    if (group == null) {
      throw StreamReplies.noGroupOfKey(request, 2, 3);
    }
    out.array(group.consumerCount());
    for (int i = 0; i < group.consumerCount(); i++) {
      int consumer = group.consumerAt(i);
      out.map(4);
      out.bulk("name");
      StreamPendingCommands.name(out, group, consumer);
      number(out, "pending", group.pendingOf(consumer));
      number(out, "idle", Math.max(0, request.now() - group.seen(consumer)));
      long active = group.active(consumer);
      number(out, "inactive", active < 0 ? active : Math.max(0, request.now() - active));
    }
  }

  private static void number(RespWriter out, String name, long value) {
    out.bulk(name);
    out.integer(value);
  }

  private static void id(RespWriter out, String name, long ms, long seq) {
    out.bulk(name);
    out.bulkPair(ms, seq);
  }

  /** Writes a field name and an entry count, or nil if the count is unknown. */
  private static void replyCount(RespWriter out, String name, long value) {
    out.bulk(name);
    if (value == ConsumerGroup.UNKNOWN) {
      out.nil();
    } else {
      out.integer(value);
    }
  }

  private static void groups(Request request, RespWriter out) {
    StreamValue stream = streamOf(request);
    out.array(stream.groupCount());
    for (int i = 0; i < stream.groupCount(); i++) {
      ConsumerGroup group = stream.groupAt(i);
      out.map(6);
      out.bulk("name");
      out.bulk(group.nameBytes(), group.nameOffset(), group.nameLength());
      number(out, "consumers", group.consumerCount());
      number(out, "pending", group.pendingCount());
      id(out, "last-delivered-id", group.lastMs(), group.lastSeq());
      replyCount(out, "entries-read", group.entriesRead());
      replyCount(out, "lag", stream.lag(group));
    }
  }

  private static void stream(Request request, RespWriter out) {
    StreamValue stream = streamOf(request);
    int options = request.argc() - 3;
    if (options == 0) {
      describe(request, out, stream);
      return;
    }
    if ((options != 1 && options != 3)
        || !request.is(3, "full")
        || (options == 3 && !request.is(4, "count"))) {
      throw StreamReplies.misuse(request, "XINFO");
    }
    long count = COUNT_DEFAULT;
    if (options == 3) {
      count = request.integer(5) < 0 ? COUNT_DEFAULT : request.longAt(5);
    }
    describeFully(request, out, stream, count == 0 ? Long.MAX_VALUE : count);
  }

  private static void stats(RespWriter out, StreamValue stream) {
    number(out, "length", stream.size());
    number(out, "radix-tree-keys", stream.blockCount());
    number(out, "radix-tree-nodes", stream.radixNodes());
    id(out, "last-generated-id", stream.lastMs(), stream.lastSeq());
    id(out, "max-deleted-entry-id", stream.deletedMs(), stream.deletedSeq());
    number(out, "entries-added", stream.entriesAdded());
    id(out, "recorded-first-entry-id", stream.firstMs(), stream.firstSeq());
  }

  /**
   * The number of XINFO fields about idempotent IDs. They are shown only if the stream has ever
   * used such IDs.
   */
  private static int markFields(StreamValue stream) {
    return stream.producers().exists() ? 6 : 0;
  }

  private static void marks(Request request, RespWriter out, StreamValue stream) {
    StreamProducers producers = stream.producers();
    if (producers.exists()) {
      // Count only unexpired idempotent IDs, because expired ones may not have been removed yet.
      long untilMs = request.now() - producers.duration() * 1000L;
      int names = 0;
      long ids = 0;
      for (int i = 0; i < producers.producerCount(); i++) {
        long count = producers.idCountAfter(i, untilMs);
        names += count > 0 ? 1 : 0;
        ids += count;
      }
      number(out, "idmp-duration", producers.duration());
      number(out, "idmp-maxsize", producers.sizeMax());
      number(out, "pids-tracked", names);
      number(out, "iids-tracked", ids);
      number(out, "iids-added", producers.added());
      number(out, "iids-duplicates", producers.duplicates());
    }
  }

  private static void describe(Request request, RespWriter out, StreamValue stream) {
    out.map(10 + markFields(stream));
    stats(out, stream);
    marks(request, out, stream);
    number(out, "groups", stream.groupCount());
    out.bulk("first-entry");
    edge(out, stream, false);
    out.bulk("last-entry");
    edge(out, stream, true);
  }

  private static void edge(RespWriter out, StreamValue stream, boolean last) {
    StreamCursor cursor = stream.cursor();
    cursor.seek(0, 0, StreamId.HIGHEST, StreamId.HIGHEST, last);
    if (cursor.next()) {
      StreamReplies.entry(out, cursor);
    } else {
      out.nil();
    }
  }

  private static void describeFully(
      Request request, RespWriter out, StreamValue stream, long count) {
    out.map(9 + markFields(stream));
    stats(out, stream);
    marks(request, out, stream);
    out.bulk("entries");
    StreamId end = new StreamId();
    end.ms = StreamId.HIGHEST;
    end.seq = StreamId.HIGHEST;
    StreamReplies.range(out, stream, new StreamId(), end, count, false);
    out.bulk("groups");
    out.array(stream.groupCount());
    for (int i = 0; i < stream.groupCount(); i++) {
      describe(out, stream, stream.groupAt(i), count);
    }
  }

  private static void describe(
      RespWriter out, StreamValue stream, ConsumerGroup group, long count) {
    long released = group.releasedCount();
    out.map(released == 0 ? 7 : 8);
    out.bulk("name");
    out.bulk(group.nameBytes(), group.nameOffset(), group.nameLength());
    id(out, "last-delivered-id", group.lastMs(), group.lastSeq());
    replyCount(out, "entries-read", group.entriesRead());
    replyCount(out, "lag", stream.lag(group));
    number(out, "pel-count", group.pendingCount());
    if (released > 0) {
      number(out, "nacked-count", released);
    }
    out.bulk("pending");
    long n = Math.min(count, group.pendingCount());
    out.array(n);
    boolean more = group.firstPending(0, 0);
    for (long i = 0; i < n && more; i++) {
      out.array(4);
      out.bulkPair(group.pendingMs(), group.pendingSeq());
      StreamPendingCommands.name(out, group, group.pendingConsumer());
      out.integer(group.delivered());
      out.integer(group.deliveries());
      more = group.nextPending();
    }
    out.bulk("consumers");
    out.array(group.consumerCount());
    for (int i = 0; i < group.consumerCount(); i++) {
      describe(out, group, group.consumerAt(i), count);
    }
  }

  private static void describe(RespWriter out, ConsumerGroup group, int consumer, long count) {
    out.map(5);
    out.bulk("name");
    StreamPendingCommands.name(out, group, consumer);
    number(out, "seen-time", group.seen(consumer));
    number(out, "active-time", group.active(consumer));
    number(out, "pel-count", group.pendingOf(consumer));
    out.bulk("pending");
    long n = Math.min(count, group.pendingOf(consumer));
    out.array(n);
    boolean more = group.firstPendingOf(consumer, 0, 0);
    for (long i = 0; i < n && more; i++) {
      out.array(3);
      out.bulkPair(group.pendingMs(), group.pendingSeq());
      out.integer(group.delivered());
      out.integer(group.deliveries());
      more = group.nextPendingOfConsumer();
    }
  }
}
