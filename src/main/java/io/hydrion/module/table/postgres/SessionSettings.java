package io.hydrion.module.table.postgres;

import static io.hydrion.module.table.postgres.PostgresException.INVALID_SETTING;
import static io.hydrion.module.table.postgres.PostgresException.NOT_SUPPORTED;
import static io.hydrion.module.table.postgres.PostgresException.UNKNOWN_SETTING;
import static java.nio.charset.StandardCharsets.UTF_8;

import io.hydrion.execution.session.Session;
import io.hydrion.module.table.UniqueKey;
import io.hydrion.module.table.data.SqlState;
import io.hydrion.module.table.data.TimeSettings;
import io.hydrion.module.table.data.TimeZones;
import io.hydrion.module.table.sql.text.SourceText;
import io.hydrion.util.Bytes;
import java.util.HashMap;
import java.util.List;
import java.util.Map;
import java.util.NavigableMap;
import java.util.TreeMap;
import java.util.function.BooleanSupplier;
import java.util.regex.Matcher;
import java.util.regex.Pattern;
import java.util.stream.Collectors;
import org.jspecify.annotations.Nullable;

/**
 * The settings of SET and SHOW. Each is obeyed or refused: those that exist only because drivers
 * ask for them accept only the values that describe what this server does anyway.
 */
final class SessionSettings {
  static final String READ_ONLY_MODE = "transaction_read_only";
  static final String ISOLATION = "transaction_isolation";

  private static final String DATE_STYLE = "DateStyle";
  private static final String TIME_ZONE = "TimeZone";
  private static final String DEFAULT_READ_ONLY = "default_" + READ_ONLY_MODE;
  private static final String DEFAULT_ISOLATION = "default_" + ISOLATION;
  private static final String READ_COMMITTED = "read committed";
  private static final String LEVELS = "read (un)?committed|repeatable read|serializable";
  private static final int VALUE_LENGTH_MAX = 256;
  private static final String ON = "on|true|yes|1";
  private static final String BOOLEAN = ON + "|off|false|no|0";
  private static final Pattern DURATION = Pattern.compile("(\\d{1,10}) ?(ms|s|min|h|)");

  /**
   * @param accepted a regular expression for the values, in lower case
   * @param isFixed whether all of them mean the same as the initial one
   */
  private record Setting(String name, String initial, String accepted, boolean isFixed) {
    boolean accepts(String value) {
      return value.length() <= VALUE_LENGTH_MAX
          && (value.equalsIgnoreCase(initial) || Bytes.lower(value).matches(accepted));
    }
  }

  private static final List<Setting> ALL =
      List.of(
          variable("application_name", "", ".*"),
          fixed("bytea_output", "hex"),
          fixed("client_encoding", "UTF8", "'?(utf[-_]?8|unicode|sql_ascii)'?"),
          variable("client_min_messages", "notice", "debug[1-5]?|log|warning|error"),
          variable(DATE_STYLE, "ISO, MDY", "iso|(iso, ?)?(mdy|dmy|ymd)|(mdy|dmy|ymd), ?iso"),
          variable(DEFAULT_ISOLATION, READ_COMMITTED, LEVELS),
          variable(DEFAULT_READ_ONLY, "off", BOOLEAN),
          variable("extra_float_digits", "1", "[123]"),
          fixed("idle_in_transaction_session_timeout", "0"),
          fixed("integer_datetimes", "on"),
          variable("IntervalStyle", "postgres", "postgres_verbose|sql_standard|iso_8601"),
          fixed("is_superuser", "off"),
          fixed("jit", "off"),
          fixed("lc_collate", "C"),
          fixed("lock_timeout", "0"),
          fixed("max_identifier_length", Integer.toString(SourceText.NAME_BYTES_MAX)),
          fixed("max_index_keys", Integer.toString(UniqueKey.COUNT_MAX)),
          variable("search_path", "public", "(.*[ ,\"])?public([ ,\"].*)?"),
          fixed("server_encoding", "UTF8"),
          fixed("server_version", "15.0"),
          fixed("server_version_num", "150000"),
          fixed("standard_conforming_strings", "on", ON),
          variable("statement_timeout", "30s", DURATION.pattern()),
          variable(TIME_ZONE, "UTC", ".*"),
          variable(ISOLATION, READ_COMMITTED, LEVELS),
          variable(READ_ONLY_MODE, "off", BOOLEAN));

  private static final Map<String, Setting> BY_LOWER_NAME =
      ALL.stream()
          .collect(Collectors.toMap(setting -> Bytes.lower(setting.name), setting -> setting));

  /** The settings whose values the client is told without asking. */
  private static final List<String> REPORTED =
      List.of(
          "application_name",
          "client_encoding",
          DATE_STYLE,
          DEFAULT_READ_ONLY,
          "in_hot_standby",
          "integer_datetimes",
          "IntervalStyle",
          "is_superuser",
          "server_encoding",
          "server_version",
          "session_authorization",
          "standard_conforming_strings",
          TIME_ZONE);

  /** The values that have been set for the session, and for the transaction only. Immutable. */
  record Assigned(Map<String, String> session, Map<String, String> local) {}

  private final Session session;
  private final BooleanSupplier isReplica;
  private final Map<String, String> reported = new HashMap<>();
  private Map<String, String> atStartup = Map.of();
  private Assigned assigned = new Assigned(Map.of(), Map.of());
  private String database = "";

  /** The values at the start of the transaction. */
  private Assigned committed = assigned;

  /** The isolation level, once the transaction has run a statement. */
  private @Nullable String isolation;

  SessionSettings(Session session, BooleanSupplier isReplica) {
    this.session = session;
    this.isReplica = isReplica;
  }

  private static Setting variable(String name, String initial, String accepted) {
    return new Setting(name, initial, accepted, false);
  }

  private static Setting fixed(String name, String value, String synonyms) {
    return new Setting(name, value, synonyms, true);
  }

  private static Setting fixed(String name, String value) {
    return fixed(name, value, Pattern.quote(value));
  }

  private static Setting find(String name) {
    Setting setting = BY_LOWER_NAME.get(Bytes.lower(name));
    if (setting != null) {
      return setting;
    }
    String advice = name.equals("tables") ? ": information_schema.tables lists the tables" : "";
    throw new PostgresException(
        UNKNOWN_SETTING, "unrecognized configuration parameter \"" + name + "\"" + advice);
  }

  /** Applies the parameters of the StartupMessage, to which RESET returns. */
  void start(String databaseName, Map<String, String> parameters) {
    database = databaseName;
    parameters.forEach((name, value) -> set(name, value, false));
    atStartup = assigned.session;
    committed = assigned;
    session.labels().setLibraryName("postgres");
  }

  /**
   * @param value null for the value at the start of the session
   * @param isLocal whether the value lasts only until the transaction ends
   */
  void set(String name, @Nullable String value, boolean isLocal) {
    Setting setting = find(name);
    String next = value == null ? atStartup.getOrDefault(setting.name, setting.initial) : value;
    if (!setting.accepts(next)) {
      throw setting.isFixed
          ? new PostgresException(
              NOT_SUPPORTED, setting.name + " is always \"" + setting.initial + "\" on this server")
          : new PostgresException(
              INVALID_SETTING,
              "invalid value for parameter \"" + setting.name + "\": \"" + next + "\"");
    } else if (setting.isFixed) {
      return;
    } else if (setting.accepted.equals(BOOLEAN)) {
      next = Bytes.lower(next).matches(ON) ? "on" : "off";
    } else if (setting.accepted.equals(LEVELS)) {
      next = Bytes.lower(next);
      if (setting.name.equals(ISOLATION) && isolation != null && !isolation.equals(next)) {
        throw SqlState.ACTIVE_SQL_TRANSACTION.error(
            "SET TRANSACTION ISOLATION LEVEL must be called before any query");
      }
    } else if (setting.name.equals(TIME_ZONE)) {
      next = TimeZones.settingName(next);
    } else if (setting.name.equals(DATE_STYLE)) {
      String order = Bytes.upper(next).replaceAll("ISO|[, ]", "");
      next = order.isEmpty() ? get(DATE_STYLE) : "ISO, " + order;
    }
    assigned = new Assigned(new HashMap<>(assigned.session), new HashMap<>(assigned.local));
    assigned.local.remove(setting.name);
    (isLocal || setting.name.equals(READ_ONLY_MODE) || setting.name.equals(ISOLATION)
            ? assigned.local
            : assigned.session)
        .put(setting.name, next);
  }

  String get(String name) {
    return switch (name) {
      case "in_hot_standby" -> isReplica.getAsBoolean() ? "on" : "off";
      case "session_authorization" -> new String(Bytes.of(session.auth().user()), UTF_8);
      case ISOLATION ->
          isolation != null
              ? isolation
              : assigned.local.getOrDefault(
                  name, committed.session.getOrDefault(DEFAULT_ISOLATION, READ_COMMITTED));
      case READ_ONLY_MODE ->
          isReplica.getAsBoolean()
              ? "on"
              : assigned.local.getOrDefault(name, get(DEFAULT_READ_ONLY));
      default -> {
        Setting setting = find(name);
        yield assigned.local.getOrDefault(
            setting.name, assigned.session.getOrDefault(setting.name, setting.initial));
      }
    };
  }

  /** Returns all values, by names in any case. */
  NavigableMap<String, String> all() {
    NavigableMap<String, String> all = new TreeMap<>(String.CASE_INSENSITIVE_ORDER);
    ALL.forEach(setting -> all.put(setting.name, get(setting.name)));
    REPORTED.forEach(name -> all.put(name, get(name)));
    return all;
  }

  /** Returns the options of TABLE.SQL for the time zone and the order of dates, if it needs any. */
  List<Object> timeOptions() {
    String zone = get(TIME_ZONE);
    TimeSettings.DateOrder order = dateOrder();
    return zone.equals("UTC") && order == TimeSettings.DEFAULT.order()
        ? List.of()
        : List.of("TIMEZONE", zone, "DATESTYLE", order);
  }

  TimeSettings times() {
    return new TimeSettings(TimeZones.ofSetting(get(TIME_ZONE)), dateOrder());
  }

  private TimeSettings.DateOrder dateOrder() {
    return TimeSettings.DateOrder.valueOf(get(DATE_STYLE).substring("ISO, ".length()));
  }

  String database() {
    return database;
  }

  /** Returns the client's ID, as far as the protocol has bits for it. */
  int processId() {
    return (int) session.id() & Integer.MAX_VALUE;
  }

  long timeoutMillis() {
    Matcher duration = DURATION.matcher(Bytes.lower(get("statement_timeout")));
    if (!duration.matches()) {
      throw new IllegalStateException("SET has accepted an invalid timeout");
    }
    int unit =
        switch (duration.group(2)) {
          case "s" -> 1000;
          case "min" -> 60_000;
          case "h" -> 3_600_000;
          default -> 1;
        };
    long millis = Long.parseLong(duration.group(1)) * unit;
    return millis == 0 ? Integer.MAX_VALUE : millis;
  }

  Assigned save() {
    return assigned;
  }

  void restore(Assigned saved) {
    assigned = saved;
  }

  /** Returns the isolation level, which cannot change any more in this transaction. */
  String fixIsolation() {
    isolation = get(ISOLATION);
    return isolation;
  }

  void endTransaction(boolean commits) {
    assigned = new Assigned((commits ? assigned : committed).session, Map.of());
    committed = assigned;
    isolation = null;
  }

  void resetAll() {
    assigned = new Assigned(atStartup, assigned.local);
  }

  /** Writes a ParameterStatus for each reported setting that has changed. */
  void report(MessageChannel channel) {
    for (String name : REPORTED) {
      String value = get(name);
      if (!value.equals(reported.put(name, value))) {
        channel.begin('S').string(name).string(value).end();
        session.labels().setName(get("application_name").replaceAll("[^!-~]", "_"));
      }
    }
  }
}
