package io.hydrion.module.table.postgres;

import static io.hydrion.module.table.postgres.PostgresException.NOT_SUPPORTED;
import static io.hydrion.module.table.postgres.PostgresException.SYNTAX_ERROR;
import static java.util.Objects.requireNonNull;

import io.hydrion.module.table.data.PostgresType;
import java.util.ArrayList;
import java.util.Arrays;
import java.util.List;
import java.util.stream.IntStream;

/**
 * Answers the messages of simple and extended queries, one after another
 * (https://www.postgresql.org/docs/15/protocol-flow.html).
 */
final class QueryProtocol {
  /** The object identifier of the type {@code unknown}. */
  private static final int UNKNOWN_TYPE = 705;

  private static final int JSONB_TYPE = 3802;

  private final MessageChannel channel;
  private final PostgresSession session;

  /** Whether an extended query has failed, so that messages are ignored until the next Sync. */
  private boolean isSkipping;

  private boolean isIdle;

  QueryProtocol(MessageChannel channel, PostgresSession session) {
    this.channel = channel;
    this.session = session;
  }

  void run() {
    ready();
    while (serveNext()) {}
  }

  private boolean serveNext() {
    FrontendMessage message = channel.read();
    if (message == null) {
      return false;
    } else if (isIdle) {
      isIdle = false;
      session.executor.setCancelled(false); // the request was meant for an earlier statement
    }
    boolean endsQuery = message.type() == 'S' || (!isSkipping && "QF".indexOf(message.type()) >= 0);
    try (message) {
      if (!isSkipping) {
        serve(message);
      }
    } catch (RuntimeException e) {
      channel.error(PostgresException.of(e));
      session.fail();
      isSkipping = true;
    }
    if (endsQuery) {
      ready();
    }
    return true;
  }

  private void serve(FrontendMessage message) {
    session.transaction.setIsLast(channel::isSyncNext);
    switch (message.type()) {
      case 'Q' -> query(message);
      case 'P' -> parse(message);
      case 'B' -> bind(message);
      case 'D' -> describe(message);
      case 'E' -> execute(session.portal(message.string()), message.int32(), false);
      case 'C' -> close(message);
      case 'H' -> channel.flush();
      case 'S', 'd', 'c', 'f' -> {} // Sync, and what is left of a COPY that has failed
      case 'F' -> throw new PostgresException(NOT_SUPPORTED, "FunctionCall is not supported");
      default -> channel.fatal(message.invalid());
    }
  }

  private void ready() {
    TransactionBlock transaction = session.transaction;
    if (!transaction.isOpen()) {
      try {
        session.commit();
      } catch (PostgresException e) {
        channel.error(e);
      }
    }
    session.settings.report(channel);
    channel.begin('Z').int8(transaction.hasFailed() ? 'E' : transaction.isOpen() ? 'T' : 'I').end();
    channel.flush();
    isSkipping = false;
    isIdle = true;
  }

  private void query(FrontendMessage message) {
    List<String> statements = message.statements();
    message.end();
    for (int i = 0; i < statements.size(); i++) {
      boolean isLast = i == statements.size() - 1;
      session.transaction.setIsLast(() -> isLast);
      Portal portal = new Portal(new PreparedSql(statements.get(i)), List.of(), "t");
      session.addPortal("", portal);
      if (portal.statement.returnsRows()) {
        describePortal(portal);
      }
      execute(portal, 0, isLast);
    }
    session.closePortal("");
  }

  private void parse(FrontendMessage message) {
    String name = message.string();
    if (name.isEmpty()) {
      session.closeStatement(name);
    }
    List<String> statements = message.statements();
    int[] types =
        IntStream.generate(message::int32)
            .limit(message.int16())
            .map(oid -> oid == UNKNOWN_TYPE ? PreparedSql.UNSPECIFIED : oid)
            .toArray();
    message.end();
    if (statements.size() > 1) {
      throw new PostgresException(
          SYNTAX_ERROR, "cannot insert multiple commands into a prepared statement");
    }
    if (IntStream.of(types).anyMatch(oid -> oid == JSONB_TYPE)) {
      throw new PostgresException(
          PostgresException.NOT_SUPPORTED,
          "there is no JSONB, which would reformat the text: pass the parameter as a text");
    }
    PreparedSql statement = new PreparedSql(statements.getFirst(), types);
    if (!name.isEmpty() && statement.kind != PreparedSql.Kind.SESSION) {
      // A wrong statement must not take the name. Checking a copy leaves the types open.
      session.executor.describe(new PreparedSql(statement.text, types));
    }
    session.addStatement(name, statement);
    channel.begin('1').end();
  }

  private void bind(FrontendMessage message) {
    String name = message.string();
    PreparedSql statement = session.statement(message.string());
    String formats = message.formats();
    int count = message.int16();
    statement.checkParameterCount(count);
    List<BoundValue> values = new ArrayList<>();
    for (int i = 0; i < count; i++) {
      boolean isBinary = FrontendMessage.isBinary(formats, i, count);
      byte[] bytes = message.value();
      if (isBinary && bytes != null && statement.parameterTypes[i] == PreparedSql.UNSPECIFIED) {
        inferTypes(statement);
      }
      values.add(new BoundValue(statement.parameterTypes[i], isBinary, bytes));
    }
    Portal portal = new Portal(statement, values, message.formats());
    message.end();
    session.addPortal(name, portal);
    channel.begin('2').end();
  }

  private void describe(FrontendMessage message) {
    switch (message.letter()) {
      case 'S' -> describeStatement(session.statement(message.string()));
      case 'P' -> describePortal(session.portal(message.string()));
      default -> throw message.invalid();
    }
  }

  private void describeStatement(PreparedSql statement) {
    List<ResultColumn> columns = inferTypes(statement);
    channel.begin('t').int16(statement.parameterTypes.length);
    Arrays.stream(statement.parameterTypes).forEach(channel::int32);
    channel.end();
    channel.describe(columns, "t");
    statement.setDescribed(columns);
  }

  /** Gives each parameter of a statement a type, and returns the statement's columns. */
  private List<ResultColumn> inferTypes(PreparedSql statement) {
    List<ResultColumn> columns = List.of();
    if (statement.kind != PreparedSql.Kind.SESSION) {
      columns = session.executor.describe(statement);
    } else if (statement.verb.equals("SELECT")) {
      SetConfig calls = requireNonNull(SetConfig.parse(statement.text));
      calls.inferTypes(statement);
      columns = calls.columns();
    } else if (statement.returnsRows()) {
      Portal portal = new Portal(statement, List.of(), "t");
      session.start(portal);
      columns = requireNonNull(portal.rows).columns;
      portal.close();
    }
    for (int i = 0; i < statement.parameterTypes.length; i++) {
      statement.inferType(i, PostgresType.TEXT.oid());
    }
    return columns;
  }

  /**
   * Runs a query to learn its columns, which saves planning it twice. An EXPLAIN is only planned,
   * because it may have ANALYZE.
   */
  private void describePortal(Portal portal) {
    if (!portal.statement.returnsRows()) {
      channel.describe(List.of(), portal.formats);
      return;
    } else if (portal.statement.verb.equals("EXPLAIN")) {
      channel.describe(session.executor.describe(portal.statement), portal.formats);
      return;
    }
    session.start(portal);
    RowStream rows = requireNonNull(portal.rows);
    channel.describe(rows.columns, rows.formats);
    portal.statement.setDescribed(rows.columns);
    portal.isDescribed = true;
  }

  /**
   * @param rowsMax the number of rows after which the portal is suspended; 0 for no limit
   * @param endsQuery whether this is the last statement of a simple query. As in PostgreSQL, that
   *     completes only once an implicit transaction has committed.
   */
  private void execute(Portal portal, int rowsMax, boolean endsQuery) {
    session.start(portal);
    String tag = requireNonNull(portal.tag);
    RowStream rows = portal.rows;
    if (rows != null) {
      if (!portal.isDescribed) {
        portal.statement.checkDescribed(rows.columns);
      }
      long sent =
          rows.read(
              rowsMax > 0 ? Math.min(rowsMax, portal.rowsLeft) : portal.rowsLeft, channel::write);
      portal.rowsLeft -= sent;
      if (rowsMax > 0 && sent == rowsMax) {
        channel.begin('s').end();
        return;
      }
      tag = tag.equals("SHOW") ? tag : tag + " " + sent;
    }
    if (endsQuery && !session.transaction.isOpen()) {
      session.commit();
    }
    (tag.isEmpty() ? channel.begin('I') : channel.begin('C').string(tag)).end();
  }

  private void close(FrontendMessage message) {
    switch (message.letter()) {
      case 'S' -> session.closeStatement(message.string());
      case 'P' -> session.closePortal(message.string());
      default -> throw message.invalid();
    }
    channel.begin('3').end();
  }
}
