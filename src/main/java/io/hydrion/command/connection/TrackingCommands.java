package io.hydrion.command.connection;

import static io.hydrion.protocol.spec.CommandFlags.LOADING;
import static io.hydrion.protocol.spec.CommandFlags.NOSCRIPT;
import static io.hydrion.protocol.spec.CommandFlags.STALE;

import io.hydrion.execution.CommandDefinition;
import io.hydrion.execution.Request;
import io.hydrion.execution.ServerContext;
import io.hydrion.execution.session.Session;
import io.hydrion.execution.tracking.Tracker;
import io.hydrion.execution.tracking.Tracker.Mode;
import io.hydrion.execution.tracking.Tracker.Options;
import io.hydrion.execution.tracking.Tracker.Scope;
import io.hydrion.execution.tracking.Tracking;
import io.hydrion.protocol.CommandError;
import io.hydrion.protocol.Errors;
import io.hydrion.protocol.RespWriter;
import io.hydrion.util.Bytes;
import io.hydrion.util.text.Printable;
import java.util.ArrayList;
import java.util.Arrays;
import java.util.Collection;
import java.util.EnumSet;
import java.util.List;
import java.util.NavigableSet;
import java.util.Set;
import java.util.TreeSet;
import org.jspecify.annotations.Nullable;

/** The subcommands of CLIENT for client-side caching. */
final class TrackingCommands {
  /** The memory overhead per argument while tracking prefixes are validated. */
  private static final int ARGUMENT_BYTES = 64;

  private static final String TURN_OFF_FIRST =
      " before disabling tracking for this client, and then re-enabling it with a different mode.";

  private final ServerContext context;

  TrackingCommands(ServerContext context) {
    this.context = context;
  }

  /** Adds the client-side caching subcommands to the definition of CLIENT. */
  void addTo(CommandDefinition client) {
    client
        .sub("CACHING", 3, "6.0.0", NOSCRIPT | LOADING | STALE, "mode=<YES | NO>")
        .complexity("O(1)")
        .summary("Says whether the keys of the next command are tracked.")
        .run(TrackingCommands::caching);
    client
        .sub("GETREDIR", 2, "6.0.0", NOSCRIPT | LOADING | STALE)
        .complexity("O(1)")
        .summary(
            "Returns the ID of the client that receives this connection's invalidation messages.")
        .run((request, out) -> out.integer(Tracker.redirectOf(request.session())));
    client
        .sub("TRACKING", -3, "6.0.0", NOSCRIPT | LOADING | STALE)
        .syntax(
            "status=<ON | OFF> [REDIRECT client-id] [PREFIX prefix [PREFIX prefix ...]] [BCAST]"
                + " [OPTIN] [OPTOUT] [NOLOOP]")
        .complexity("O(N log N), N = prefixes")
        .summary("Turns invalidation messages for client-side caching on or off.")
        .run(this::tracking);
    client
        .sub("TRACKINGINFO", 2, "6.2.0", NOSCRIPT | LOADING | STALE)
        .complexity("O(1)")
        .summary("Shows the client-side caching settings of this connection.")
        .run(TrackingCommands::trackingInfo);
  }

  private static void caching(Request request, RespWriter out) {
    Tracker tracker = Tracker.of(request.session());
    Mode mode = Tracker.optionsOf(request.session()).mode();
    boolean isYes = request.is(2, "yes");
    Mode needed = isYes ? Mode.OPTIN : Mode.OPTOUT;
    if (tracker == null || mode == Mode.OFF) {
      throw new CommandError(
          "ERR CLIENT CACHING can be called only when the client is in tracking mode with OPTIN or"
              + " OPTOUT mode enabled");
    } else if (!isYes && !request.is(2, "no")) {
      throw new CommandError(Errors.SYNTAX);
    } else if (mode != needed) {
      throw new CommandError(
          "ERR CLIENT CACHING %s is only valid when tracking is enabled in %s mode."
              .formatted(isYes ? "YES" : "NO", needed));
    }
    tracker.setCaching();
    out.ok();
  }

  private void tracking(Request request, RespWriter out) {
    request.budget().reserve((long) ARGUMENT_BYTES * request.argc() + request.byteCount());
    Session session = request.session();
    Set<Mode> modes = EnumSet.noneOf(Mode.class);
    List<byte[]> prefixes = new ArrayList<>();
    Session redirect = null;
    boolean isNoLoop = false;
    for (int i = 3; i < request.argc(); i++) {
      boolean hasValue = i + 1 < request.argc();
      if (request.is(i, "redirect") && hasValue) {
        if (redirect != null) {
          throw new CommandError("ERR A client can only redirect to a single other client");
        }
        redirect = target(session, request.integer(++i));
      } else if (request.is(i, "prefix") && hasValue) {
        if (request.length(++i) > Tracking.NAME_MAX) {
          throw new CommandError("ERR A prefix may have " + Tracking.NAME_MAX + " bytes at most");
        }
        prefixes.add(request.copy(i));
      } else if (request.is(i, "noloop")) {
        isNoLoop = true;
      } else if (request.is(i, "bcast") || request.is(i, "optin") || request.is(i, "optout")) {
        modes.add(Mode.valueOf(Bytes.upper(request.text(i))));
      } else {
        throw new CommandError(Errors.SYNTAX);
      }
    }
    if (request.is(2, "on")) {
      Mode mode = mode(Tracker.optionsOf(session).mode(), modes, !prefixes.isEmpty());
      boolean isProxied = request.settings().isSharded() && !session.cluster().isDirect();
      Scope scope = isProxied ? Scope.CLUSTER : Scope.SERVER;
      enable(session, new Options(mode, scope, isNoLoop, redirect), prefixes);
    } else if (request.is(2, "off")) {
      context.tracking().disable(session);
    } else {
      throw new CommandError(Errors.SYNTAX);
    }
    out.ok();
  }

  /**
   * Looks up the client named by REDIRECT. A restricted user may only name its own connections, so
   * that it can neither write to nor discover those of other users.
   */
  private Session target(Session session, long id) {
    Session target = context.sessions().find(id);
    if (target == null
        || !takesPushes(target)
        || (session.isLimited() && !target.auth().user().equals(session.auth().user()))) {
      throw new CommandError("ERR The client ID you want redirect to does not exist");
    }
    return target;
  }

  private static boolean takesPushes(Session session) {
    return session.peer() == Session.Peer.CLIENT && session.output().takesPushes();
  }

  private static Mode mode(Mode old, Set<Mode> named, boolean hasPrefixes) {
    boolean isBroadcast = named.contains(Mode.BCAST);
    if (hasPrefixes && !isBroadcast) {
      throw new CommandError("ERR PREFIX option requires BCAST mode to be enabled");
    } else if (old != Mode.OFF && isBroadcast != (old == Mode.BCAST)) {
      throw new CommandError("ERR You can't switch BCAST mode on/off" + TURN_OFF_FIRST);
    } else if (named.size() > 1) {
      throw new CommandError(
          isBroadcast
              ? "ERR OPTIN and OPTOUT are not compatible with BCAST"
              : "ERR You can't specify both OPTIN mode and OPTOUT mode");
    }
    Mode mode = named.stream().findAny().orElse(Mode.DEFAULT);
    if (EnumSet.of(old, mode).equals(EnumSet.of(Mode.OPTIN, Mode.OPTOUT))) {
      throw new CommandError("ERR You can't switch OPTIN/OPTOUT mode" + TURN_OFF_FIRST);
    }
    return mode;
  }

  private void enable(Session session, Options options, List<byte[]> prefixes) {
    if (!takesPushes(session)) {
      throw new CommandError("ERR CLIENT TRACKING needs a client's connection to a RESP port");
    }
    NavigableSet<byte[]> earlier = new TreeSet<>(Arrays::compareUnsigned);
    for (byte[] prefix : prefixes) {
      Tracker tracker = Tracker.of(session);
      byte[] other = tracker != null ? overlap(tracker.prefixes(), prefix) : null;
      if (other != null) {
        throw overlapping(prefix, "an existing", other);
      }
      other = overlap(earlier, prefix);
      if (other != null) {
        throw overlapping(other, "another provided", prefix);
      }
      earlier.add(prefix);
    }
    context.tracking().enable(session, options);
    if (options.mode() == Mode.BCAST && prefixes.isEmpty()) {
      context.tracking().addPrefix(session, Bytes.EMPTY);
    }
    for (int i = 0; i < prefixes.size() && context.clientMemory().mayKeepName(session); i++) {
      context.tracking().addPrefix(session, prefixes.get(i));
    }
  }

  /**
   * Returns a tracking prefix from the set that overlaps with {@code prefix}, meaning that one
   * starts with the other; or null.
   */
  private static byte @Nullable [] overlap(NavigableSet<byte[]> all, byte[] prefix) {
    // The existing prefixes do not overlap each other, except for the empty one. So check only the
    // empty prefix and the new prefix's two neighbors in sort order.
    for (byte[] other :
        Arrays.asList(all.floor(Bytes.EMPTY), all.floor(prefix), all.ceiling(prefix))) {
      if (other != null
          && Bytes.equal(other, 0, prefix, 0, Math.min(other.length, prefix.length))) {
        return other;
      }
    }
    return null;
  }

  private static CommandError overlapping(byte[] prefix, String which, byte[] other) {
    return new CommandError(
        "ERR Prefix '%s' overlaps with %s prefix '%s'. Prefixes for a single client must not overlap."
            .formatted(
                Printable.upToZero(Bytes.string(prefix)),
                which,
                Printable.upToZero(Bytes.string(other))));
  }

  private static void trackingInfo(Request request, RespWriter out) {
    Tracker tracker = Tracker.of(request.session());
    Options options = Tracker.optionsOf(request.session());
    boolean hasCaching = tracker != null && tracker.hasCaching();
    List<String> flags =
        new ArrayList<>(
            switch (options.mode()) {
              case OFF -> List.of("off");
              case DEFAULT -> List.of("on");
              case BCAST -> List.of("on", "bcast");
              case OPTIN -> List.of("on", "optin", "caching-yes").subList(0, hasCaching ? 3 : 2);
              case OPTOUT -> List.of("on", "optout", "caching-no").subList(0, hasCaching ? 3 : 2);
            });
    if (options.isNoLoop()) {
      flags.add("noloop");
    }
    if (tracker != null && tracker.isRedirectBroken()) {
      flags.add("broken_redirect");
    }
    Collection<byte[]> prefixes = tracker == null ? List.of() : tracker.prefixes();
    out.map(3);
    out.bulk("flags");
    out.set(flags.size());
    flags.forEach(out::bulk);
    out.bulk("redirect");
    out.integer(Tracker.redirectOf(request.session()));
    out.bulk("prefixes");
    out.array(prefixes.size());
    prefixes.forEach(out::bulk);
  }
}
