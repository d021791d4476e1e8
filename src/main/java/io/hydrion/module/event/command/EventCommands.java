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
import io.hydrion.module.event.service.EventReplies;
import io.hydrion.module.event.service.EventService;
import io.hydrion.module.event.service.EventService.Operation;
import io.hydrion.module.event.service.EventSubscriptions;
import io.hydrion.module.event.store.ReadMemory.Held;
import io.hydrion.module.event.store.ReadMemory.Reader;
import io.hydrion.module.event.store.StoreReads;
import io.hydrion.module.event.store.StoreReplication;
import io.hydrion.protocol.CommandError;
import io.hydrion.protocol.RespWriter;
import io.hydrion.protocol.spec.CommandTrait;
import java.io.IOException;
import java.util.ArrayList;
import java.util.List;
import java.util.Optional;
import java.util.concurrent.CompletableFuture;
import java.util.concurrent.Future;
import java.util.function.BiConsumer;
import java.util.function.Consumer;
import org.jspecify.annotations.Nullable;

/**
 * EVENT.*: the event store. Its streams are not keys of a database, but are named, routed and
 * guarded like keys.
 */
public final class EventCommands {
  private static final String SINCE = "0.1.0";

  /**
   * Flags that forbid event commands in transactions and scripts, because the commands wait for the
   * disk.
   */
  private static final int ALONE = NOSCRIPT | NO_MULTI;

  private static final String FIELDS = "[ID id] [TYPE type] [METADATA metadata]";
  private static final String CONDITION = "condition=[NX | XX | VERSION version]";

  private static final String TYPES = " [TYPE type [TYPE type ...]]";
  private static final String FILTER = TYPES + " [PREFIX prefix]";

  private final EventService events;

  public EventCommands(EventService events) {
    this.events = events;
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
        row("EVENT.READ", -2, READONLY | ALONE)
            .syntax("stream:key [FROM version] [COUNT count] [WITHDELETED] [REV]" + TYPES)
            .keys(1, 1, 1, "RO ACCESS")
            .complexity("O(N), N = events returned")
            .summary("Returns events of a stream, from a version on.")
            .run(this::read),
        row("EVENT.READALL", -1, READONLY | ALONE)
            .syntax("[FROM position:integer] [COUNT count] [WITHDELETED] [REV]" + FILTER)
            .complexity("O(N), N = events returned")
            .summary("Returns events of all streams, from a position on.")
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
        row("EVENT.SCAVENGE", 1, ADMIN | ALONE)
            .complexity("O(N), N = events on the disk")
            .summary(
                "Removes deleted and expired events from the disk, and replies when that is"
                    + " done.")
            .run(this::scavenge),
        snapshot(),
        row("EVENT.SUBSCRIBE", -2, PUBSUB | ALONE | WHILE_SUBSCRIBED)
            .syntax("stream:key [FROM version:string]" + TYPES)
            .keys(1, 1, 1, "RO ACCESS")
            .complexity("O(1)")
            .trait(CommandTrait.BINDS_CONNECTION)
            .summary("Sends the events of a stream from a version on, and then each new one.")
            .run(this::subscribe),
        row("EVENT.SUBSCRIBEALL", -1, PUBSUB | ALONE | WHILE_SUBSCRIBED)
            .syntax("[CLUSTER] [FROM position]" + FILTER)
            .complexity("O(1)")
            .summary("Sends the events of all streams from a position on, and then each new one.")
            .run(this::subscribeAll),
        row("EVENT.UNSUBSCRIBE", -1, PUBSUB | ALONE | WHILE_SUBSCRIBED)
            .syntax("[stream [stream ...]]")
            .complexity("O(N), N = streams")
            .summary(
                "Ends subscriptions to the given event streams, or all event subscriptions of the"
                    + " client.")
            .run(this::unsubscribe));
  }

  private static CommandDefinition.Builder row(String name, int arity, int flags) {
    return CommandDefinition.row(name, arity, "event", SINCE, flags)
        .trait(CommandTrait.EXTERNAL_STATE);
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

  // ---- waiting for the store

  /** Finishes a command with the result of its event store operation. */
  @FunctionalInterface
  private interface Finish<T> {
    void run(Request request, RespWriter out, T result);
  }

  @FunctionalInterface
  private interface Read<T> {
    Held<T> run(StoreReads reads) throws IOException;
  }

  /** Suspends the client while an event store operation runs in the background. */
  private <T> void await(Request request, Operation<T> operation, Finish<T> finish) {
    await(request, operation, finish, result -> {});
  }

  /**
   * Suspends the client during an event store operation. {@code release} receives the result
   * afterwards, whether or not a reply was written.
   */
  private <T> void await(
      Request request, Operation<T> operation, Finish<T> finish, Consumer<T> release) {
    request.memory().reserveToWait();
    CompletableFuture<T> done = new CompletableFuture<>();
    request
        .suspension()
        .await(
            () -> {
              try {
                done.complete(operation.run(events.store()));
              } catch (IOException e) {
                events.warn(e);
                done.completeExceptionally(e);
              } catch (RuntimeException e) {
                done.completeExceptionally(e);
              }
            },
            (again, out) -> {
              if (done.isCompletedExceptionally()) {
                out.error(EventReplies.error(done.exceptionNow()));
              } else {
                finish.run(again, out, done.join());
              }
            },
            () -> {
              if (done.state() == Future.State.SUCCESS) {
                release.accept(done.join());
              }
            });
  }

  /** Reads events or a snapshot in the background, and replies with the result. */
  private <T> void replyRead(Request request, Read<T> read, BiConsumer<RespWriter, T> reply) {
    Session session = request.session();
    Reader reader = new Reader(session.auth().flow(), () -> !session.isClosing());
    await(
        request,
        store -> read.run(new StoreReads(store, events.readMemory(), reader)),
        (again, out, held) -> reply.accept(out, held.value()),
        Held::close);
  }

  /** Runs an event store operation in the background, and replies with its result. */
  private <T> void reply(Request request, Operation<T> operation, BiConsumer<RespWriter, T> reply) {
    await(request, operation, (again, out, result) -> reply.accept(out, result));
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
    reply(
        request, store -> store.append(stream, all, options.expected).join(), EventCommands::place);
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
    reply(request, store -> store.delete(stream, options.expected).join(), EventCommands::place);
  }

  private void info(Request request, RespWriter out) {
    String stream = stream(request, 1);
    reply(request, store -> store.versions(stream), EventCommands::versions);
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
    requireAllKeys(request, false);
    read(request, null, 1);
  }

  /**
   * Checks that the client may see, or also write, the events of all streams; replies an error if
   * not.
   */
  private static void requireAllKeys(Request request, boolean writes) {
    boolean isAllowed = Authorization.keys(request, writes).allowsAll();
    if (!isAllowed) {
      throw new CommandError("NOPERM No permissions to access a key");
    }
  }

  private void read(Request request, @Nullable String stream, int firstOption) {
    EventOptions options = EventOptions.parse(request, firstOption, EventOptions.READ);
    Selection which = options.selection(request, stream, false);
    replyRead(request, reads -> reads.read(which, options.count), EventCommands::events);
  }

  private static void events(RespWriter out, List<Event> events) {
    out.array(events.size());
    events.forEach(event -> EventReplies.event(out, event));
  }

  private void restore(Request request, RespWriter out) {
    requireAllKeys(request, true);
    request.budget().reserve(request.byteCount());
    byte[] records = request.copy(1);
    reply(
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
    reply(
        request,
        store -> store.setRetention(stream, new Retention(options.maxCount, options.maxAge)).join(),
        (to, where) -> to.ok());
  }

  private void scavenge(Request request, RespWriter out) {
    reply(request, store -> store.scavenge().join(), EventCommands::report);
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
    reply(request, store -> store.deleteSnapshot(stream).join(), (to, where) -> to.ok());
  }

  private void loadSnapshot(Request request, RespWriter out) {
    String stream = stream(request, 2);
    replyRead(request, reads -> reads.snapshot(stream), EventCommands::snapshot);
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
    reply(
        request, store -> store.saveSnapshot(stream, version, data).join(), (to, where) -> to.ok());
  }

  // ---- subscriptions

  private void subscribe(Request request, RespWriter out) {
    String stream = stream(request, 1);
    subscribe(request, stream, 2);
  }

  private void subscribeAll(Request request, RespWriter out) {
    requireAllKeys(request, false);
    subscribe(request, null, 1);
  }

  private void subscribe(Request request, @Nullable String stream, int firstOption) {
    EventOptions options = EventOptions.parse(request, firstOption, EventOptions.SUBSCRIBE);
    Session session = request.session();
    String name = request.command().name();
    Selection which = options.selection(request, stream, true);
    boolean isNewOnly = options.isNewOnly(request);
    await(
        request,
        store ->
            events.subscriptions().add(session, store, StoreReads.start(store, which, isNewOnly)),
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
