package io.hydrion.module.event.command;

import static io.hydrion.protocol.spec.CommandFlags.*;

import io.hydrion.command.Help;
import io.hydrion.execution.Authorization;
import io.hydrion.execution.CommandDefinition;
import io.hydrion.execution.Request;
import io.hydrion.execution.session.Session;
import io.hydrion.module.event.AppendResult;
import io.hydrion.module.event.Event;
import io.hydrion.module.event.NewEvent;
import io.hydrion.module.event.Retention;
import io.hydrion.module.event.ScavengeReport;
import io.hydrion.module.event.Selection;
import io.hydrion.module.event.StoredSnapshot;
import io.hydrion.module.event.StreamVersions;
import io.hydrion.module.event.service.EventPoll;
import io.hydrion.module.event.service.EventReplies;
import io.hydrion.module.event.service.EventService;
import io.hydrion.module.event.service.EventSubscriptions;
import io.hydrion.module.event.store.ReadMemory.Reader;
import io.hydrion.module.event.store.StoreReads;
import io.hydrion.module.event.store.StoreReplication;
import io.hydrion.protocol.CommandError;
import io.hydrion.protocol.RespWriter;
import io.hydrion.protocol.spec.Arguments;
import io.hydrion.protocol.spec.CommandFlags;
import io.hydrion.protocol.spec.CommandTrait;
import io.hydrion.security.acl.KeyPermission;
import io.hydrion.util.Bytes;
import java.util.ArrayList;
import java.util.List;
import java.util.Objects;
import java.util.Optional;
import java.util.concurrent.CompletionException;
import java.util.concurrent.atomic.AtomicBoolean;
import java.util.stream.IntStream;
import org.jspecify.annotations.Nullable;

/**
 * EVENT.*: the event store. Its streams are not keys of a database, but are named, routed and
 * guarded like keys.
 */
public final class EventCommands {
  static final String SINCE = "0.1.0";

  /**
   * Flags that forbid event commands in transactions and scripts, because the commands wait for the
   * disk.
   */
  static final int ALONE = NOSCRIPT | NO_MULTI;

  private static final int READ = READONLY | CommandFlags.BLOCKING | ALONE;

  private static final String PAGE =
      " [COUNT count] [BLOCK milliseconds] [WITHCHECKPOINT] [WITHDELETED] [REV]";
  private static final String FIELDS = "[ID id] [TYPE type] [METADATA metadata]";
  private static final String CONDITION = "condition=[NX | XX | VERSION version]";

  private static final String TYPES = " [TYPE type [TYPE type ...]]";
  private static final String FILTER = TYPES + " [PREFIX prefix]";

  private final EventService events;
  private final StoreCalls calls;

  public EventCommands(EventService events) {
    this.events = events;
    calls = new StoreCalls(events);
  }

  /** Returns the definitions of the EVENT.* commands. */
  public List<CommandDefinition> table() {
    return List.of(
        row("EVENT.APPEND", -3, WRITE | ALONE)
            .syntax(
                "stream:key data "
                    + FIELDS
                    + " "
                    + CONDITION
                    + " [EVENT data "
                    + FIELDS
                    + " [EVENT data "
                    + FIELDS
                    + " ...]]")
            .keys(1, 1, 1, "RW INSERT")
            .complexity("O(N), N = events")
            .summary(
                "Appends events to a stream atomically, and deduplicates them if they have IDs.")
            .run(this::append),
        row("EVENT.DELETE", -2, WRITE | ALONE)
            .syntax("stream:key " + CONDITION)
            .keys(1, 1, 1, "RW DELETE")
            .complexity("O(1)")
            .trait(CommandTrait.FREES_DISK)
            .summary("Deletes a stream of events.")
            .run(this::delete),
        row("EVENT.INFO", 2, READONLY | ALONE)
            .syntax("stream:key")
            .keys(1, 1, 1, "RO ACCESS")
            .complexity("O(1)")
            .summary("Returns the versions that a stream has.")
            .run(this::info),
        row("EVENT.READ", -2, READ)
            .flagsBy(EventCommands::readFlags)
            .syntax("stream:key [FROM version:string]" + PAGE + TYPES)
            .keys(1, 1, 1, "RO ACCESS")
            .complexity("O(N), N = events returned")
            .summary("Returns events of a stream from a version on, or waits for new ones.")
            .run(this::read),
        row("EVENT.READALL", -1, READ)
            .flagsBy(EventCommands::readFlags)
            .syntax("[CLUSTER] [FROM position]" + PAGE + FILTER)
            .complexity("O(N), N = events returned")
            .summary("Returns events of all streams from a position on, or waits for new ones.")
            .run(this::readAll),
        row("EVENT.RESTORE", 2, WRITE | ADMIN | ALONE)
            .syntax("records")
            .complexity("O(N), N = records")
            .syscmd()
            .summary("Appends events from a backup, with their versions, IDs and times.")
            .run(this::restore),
        row("EVENT.RETAIN", -2, WRITE | ALONE)
            .syntax("stream:key [MAXCOUNT count] [MAXAGE milliseconds]")
            .keys(1, 1, 1, "RW DELETE")
            .complexity("O(log(N)), N = events of the stream")
            .trait(CommandTrait.FREES_DISK)
            .summary("Sets how many events a stream keeps, and for how long.")
            .run(this::retain),
        row("EVENT.SCAN", -2, READONLY | ALONE)
            .syntax("cursor:string [PREFIX prefix] [COUNT count]")
            .complexity("O(1) for each call; O(N) for a whole listing, N = streams ever created")
            .summary("Lists the names of event streams, a page at a time.")
            .run(this::scan),
        row("EVENT.SCAVENGE", 1, ADMIN | ALONE)
            .complexity("O(N), N = events on the disk")
            .summary(
                "Removes deleted and expired events from the disk, and replies when that is"
                    + " done.")
            .run(this::scavenge),
        snapshot(),
        row("EVENT.SUBSCRIBE", -2, PUBSUB | ALONE | WHILE_SUBSCRIBED)
            .acl("read")
            .syntax("stream:key [FROM version:string] [WITHCAUGHTUP]" + TYPES)
            .keys(1, 1, 1, "RO ACCESS")
            .complexity("O(1)")
            .trait(CommandTrait.BINDS_CONNECTION)
            .summary("Sends the events of a stream from a version on, and then each new one.")
            .run(this::subscribe),
        row("EVENT.SUBSCRIBEALL", -1, PUBSUB | ALONE | WHILE_SUBSCRIBED)
            .acl("read")
            .syntax("[CLUSTER] [FROM position] [WITHCAUGHTUP]" + FILTER)
            .complexity("O(1)")
            .summary("Sends the events of all streams from a position on, and then each new one.")
            .run(this::subscribeAll),
        row("EVENT.UNSUBSCRIBE", -1, PUBSUB | ALONE | WHILE_SUBSCRIBED)
            .acl("read")
            .syntax("[stream [stream ...]]")
            .complexity("O(N), N = streams")
            .summary(
                "Ends subscriptions to the given event streams, or all event subscriptions of the"
                    + " client.")
            .run(this::unsubscribe));
  }

  static CommandDefinition.Builder row(String name, int arity, int flags) {
    return CommandDefinition.row(name, arity, "event", SINCE, flags)
        .trait(CommandTrait.EXTERNAL_STATE);
  }

  /**
   * A read without BLOCK can share a connection to another node, and be repeated after a failover.
   */
  private static int readFlags(Arguments call) {
    return IntStream.range(1, call.argc()).anyMatch(i -> call.is(i, "block"))
        ? READ
        : READ & ~CommandFlags.BLOCKING;
  }

  private CommandDefinition snapshot() {
    CommandDefinition container =
        row("EVENT.SNAPSHOT", -2, 0)
            .summary("Manages snapshots of the application state built from an event stream.")
            .container();
    container
        .sub("DELETE", 3, SINCE, WRITE | ALONE)
        .syntax("stream:key")
        .keys(2, 2, 1, "RW DELETE")
        .complexity("O(1)")
        .summary("Deletes the snapshot of a stream.")
        .run(this::deleteSnapshot);
    container.help(SINCE).run(Help::subcommands);
    container
        .sub("LOAD", 3, SINCE, READONLY | ALONE)
        .syntax("stream:key")
        .keys(2, 2, 1, "RO ACCESS")
        .complexity("O(1)")
        .summary("Returns the snapshot of a stream.")
        .run(this::loadSnapshot);
    container
        .sub("SAVE", 5, SINCE, WRITE | ALONE)
        .syntax("stream:key version data")
        .keys(2, 2, 1, "RW UPDATE")
        .complexity("O(1)")
        .summary("Saves a snapshot of a stream in place of the last one.")
        .run(this::saveSnapshot);
    return container;
  }

  /** The stream that an argument names. */
  private static String stream(Request request, int i) {
    String name = request.utf8(i);
    if (name == null || name.isEmpty()) {
      throw new CommandError(
          name == null ? EventOptions.NOT_UTF_8 : "ERR a stream must have a name");
    }
    return name;
  }

  // ---- handlers, in the order of the table

  private void append(Request request, RespWriter out) {
    String stream = stream(request, 1);
    request.budget().reserve(request.byteCount());
    EventOptions options = EventOptions.parse(request, 3, EventOptions.APPEND);
    List<NewEvent> all = options.endEvent(request);
    calls.replyAppended(
        request, store -> store.append(stream, all, options.expected), EventCommands::place);
  }

  /** Replies with the global position and the stream version of an appended record. */
  private static void place(RespWriter out, AppendResult where) {
    out.array(2);
    out.integer(where.position());
    out.integer(where.version());
  }

  private void delete(Request request, RespWriter out) {
    String stream = stream(request, 1);
    EventOptions options = EventOptions.parse(request, 2, EventOptions.CONDITION);
    calls.reply(
        request, store -> store.delete(stream, options.expected).join(), EventCommands::place);
  }

  private void info(Request request, RespWriter out) {
    String stream = stream(request, 1);
    calls.reply(request, store -> store.versions(stream), EventCommands::versions);
  }

  private static void versions(RespWriter out, StreamVersions versions) {
    Retention retention = versions.retention();
    boolean hasRetention = !retention.equals(Retention.NONE);
    out.map(hasRetention ? 6 : 4);
    out.bulk("events");
    out.integer(versions.count());
    out.bulk("version");
    out.integer(versions.expected());
    out.bulk("first-version");
    out.integer(versions.first());
    out.bulk("next-version");
    out.integer(versions.next());
    if (hasRetention) {
      out.bulk("max-count");
      out.integer(retention.maxCount());
      out.bulk("max-age");
      out.integer(retention.maxAgeMillis());
    }
  }

  private void read(Request request, RespWriter out) {
    String stream = stream(request, 1);
    read(request, stream, 2);
  }

  private void readAll(Request request, RespWriter out) {
    read(request, null, 1);
  }

  /**
   * Checks that the client may see, or also write, the events of all streams whose names have a
   * prefix.
   */
  private static void requirePrefix(Request request, String prefix, boolean writes) {
    Authorization.requirePrefix(
        Authorization.keys(request, writes), Bytes.string(Bytes.utf8(prefix)));
  }

  private void read(Request request, @Nullable String stream, int firstOption) {
    EventOptions options = EventOptions.parse(request, firstOption, EventOptions.READ);
    if (stream == null) {
      requirePrefix(request, options.prefix, false);
    }
    EventPoll.Options wanted =
        new EventPoll.Options(
            options.selection(request, stream),
            options.isNewOnly(request),
            options.count,
            options.blockMillis >= 0,
            options.withCheckpoint);
    Reader reader = StoreCalls.reader(request.session());
    AtomicBoolean isBlocked = new AtomicBoolean();
    calls.await(
        request,
        store -> EventPoll.start(events, store, reader, wanted),
        (again, out, poll) -> {
          if (poll.page().isDone()) {
            page(out, poll);
          } else {
            isBlocked.set(true);
            block(again, options, poll, stream == null);
          }
        },
        poll -> {
          if (!isBlocked.get()) {
            poll.close();
          }
        });
  }

  /** Blocks the client until a poll has events, and closes the poll afterwards. */
  private static void block(
      Request request, EventOptions options, EventPoll poll, boolean isOfAll) {
    request
        .suspension()
        .blockUntil(
            poll.page(),
            isOfAll ? 0 : 1,
            options.blockMillis,
            out -> events(out, poll.emptyPage()),
            // If the wait moves to another node with its slot, $ must not be resolved again.
            i -> i > 0 && i == options.fromAt ? Bytes.of(poll.position()) : null,
            (again, out) -> {
              if (isOfAll) {
                requirePrefix(again, options.prefix, false);
              }
              page(out, poll);
            },
            poll::close);
  }

  private static void page(RespWriter out, EventPoll poll) {
    try {
      events(out, poll.page().join());
    } catch (CompletionException e) {
      out.error(EventReplies.error(e));
    }
  }

  private static void events(RespWriter out, List<Event> events) {
    out.array(events.size());
    events.forEach(event -> EventReplies.event(out, event));
  }

  private void restore(Request request, RespWriter out) {
    requirePrefix(request, "", true);
    request.budget().reserve(request.byteCount());
    byte[] records = request.copy(1);
    calls.reply(
        request,
        store -> {
          new StoreReplication(store).restore(records);
          return true;
        },
        (to, done) -> to.ok());
  }

  private void retain(Request request, RespWriter out) {
    String stream = stream(request, 1);
    EventOptions options = EventOptions.parse(request, 2, EventOptions.RETAIN);
    calls.reply(
        request,
        store -> store.setRetention(stream, new Retention(options.maxCount, options.maxAge)).join(),
        (to, where) -> to.ok());
  }

  private void scan(Request request, RespWriter out) {
    request.budget().reserve(request.byteCount());
    String cursor = Objects.requireNonNullElse(request.utf8(1), "");
    EventOptions options = EventOptions.parse(request, 2, EventOptions.SCAN);
    KeyPermission keys = Authorization.keys(request, false);
    // The cursor must not depend on a prefix that covers hidden names, or a user could guess them
    // letter by letter.
    String scanned =
        keys.allowsPrefix(Bytes.string(Bytes.utf8(options.prefix))) ? options.prefix : "";
    calls.replyRead(
        request,
        reads -> reads.names(cursor, scanned, options.count),
        (to, page) -> {
          List<byte[]> names =
              page.names().stream()
                  .filter(name -> name.startsWith(options.prefix))
                  .map(Bytes::utf8)
                  .filter(name -> keys.allows(name, 0, name.length))
                  .toList();
          to.array(2);
          to.bulk(page.cursor());
          to.array(names.size());
          names.forEach(to::bulk);
        });
  }

  private void scavenge(Request request, RespWriter out) {
    calls.reply(request, events::scavenge, EventCommands::report);
  }

  private static void report(RespWriter out, ScavengeReport report) {
    out.map(3);
    out.bulk("events");
    out.integer(report.events());
    out.bulk("bytes");
    out.integer(report.bytes());
    out.bulk("files");
    out.integer(report.segments());
  }

  private void deleteSnapshot(Request request, RespWriter out) {
    String stream = stream(request, 2);
    calls.reply(request, store -> store.deleteSnapshot(stream).join(), (to, where) -> to.ok());
  }

  private void loadSnapshot(Request request, RespWriter out) {
    String stream = stream(request, 2);
    calls.replyRead(request, reads -> reads.snapshot(stream), EventCommands::snapshot);
  }

  private static void snapshot(RespWriter out, Optional<StoredSnapshot> found) {
    if (found.isEmpty()) {
      out.nil();
      return;
    }
    StoredSnapshot snapshot = found.get();
    out.map(3);
    out.bulk("version");
    out.integer(snapshot.version());
    out.bulk("time");
    out.integer(snapshot.timeMillis());
    out.bulk("data");
    out.bulk(snapshot.data());
  }

  private void saveSnapshot(Request request, RespWriter out) {
    String stream = stream(request, 2);
    long version = request.integer(3);
    request.budget().reserve(request.byteCount());
    byte[] data = request.copy(4);
    calls.reply(
        request, store -> store.saveSnapshot(stream, version, data).join(), (to, where) -> to.ok());
  }

  // ---- subscriptions

  private void subscribe(Request request, RespWriter out) {
    String stream = stream(request, 1);
    subscribe(request, stream, 2);
  }

  private void subscribeAll(Request request, RespWriter out) {
    requirePrefix(request, "", false);
    subscribe(request, null, 1);
  }

  private void subscribe(Request request, @Nullable String stream, int firstOption) {
    EventOptions options = EventOptions.parse(request, firstOption, EventOptions.SUBSCRIBE);
    Session session = request.session();
    String name = request.command().name();
    Selection which = options.selection(request, stream);
    boolean isNewOnly = options.isNewOnly(request);
    calls.await(
        request,
        store ->
            events
                .subscriptions()
                .add(
                    session,
                    store,
                    StoreReads.start(store, which, isNewOnly)
                        .tellingCaughtUp(options.withCaughtUp)),
        (again, reply, begin) -> {
          EventReplies.confirmation(reply, name, stream, session);
          again.afterReply(begin);
        });
  }

  private void unsubscribe(Request request, RespWriter out) {
    Session session = request.session();
    EventSubscriptions subscriptions = events.subscriptions();
    List<@Nullable String> streams = new ArrayList<>();
    for (int i = 1; i < request.argc(); i++) {
      String stream = stream(request, i);
      streams.add(stream);
    }
    if (request.argc() == 1) {
      streams.addAll(subscriptions.of(session));
    }
    for (String stream : streams) {
      subscriptions.remove(session, stream);
      EventReplies.confirmation(out, request.command().name(), stream, session);
    }
    if (streams.isEmpty()) {
      EventReplies.confirmation(out, request.command().name(), null, session);
    }
  }
}
