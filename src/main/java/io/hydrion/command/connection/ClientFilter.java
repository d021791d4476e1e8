package io.hydrion.command.connection;

import io.hydrion.execution.ClientInfo;
import io.hydrion.execution.Request;
import io.hydrion.execution.session.Session;
import io.hydrion.protocol.Errors;
import io.hydrion.util.Bytes;
import io.hydrion.util.io.Addresses;
import java.util.HashMap;
import java.util.HashSet;
import java.util.Map;
import java.util.Set;
import java.util.function.Function;
import java.util.function.Predicate;
import java.util.function.ToLongFunction;
import org.jspecify.annotations.Nullable;

/** Selects clients for CLIENT KILL and CLIENT LIST: those that match all given filters. */
final class ClientFilter {
  /** The type of a client. */
  enum Kind {
    NORMAL,
    PUBSUB,
    REPLICA,
    MASTER;

    /** A client in MONITOR mode counts as a normal one. */
    static Kind of(Session session) {
      return switch (session.peer()) {
        case REPLICA -> REPLICA;
        case PRIMARY -> MASTER;
        case CLIENT, NODE -> session.subscriptions().isSubscribed() ? PUBSUB : NORMAL;
      };
    }
  }

  private static final String NOT = "not-";

  /** All CLIENT LIST flags that Valkey knows, including those that Hydrion never sets. */
  private static final String FLAGS = "OSMPxbtRBdcuAUreTIiEN";

  private final Request request;
  private final int databases;

  /** The client predicates by filter name. A repeated filter replaces the earlier one. */
  private final Map<String, Predicate<Session>> tests = new HashMap<>();

  private final Set<Long> wantedIds = new HashSet<>();
  private final Set<Long> excludedIds = new HashSet<>();

  /** The index of the argument after the filter that is being parsed. */
  private int next;

  private String error = "";

  /**
   * @param databases the number of databases
   * @param skipsSelf whether the calling client is excluded, unless SKIPME says otherwise
   */
  ClientFilter(Request request, int databases, boolean skipsSelf) {
    this.request = request;
    this.databases = databases;
    tests.put("skipme", session -> !skipsSelf || session != request.session());
  }

  /** Adds a filter for an address. */
  void address(String wanted) {
    tests.put("addr", session -> Addresses.isSame(wanted, session.address()));
  }

  boolean matches(Session session) {
    return tests.values().stream().allMatch(test -> test.test(session));
  }

  /** Parses the filters from an argument on; returns the error if they are invalid. */
  @Nullable String parse(int from) {
    for (int i = from; i < request.argc(); i = next) {
      next = i + 2;
      String name = Bytes.lower(request.text(i));
      boolean isNot = name.startsWith(NOT);
      Predicate<Session> test;
      if (next > request.argc()) {
        test = wrong(Errors.SYNTAX);
      } else if (isNot) {
        test = test(name.substring(NOT.length()), i + 1, true);
      } else {
        test = testWithoutNot(name, i + 1);
      }
      if (test == null) {
        return error;
      }
      tests.put(name, isNot ? test.negate() : test);
    }
    return null;
  }

  private @Nullable Predicate<Session> wrong(String text) {
    error = text;
    return null;
  }

  /** Returns the client predicate for a filter and its value, or null after a parse error. */
  private @Nullable Predicate<Session> test(String option, int i, boolean isNot) {
    String value = request.text(i);
    return switch (option) {
      case "id" -> ids(i, isNot ? excludedIds : wantedIds);
      case "type" -> {
        Kind kind = kind(request, i);
        yield kind == null ? wrong(unknownKind(request, i)) : session -> Kind.of(session) == kind;
      }
      case "addr" -> session -> Addresses.isSame(value, session.address());
      case "laddr" -> session -> Addresses.isSame(value, session.addresses().local());
      case "ip" ->
          session ->
              !session.addresses().isUnix()
                  && Addresses.isSameHost(value, Addresses.hostOf(session.address()));
      case "user" ->
          request.worker().context().users().find(value) != null
              ? session -> value.equals(session.auth().user())
              : wrong("ERR No such user '" + value + "'");
      case "name" -> text(value, session -> session.labels().name());
      case "lib-name" -> text(value, session -> session.labels().libraryName());
      case "lib-ver" -> text(value, session -> session.labels().libraryVersion());
      case "db" -> database(i, isNot ? "NOT-DB" : "DB");
      case "flags" -> letters(i, FLAGS, "flags", isNot, ClientInfo::flags);
      case "capa" ->
          letters(
              i, "r", "capa", isNot, session -> session.cluster().followsRedirects() ? "r" : "");
      default -> wrong(Errors.SYNTAX);
    };
  }

  private @Nullable Predicate<Session> testWithoutNot(String option, int i) {
    long now = request.now() / 1000;
    return switch (option) {
      case "maxage" ->
          seconds(i, option, session -> now - session.activity().createdMillis() / 1000);
      case "idle" ->
          seconds(i, option, session -> now - session.activity().lastActiveMillis() / 1000);
      case "skipme" -> {
        boolean skips = request.is(i, "yes");
        yield skips || request.is(i, "no")
            ? session -> !skips || session != request.session()
            : wrong(Errors.SYNTAX);
      }
      default -> test(option, i, false);
    };
  }

  /** Parses one or more client IDs, adding them to those of earlier ID filters. */
  private @Nullable Predicate<Session> ids(int i, Set<Long> ids) {
    for (next = i; next == i || (next < request.argc() && request.isLong(next)); next++) {
      if (!request.isLong(next) || request.longAt(next) < 1) {
        return wrong("ERR client-id should be greater than 0");
      }
      ids.add(request.longAt(next));
    }
    return session -> ids.contains(session.id());
  }

  /**
   * Returns a predicate that compares a client attribute, such as its name. A client without that
   * attribute never matches.
   */
  private static Predicate<Session> text(String wanted, Function<Session, String> of) {
    return session -> !wanted.isEmpty() && wanted.equals(of.apply(session));
  }

  private @Nullable Predicate<Session> database(int i, String option) {
    if (!request.isLong(i) || request.longAt(i) != (int) request.longAt(i)) {
      return wrong("ERR " + option + " is not an integer or out of range");
    }
    long wanted = request.longAt(i);
    return wanted < 0 || wanted >= databases
        ? wrong("ERR " + option + " number should be between 0 and " + (databases - 1))
        : session -> session.database() == wanted;
  }

  /** Returns a predicate for clients that have all of the given flag or capability letters. */
  private @Nullable Predicate<Session> letters(
      int i, String known, String what, boolean isNot, Function<Session, String> of) {
    String wanted = request.textUpToNul(i);
    if (!wanted.chars().allMatch(c -> known.indexOf(c) >= 0)) {
      String where = isNot ? "NOT-" + Bytes.upper(what) : "provided";
      return wrong("ERR Unknown " + what + " found in the " + where + " filter: " + wanted);
    }
    return session -> {
      String letters = of.apply(session);
      return wanted.chars().allMatch(c -> letters.indexOf(c) >= 0);
    };
  }

  private @Nullable Predicate<Session> seconds(int i, String option, ToLongFunction<Session> of) {
    if (!request.isLong(i)) {
      return wrong("ERR " + option + " is not an integer or out of range");
    }
    long least = request.longAt(i);
    return least > 0
        ? session -> of.applyAsLong(session) >= least
        : wrong("ERR " + option + " should be greater than 0");
  }

  /** Parses a client type argument; returns null if the type is unknown. */
  private static @Nullable Kind kind(Request request, int i) {
    return switch (Bytes.lower(request.text(i))) {
      case "normal" -> Kind.NORMAL;
      case "pubsub" -> Kind.PUBSUB;
      case "replica", "slave" -> Kind.REPLICA;
      case "master", "primary" -> Kind.MASTER;
      default -> null;
    };
  }

  private static String unknownKind(Request request, int i) {
    return "ERR Unknown client type '" + request.textUpToNul(i) + "'";
  }
}
