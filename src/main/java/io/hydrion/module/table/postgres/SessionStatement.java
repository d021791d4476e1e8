package io.hydrion.module.table.postgres;

import static io.hydrion.module.table.postgres.PostgresException.NOT_SUPPORTED;
import static io.hydrion.module.table.postgres.PostgresException.NO_TRANSACTION;
import static io.hydrion.module.table.postgres.PostgresException.SYNTAX_ERROR;
import static java.util.Objects.requireNonNull;

import io.hydrion.module.table.data.TimeZones;
import io.hydrion.module.table.data.Type;
import io.hydrion.module.table.sql.text.SourceText;
import io.hydrion.module.table.sql.text.SqlLexer;
import io.hydrion.util.Bytes;
import java.time.ZoneOffset;
import java.util.ArrayList;
import java.util.List;
import java.util.Map;
import java.util.function.Function;
import java.util.regex.Matcher;
import java.util.regex.Pattern;
import org.jspecify.annotations.Nullable;

/** Parses and runs a statement that the port handles itself, because it concerns the connection. */
final class SessionStatement {
  /** The statements by their first word. Each returns the text of its CommandComplete message. */
  private static final Map<String, Function<SessionStatement, String>> BY_VERB =
      Map.ofEntries(
          Map.entry("", empty -> ""),
          Map.entry("ABORT", SessionStatement::rollback),
          Map.entry("BEGIN", SessionStatement::begin),
          Map.entry("CLOSE", SessionStatement::close),
          Map.entry("COMMIT", SessionStatement::commit),
          Map.entry("COPY", SessionStatement::copy),
          Map.entry("DEALLOCATE", SessionStatement::deallocate),
          Map.entry("DECLARE", SessionStatement::declare),
          Map.entry("DISCARD", SessionStatement::discard),
          Map.entry("END", SessionStatement::commit),
          Map.entry("FETCH", SessionStatement::fetch),
          Map.entry("RELEASE", SessionStatement::release),
          Map.entry("RESET", SessionStatement::reset),
          Map.entry("ROLLBACK", SessionStatement::rollback),
          Map.entry("SAVEPOINT", SessionStatement::savepoint),
          Map.entry("SELECT", SessionStatement::setConfig),
          Map.entry("SET", SessionStatement::set),
          Map.entry("SHOW", SessionStatement::show),
          Map.entry("START", SessionStatement::begin),
          Map.entry("UNLISTEN", any -> "UNLISTEN")); // pools send it; no session ever listens

  private static final Pattern OFFSET = Pattern.compile("([+-]?)(0?\\d|1[0-5]):([0-5]\\d)");

  private final PostgresSession session;
  private final SessionSettings settings;
  private final TransactionBlock transaction;
  private final Portal portal;
  private final SqlLexer in;

  SessionStatement(PostgresSession session, Portal portal) {
    this.session = session;
    this.portal = portal;
    settings = session.settings;
    transaction = session.transaction;
    SourceText.checkLength(portal.statement.text);
    in = new SqlLexer(portal.statement.text);
  }

  static boolean handles(String verb, String text) {
    return verb.equals("SELECT") ? SetConfig.parse(text) != null : BY_VERB.containsKey(verb);
  }

  /** Runs the statement, leaves any rows in its portal, and returns the text of CommandComplete. */
  String run() {
    in.next();
    return requireNonNull(BY_VERB.get(portal.statement.verb)).apply(this);
  }

  private String copy() {
    return "COPY " + new CopyStatement(session, portal.statement.text, in).run();
  }

  // ---- transactions

  private String begin() {
    skipAny("work", "transaction");
    setModes(true);
    transaction.begin();
    return portal.statement.verb.equals("START") ? "START TRANSACTION" : "BEGIN";
  }

  private void setModes(boolean isLocal) {
    String prefix = isLocal ? "" : "default_";
    for (; !in.isAtEnd(); in.accept(",")) {
      if (in.accept("isolation", "level")) {
        String level = in.isAt("serializable") ? in.name() : in.name() + " " + in.name();
        settings.set(prefix + SessionSettings.ISOLATION, level, isLocal);
      } else if (in.accept("read", "only")) {
        settings.set(prefix + SessionSettings.READ_ONLY_MODE, "on", isLocal);
      } else if (in.accept("read", "write")) {
        settings.set(prefix + SessionSettings.READ_ONLY_MODE, "off", isLocal);
      } else if (!in.accept("deferrable") && !in.accept("not", "deferrable")) {
        throw unexpected(in);
      }
    }
  }

  private String commit() {
    skipAny("work", "transaction");
    expectEnd();
    if (transaction.hasFailed()) {
      return rollback();
    }
    session.commit();
    return "COMMIT";
  }

  private String rollback() {
    skipAny("work", "transaction");
    if (in.accept("to")) {
      in.accept("savepoint");
      session.rollbackTo(lastName());
    } else {
      expectEnd();
      session.rollback();
    }
    return "ROLLBACK";
  }

  private String savepoint() {
    session.savepoint(lastName());
    return "SAVEPOINT";
  }

  private String release() {
    in.accept("savepoint");
    transaction.release(lastName());
    return "RELEASE";
  }

  // ---- settings

  private String set() {
    boolean isLocal = !in.accept("session") && in.accept("local");
    if (in.accept("characteristics", "as", "transaction")) {
      setModes(false);
    } else if (in.accept("transaction")) {
      setModes(true);
    } else if (in.isAt("role") || in.isAt("authorization")) {
      throw new PostgresException(
          NOT_SUPPORTED, "a session cannot change its user: connect as that user");
    } else if (in.accept("time", "zone", "interval")) {
      settings.set("timezone", TimeZones.settingName(offset()), isLocal);
    } else {
      String name = settingName();
      skipAny("to", "=");
      StringBuilder value = new StringBuilder();
      boolean isDefault = in.accept("default") || (name.equals("timezone") && in.accept("local"));
      while (!isDefault && !in.isAtEnd()) {
        value.append(in.accept(",") ? ", " : in.next().value());
      }
      expectEnd();
      settings.set(name, isDefault ? null : value.toString(), isLocal);
    }
    return "SET";
  }

  /** Reads the interval of SET TIME ZONE. */
  private ZoneOffset offset() {
    String text = in.next().value();
    in.accept("hour", "to", "minute");
    expectEnd();
    Matcher offset = OFFSET.matcher(text);
    if (!offset.matches()) {
      throw new PostgresException(
          PostgresException.INVALID_SETTING, "a time zone's interval is written like '+05:30'");
    }
    int seconds = 3600 * Integer.parseInt(offset.group(2)) + 60 * Integer.parseInt(offset.group(3));
    return ZoneOffset.ofTotalSeconds(offset.group(1).equals("-") ? -seconds : seconds);
  }

  private String settingName() {
    if (in.accept("time", "zone")) {
      return "timezone";
    } else if (in.accept("transaction", "isolation", "level")) {
      return SessionSettings.ISOLATION;
    }
    return in.accept("names")
        ? "client_encoding"
        : in.accept("schema") ? "search_path" : Bytes.lower(in.name());
  }

  private String setConfig() {
    SetConfig calls = requireNonNull(SetConfig.parse(portal.statement.text));
    portal.rows =
        RowStream.of(
            session.client,
            calls.columns(),
            portal.formats,
            List.of(calls.run(settings, portal.values)));
    return "SELECT";
  }

  private String reset() {
    String name = settingName();
    expectEnd();
    if (name.equals("all")) {
      settings.resetAll();
    } else {
      settings.set(name, null, false);
    }
    return "RESET";
  }

  private String show() {
    String name = settingName();
    expectEnd();
    List<List<byte @Nullable []>> rows = new ArrayList<>();
    List<String> names = List.of("name", "setting");
    if (name.equals("all")) {
      settings.all().forEach((key, value) -> rows.add(List.of(Bytes.utf8(key), Bytes.utf8(value))));
    } else {
      rows.add(List.of(Bytes.utf8(settings.get(name))));
      names = List.of(requireNonNull(settings.all().ceilingKey(name))); // in its usual case
    }
    List<ResultColumn> columns =
        names.stream().map(each -> ResultColumn.of(each, Type.TEXT)).toList();
    portal.rows = RowStream.of(session.client, columns, portal.formats, rows);
    return "SHOW";
  }

  private String discard() {
    in.expect("all");
    expectEnd();
    session.closePortals(true);
    session.closeStatements();
    settings.resetAll();
    return "DISCARD ALL";
  }

  private String deallocate() {
    in.accept("prepare");
    String name = lastName();
    if (name.equals("all")) {
      session.closeStatements();
      return "DEALLOCATE ALL";
    }
    session.statement(name); // fails if there is none
    session.closeStatement(name);
    return "DEALLOCATE";
  }

  // ---- cursors

  private String declare() {
    String name = in.name();
    String formats = in.accept("binary") ? "b" : "t";
    in.accept("no", "scroll");
    in.expect("cursor");
    boolean isHeld = !in.accept("without", "hold") && in.accept("with", "hold");
    in.expect("for");
    PreparedSql query =
        new PreparedSql(
            portal.statement.text.substring(in.next().start()), portal.statement.parameterTypes);
    if (!query.isQuery()) {
      throw new PostgresException(SYNTAX_ERROR, "a cursor needs a query");
    } else if (!isHeld && !transaction.isOpen()) {
      throw new PostgresException(
          NO_TRANSACTION, "DECLARE CURSOR needs a transaction block, or WITH HOLD");
    }
    Portal cursor = new Portal(query, portal.values, formats);
    session.addPortal(name, cursor);
    session.start(cursor);
    cursor.isHeld = isHeld;
    return "DECLARE CURSOR";
  }

  private String fetch() {
    skipAny("next", "forward");
    if (!in.accept("all")) {
      portal.rowsLeft =
          in.peek(0).text().matches("[1-9]\\d{0,17}") ? Long.parseLong(in.next().text()) : 1;
    }
    skipAny("from", "in");
    RowStream rows = session.portal(lastName()).rows;
    if (rows == null || (portal.formats.contains("b") && !rows.formats.equals("b"))) {
      throw new PostgresException(
          NOT_SUPPORTED, "FETCH needs a cursor from DECLARE, with BINARY for binary rows");
    }
    portal.rows = rows;
    return "FETCH";
  }

  private String close() {
    String name = lastName();
    if (name.equals("all")) {
      session.closePortals(true);
    } else {
      session.portal(name); // fails if there is none
      session.closePortal(name);
    }
    return "CLOSE CURSOR";
  }

  // ---- tokens

  private void skipAny(String one, String other) {
    if (!in.accept(one)) {
      in.accept(other);
    }
  }

  private String lastName() {
    String name = in.name();
    expectEnd();
    return name;
  }

  private void expectEnd() {
    if (!in.isAtEnd()) {
      throw unexpected(in);
    }
  }

  static PostgresException unexpected(SqlLexer in) {
    return new PostgresException(
        SYNTAX_ERROR, "syntax error at or near \"" + in.peek(0).text() + "\"");
  }
}
