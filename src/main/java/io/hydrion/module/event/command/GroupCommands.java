package io.hydrion.module.event.command;

import static io.hydrion.module.event.command.EventCommands.ALONE;
import static io.hydrion.module.event.command.EventCommands.SINCE;
import static io.hydrion.module.event.command.EventCommands.row;
import static io.hydrion.protocol.spec.CommandFlags.*;

import io.hydrion.command.BlockingOptions;
import io.hydrion.command.Help;
import io.hydrion.execution.Authorization;
import io.hydrion.execution.CommandDefinition;
import io.hydrion.execution.Request;
import io.hydrion.module.event.Event;
import io.hydrion.module.event.group.EventGroups;
import io.hydrion.module.event.group.EventGroups.Caller;
import io.hydrion.module.event.group.EventGroups.Delivery;
import io.hydrion.module.event.group.GroupSettings;
import io.hydrion.module.event.group.GroupStatus;
import io.hydrion.module.event.group.PendingEvent;
import io.hydrion.module.event.service.EventService;
import io.hydrion.module.event.service.GroupService;
import io.hydrion.protocol.CommandError;
import io.hydrion.protocol.Errors;
import io.hydrion.protocol.GivenOptions;
import io.hydrion.protocol.RespWriter;
import io.hydrion.protocol.spec.CommandFlags;
import io.hydrion.protocol.spec.CommandTrait;
import io.hydrion.security.acl.KeyPermission;
import io.hydrion.util.Bytes;
import io.hydrion.util.time.Clock;
import java.io.IOException;
import java.util.Arrays;
import java.util.HashMap;
import java.util.List;
import java.util.Map;
import java.util.Objects;
import java.util.concurrent.CompletableFuture;
import java.util.concurrent.TimeUnit;
import java.util.concurrent.atomic.AtomicBoolean;
import java.util.function.BiConsumer;
import org.jspecify.annotations.Nullable;

/**
 * The commands of consumer groups. A group's name is guarded like a key, and its user must also be
 * allowed to read all of the group's event streams.
 */
final class GroupCommands {
  private static final int NAME_MAX = 128;
  private static final int SCOPE_MAX = 1024;
  private static final int COUNT = 100;
  private static final int COUNT_MAX = 1000;
  private static final long TIMEOUT_MILLIS = 30_000;
  private static final long MAX_DELIVERIES = 10;

  private static final String POSITIONS = "position:integer [position:integer ...]";
  private static final String PAGE = "group:key [FROM position:integer] [COUNT count]";

  @FunctionalInterface
  private interface Call<T> {
    T run(EventGroups groups, Caller caller) throws IOException;
  }

  @FunctionalInterface
  private interface Action {
    void run(EventGroups groups, Caller caller) throws IOException;
  }

  private final GroupService service;
  private final StoreCalls calls;
  private final Clock clock;

  GroupCommands(EventService events, GroupService service, Clock clock) {
    this.service = service;
    this.clock = clock;
    calls = new StoreCalls(events);
  }

  List<CommandDefinition> table() {
    return List.of(
        row("EVENT.ACK", -4, WRITE | ALONE)
            .syntax("group:key consumer " + POSITIONS)
            .keys(1, 1, 1, "RW UPDATE")
            .complexity("O(N), N = positions")
            .trait(CommandTrait.FREES_DISK)
            .summary("Tells a consumer group that a consumer has handled events.")
            .run(this::acknowledge),
        row("EVENT.EXTEND", -4, WRITE | ALONE)
            .syntax("group:key consumer " + POSITIONS)
            .keys(1, 1, 1, "RW UPDATE")
            .complexity("O(N), N = pending events of the positions' streams")
            .summary("Restarts the time that a consumer has for events of a consumer group.")
            .run(this::extend),
        row("EVENT.NACK", -4, WRITE | ALONE)
            .syntax("group:key consumer " + POSITIONS + " action=[DELAY milliseconds | PARK]")
            .keys(1, 1, 1, "RW UPDATE")
            .complexity("O(N), N = pending events of the positions' streams")
            .trait(CommandTrait.FREES_DISK)
            .summary("Gives events back to their consumer group, to be delivered again or parked.")
            .run(this::giveBack),
        row("EVENT.READGROUP", -3, WRITE | CommandFlags.BLOCKING | ALONE)
            .syntax("group:key consumer [COUNT count] [BLOCK milliseconds]")
            .keys(1, 1, 1, "RW ACCESS UPDATE")
            .complexity("O(N), N = events returned or passed over")
            .summary(
                "Delivers the next events of a consumer group to a consumer, or waits for some.")
            .run(this::read),
        group());
  }

  private CommandDefinition group() {
    CommandDefinition container =
        row("EVENT.GROUP", -2, 0)
            .summary("Manages consumer groups, with which workers share events.")
            .container();
    container
        .sub("ALTER", -5, SINCE, WRITE | ALONE)
        .syntax("group:key [TIMEOUT milliseconds] [MAXDELIVERIES count]")
        .keys(2, 2, 1, "RW UPDATE")
        .complexity("O(N), N = pending and parked events")
        .summary("Changes the settings of a consumer group.")
        .run(this::alter);
    container
        .sub("CREATE", -3, SINCE, WRITE | ALONE)
        .syntax(
            "group:key events=[STREAM stream | PREFIX prefix] [FROM start:string] [TIMEOUT"
                + " milliseconds] [MAXDELIVERIES count]")
        .keys(2, 2, 1, "RW INSERT")
        .complexity("O(1)")
        .summary(
            "Creates a consumer group over one event stream, a prefix of names, or all events.")
        .run(this::create);
    container
        .sub("DESTROY", 3, SINCE, WRITE | ALONE)
        .syntax("group:key")
        .keys(2, 2, 1, "RW DELETE")
        .complexity("O(1)")
        .trait(CommandTrait.FREES_DISK)
        .summary("Destroys a consumer group. Its events stay.")
        .run(this::destroy);
    container
        .sub("DISCARD", -3, SINCE, WRITE | ALONE)
        .syntax("group:key [" + POSITIONS + "]")
        .keys(2, 2, 1, "RW DELETE")
        .complexity("O(N), N = parked events")
        .trait(CommandTrait.FREES_DISK)
        .summary("Makes a consumer group forget some or all of its parked events.")
        .run((request, out) -> unpark(request, false));
    container.help(SINCE).run(Help::subcommands);
    container
        .sub("INFO", 3, SINCE, READONLY | ALONE)
        .syntax("group:key")
        .keys(2, 2, 1, "RO ACCESS")
        .complexity("O(N), N = events that are not counted yet")
        .summary("Returns the settings and the progress of a consumer group.")
        .run(this::info);
    container
        .sub("LIST", 2, SINCE, READONLY | ALONE)
        .complexity("O(N), N = groups")
        .summary("Returns the settings and the progress of all consumer groups.")
        .run(this::list);
    container
        .sub("PARKED", -3, SINCE, READONLY | ALONE)
        .syntax(PAGE)
        .keys(2, 2, 1, "RO ACCESS")
        .complexity("O(N), N = parked events")
        .summary("Lists the events that a consumer group has parked.")
        .run((request, out) -> unfinished(request, true));
    container
        .sub("PENDING", -3, SINCE, READONLY | ALONE)
        .syntax(PAGE)
        .keys(2, 2, 1, "RO ACCESS")
        .complexity("O(N log(N)), N = pending events")
        .summary("Lists the events of a consumer group that wait for an acknowledgement.")
        .run((request, out) -> unfinished(request, false));
    container
        .sub("REPLAY", -3, SINCE, WRITE | ALONE)
        .syntax("group:key [" + POSITIONS + "]")
        .keys(2, 2, 1, "RW UPDATE")
        .complexity("O(N), N = parked events")
        .summary("Makes a consumer group deliver some or all of its parked events again.")
        .run((request, out) -> unpark(request, true));
    container
        .sub("SETID", 4, SINCE, WRITE | ALONE)
        .syntax("group:key start:string")
        .keys(2, 2, 1, "RW UPDATE")
        .complexity("O(N), N = parked events")
        .summary("Makes a consumer group go on from another position.")
        .run(this::move);
    return container;
  }

  // ---- handlers, in the order of the table

  private void acknowledge(Request request, RespWriter out) {
    String group = name(request, 1);
    String consumer = name(request, 2);
    long[] positions = positions(request, request.argc());
    replyCount(
        request,
        (groups, caller) -> {
          groups.require(group);
          service.syncKeys();
          return groups.acknowledge(caller, group, consumer, positions);
        });
  }

  private void extend(Request request, RespWriter out) {
    String group = name(request, 1);
    String consumer = name(request, 2);
    long[] positions = positions(request, request.argc());
    replyCount(request, (groups, caller) -> groups.extend(caller, group, consumer, positions));
  }

  private void giveBack(Request request, RespWriter out) {
    String group = name(request, 1);
    String consumer = name(request, 2);
    int end = 4;
    while (end < request.argc() && request.isLong(end)) {
      end++;
    }
    long[] positions = positions(request, end);
    if (end + 1 == request.argc() && request.is(end, "park")) {
      replyCount(request, (groups, caller) -> groups.park(caller, group, consumer, positions));
      return;
    }
    long delay =
        new Operands(request, end, "DELAY").number("DELAY", 0, 0, GroupSettings.MILLIS_MAX);
    replyCount(
        request, (groups, caller) -> groups.release(caller, group, consumer, delay, positions));
  }

  private void read(Request request, RespWriter out) {
    Operands options = new Operands(request, 3, "COUNT", "BLOCK");
    long blockMillis =
        options.has("BLOCK") ? BlockingOptions.millis(request, options.at("BLOCK")) : -1;
    attempt(
        request,
        new GroupRead(
            name(request, 1), name(request, 2), options.count(), blockMillis, clock.nanos()));
  }

  /**
   * A call of EVENT.READGROUP. Its {@code blockMillis} is -1 without BLOCK, and 0 to wait forever.
   */
  private record GroupRead(
      String group, String consumer, int count, long blockMillis, long beganNanos) {}

  private void attempt(Request request, GroupRead read) {
    Caller caller = caller(request);
    AtomicBoolean isBlocked = new AtomicBoolean();
    calls.await(
        request,
        store -> service.of(store).read(caller, read.group, read.consumer, read.count),
        (again, out, held) -> {
          long leftMillis =
              read.blockMillis - TimeUnit.NANOSECONDS.toMillis(clock.nanos() - read.beganNanos);
          if (held.value().events().isEmpty() && (read.blockMillis == 0 || leftMillis > 0)) {
            block(again, read, held.value().signal(), Math.max(0, leftMillis));
            isBlocked.set(true);
          } else {
            events(out, held.value());
          }
        },
        held -> {
          held.close();
          if (!isBlocked.get()) {
            held.value().signal().complete(null);
          }
        });
  }

  private void block(Request request, GroupRead read, CompletableFuture<Void> signal, long millis) {
    request
        .suspension()
        .blockUntil(
            signal,
            0,
            millis,
            out -> out.array(0),
            i -> null,
            (again, out) -> attempt(again, read),
            () -> signal.complete(null));
  }

  /** Writes each event as an array, which all clients decode alike in RESP2 and RESP3. */
  private static void events(RespWriter out, Delivery delivery) {
    out.array(delivery.events().size());
    for (int i = 0; i < delivery.events().size(); i++) {
      Event event = delivery.events().get(i);
      out.array(9);
      out.integer(event.position());
      out.bulk(Bytes.utf8(event.stream()));
      out.integer(event.version());
      out.bulk(Bytes.utf8(event.type()));
      out.bulk(event.data());
      out.bulk(Bytes.utf8(event.id()));
      out.bulk(Bytes.utf8(event.metadata()));
      out.integer(event.timeMillis());
      out.integer(delivery.deliveries().get(i));
    }
  }

  private void alter(Request request, RespWriter out) {
    String group = name(request, 2);
    Operands options = new Operands(request, 3, "TIMEOUT", "MAXDELIVERIES");
    long timeoutMillis = options.timeoutMillis(GroupSettings.UNCHANGED);
    long maxDeliveries = options.maxDeliveries(GroupSettings.UNCHANGED);
    replyOk(request, (groups, caller) -> groups.alter(caller, group, timeoutMillis, maxDeliveries));
  }

  private void create(Request request, RespWriter out) {
    Operands options =
        new Operands(request, 3, "STREAM", "PREFIX", "FROM", "TIMEOUT", "MAXDELIVERIES");
    GroupSettings settings =
        new GroupSettings(
            name(request, 2),
            options.has("STREAM")
                ? text(request, options.at("STREAM"), "STREAM", 1, SCOPE_MAX)
                : null,
            options.has("PREFIX")
                ? text(request, options.at("PREFIX"), "PREFIX", 0, SCOPE_MAX)
                : "",
            options.timeoutMillis(TIMEOUT_MILLIS),
            options.maxDeliveries(MAX_DELIVERIES));
    if (options.has("STREAM") && options.has("PREFIX")) {
      throw new CommandError(Errors.SYNTAX);
    }
    long from = options.has("FROM") ? start(request, options.at("FROM")) : 0;
    replyOk(request, (groups, caller) -> groups.create(caller, settings, from));
  }

  private void destroy(Request request, RespWriter out) {
    String group = name(request, 2);
    replyCount(request, (groups, caller) -> groups.destroy(caller, group) ? 1 : 0);
  }

  private void unpark(Request request, boolean replays) {
    String group = name(request, 2);
    long[] positions = positions(request, request.argc());
    replyCount(request, (groups, caller) -> groups.unpark(caller, group, positions, replays));
  }

  private void move(Request request, RespWriter out) {
    String group = name(request, 2);
    long from = start(request, 3);
    replyOk(request, (groups, caller) -> groups.move(caller, group, from));
  }

  private void info(Request request, RespWriter out) {
    String group = name(request, 2);
    reply(request, (groups, caller) -> groups.status(caller, group), GroupCommands::status);
  }

  private void list(Request request, RespWriter out) {
    reply(
        request,
        EventGroups::list,
        (to, all) -> {
          to.array(all.size());
          all.forEach(each -> status(to, each));
        });
  }

  private static void status(RespWriter out, GroupStatus status) {
    GroupSettings settings = status.settings();
    out.map(11);
    field(out, "name", settings.name());
    field(out, "stream", settings.stream());
    field(out, "prefix", settings.prefix());
    field(out, "timeout", settings.timeoutMillis());
    field(out, "max-deliveries", settings.maxDeliveries());
    field(out, "position", status.position());
    field(out, "lag", status.lag());
    field(out, "pending", status.pending());
    field(out, "parked", status.parked());
    field(out, "acknowledged", status.acknowledged());
    field(out, "skipped", status.skipped());
  }

  private void unfinished(Request request, boolean isParked) {
    String group = name(request, 2);
    Operands options = new Operands(request, 3, "FROM", "COUNT");
    long from = options.number("FROM", 0, 0, Long.MAX_VALUE);
    int count = options.count();
    reply(
        request,
        (groups, caller) -> groups.unfinished(caller, group, isParked, from, count),
        this::pending);
  }

  private void pending(RespWriter out, List<PendingEvent> events) {
    out.array(events.size());
    for (PendingEvent event : events) {
      out.map(6);
      field(out, "position", event.position());
      field(out, "stream", event.stream());
      field(out, "version", event.version());
      field(out, "consumer", event.lease().consumer());
      field(out, "idle", Math.max(0, clock.millis() - event.lease().sinceMillis()));
      field(out, "deliveries", event.deliveries());
    }
  }

  // ---- calls and replies

  private static Caller caller(Request request) {
    if (request.settings().isSharded()) {
      throw new CommandError(
          "ERR consumer groups of events need a single server or a replication group, not a sharded"
              + " cluster");
    }
    KeyPermission keys = Authorization.keys(request, false);
    return new Caller(
        StoreCalls.reader(request.session()),
        group -> {
          String stream = group.stream();
          return allows(keys, group.name())
              && (stream == null
                  ? keys.allowsPrefix(Bytes.string(Bytes.utf8(group.prefix())))
                  : allows(keys, stream));
        },
        group ->
            Authorization.keyDenied(
                Bytes.string(Bytes.utf8(group)),
                "No permissions to read the group's event streams"));
  }

  private static boolean allows(KeyPermission keys, String name) {
    byte[] bytes = Bytes.utf8(name);
    return keys.allows(bytes, 0, bytes.length);
  }

  private <T> void reply(Request request, Call<T> call, BiConsumer<RespWriter, T> reply) {
    Caller caller = caller(request);
    calls.reply(request, store -> call.run(service.of(store), caller), reply);
  }

  private void replyOk(Request request, Action action) {
    reply(
        request,
        (groups, caller) -> {
          action.run(groups, caller);
          return true;
        },
        (out, done) -> out.ok());
  }

  private void replyCount(Request request, Call<Integer> call) {
    reply(request, call, (out, count) -> out.integer(count));
  }

  private static void field(RespWriter out, String name, long value) {
    out.bulk(name);
    out.integer(value);
  }

  private static void field(RespWriter out, String name, @Nullable String value) {
    out.bulk(name);
    if (value == null) {
      out.nil();
    } else {
      out.bulk(Bytes.utf8(value));
    }
  }

  // ---- arguments

  private static String name(Request request, int i) {
    return text(request, i, "the name of a group or consumer", 1, NAME_MAX);
  }

  private static String text(Request request, int i, String what, int least, int most) {
    String text = request.length(i) < least || request.length(i) > most ? null : request.utf8(i);
    if (text == null) {
      throw new CommandError(
          "ERR %s must have %s to %s bytes of UTF-8".formatted(what, least, most));
    }
    return text;
  }

  /** Parses where a group starts: a position, a version, or $ for new events only. */
  private static long start(Request request, int i) {
    if (request.is(i, "$")) {
      return EventGroups.NEW_ONLY;
    } else if (request.integer(i) < 0) {
      throw new CommandError("ERR a position or version must be at least 0");
    }
    return request.integer(i);
  }

  /** Parses the positions that follow the first three arguments, up to an index. */
  private static long[] positions(Request request, int end) {
    request.budget().reserve(2L * Long.BYTES * end);
    long[] positions = new long[end - 3];
    Arrays.setAll(positions, i -> request.integer(i + 3));
    return positions;
  }

  /** The options at the end of a command, each with one operand. */
  private static final class Operands {
    private final Request request;
    private final Map<String, Integer> found = new HashMap<>();

    Operands(Request request, int first, String... allowed) {
      this.request = request;
      GivenOptions given = new GivenOptions();
      for (int i = first; i < request.argc(); i += 2) {
        String option = Bytes.upper(request.text(i));
        if (i + 1 == request.argc() || !Arrays.asList(allowed).contains(option)) {
          throw new CommandError(Errors.SYNTAX);
        }
        given.add(option);
        found.put(option, i + 1);
      }
    }

    boolean has(String option) {
      return found.containsKey(option);
    }

    int at(String option) {
      return Objects.requireNonNull(found.get(option));
    }

    long number(String option, long absent, long least, long most) {
      if (!has(option)) {
        return absent;
      }
      long number = request.integer(at(option));
      if (number < least || number > most) {
        throw new CommandError(
            "ERR "
                + option
                + (number < least ? " must be at least " + least : " must be at most " + most));
      }
      return number;
    }

    long timeoutMillis(long absent) {
      return number("TIMEOUT", absent, 1, GroupSettings.MILLIS_MAX);
    }

    long maxDeliveries(long absent) {
      long most = number("MAXDELIVERIES", absent, 0, Integer.MAX_VALUE);
      if (most == 1) {
        throw new CommandError(
            "ERR MAXDELIVERIES must be 0 or at least 2, or one crash would park a whole batch");
      }
      return most;
    }

    int count() {
      return (int) Math.min(COUNT_MAX, number("COUNT", COUNT, 1, Long.MAX_VALUE));
    }
  }
}
