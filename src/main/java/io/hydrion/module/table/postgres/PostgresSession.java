package io.hydrion.module.table.postgres;

import static io.hydrion.module.table.postgres.PostgresException.DUPLICATE_CURSOR;
import static io.hydrion.module.table.postgres.PostgresException.DUPLICATE_STATEMENT;
import static io.hydrion.module.table.postgres.PostgresException.FAILED_TRANSACTION;
import static io.hydrion.module.table.postgres.PostgresException.LIMIT_EXCEEDED;
import static io.hydrion.module.table.postgres.PostgresException.UNKNOWN_CURSOR;
import static io.hydrion.module.table.postgres.PostgresException.UNKNOWN_STATEMENT;

import io.hydrion.server.BlockingConnection;
import java.util.HashMap;
import java.util.List;
import java.util.Map;
import java.util.Set;

/** The prepared statements, portals and transaction of a client that has logged in. */
final class PostgresSession implements AutoCloseable {
  private static final int STATEMENTS_MAX = 10_000;
  private static final int PORTALS_MAX = 100;

  /** The estimated memory of a statement or portal, besides its texts and values. */
  private static final int ENTRY_BYTES = 256;

  private static final Set<String> TRANSACTION_ENDS =
      Set.of("", "COMMIT", "END", "ROLLBACK", "ABORT");

  final BlockingConnection client;
  final MessageChannel channel;
  final SqlExecutor executor;
  final SessionSettings settings;
  final TransactionBlock transaction;
  private final Map<String, PreparedSql> statements = new HashMap<>();
  private final Map<String, Portal> portals = new HashMap<>();
  private long portalsCreated;

  /** The number of portals that had been created when the transaction began. */
  private long portalsCommitted;

  PostgresSession(
      BlockingConnection client,
      MessageChannel channel,
      SqlExecutor executor,
      SessionSettings settings) {
    this.client = client;
    this.channel = channel;
    this.executor = executor;
    this.settings = settings;
    transaction = executor.transaction;
  }

  /** Runs a portal's statement, unless it has run already. */
  void start(Portal portal) {
    PreparedSql statement = portal.statement;
    if (transaction.hasFailed() && !TRANSACTION_ENDS.contains(statement.verb)) {
      throw new PostgresException(
          FAILED_TRANSACTION,
          "current transaction is aborted, commands ignored until end of transaction block");
    } else if (portal.tag != null) {
      return;
    }
    executor.checkCancelled();
    portal.tag =
        switch (statement.kind) {
          case SESSION -> new SessionStatement(this, portal).run();
          case CHANGE -> statement.tag(executor.change(statement, portal.values));
          case QUERY, CATALOG -> {
            portal.rows = executor.query(statement, portal.values, portal.formats);
            yield "SELECT";
          }
        };
  }

  // ---- transactions, which also end their portals

  void commit() {
    closePortals(false);
    try {
      transaction.commit();
    } catch (PostgresException e) {
      closePortalsFrom(portalsCommitted);
      throw e;
    } finally {
      portalsCommitted = portalsCreated;
    }
  }

  void rollback() {
    closePortalsFrom(portalsCommitted);
    portalsCommitted = portalsCreated;
    transaction.rollback();
  }

  /** Handles an error, which rolls back an implicit transaction. */
  void fail() {
    if (transaction.isOpen()) {
      transaction.fail();
    } else {
      rollback();
    }
  }

  void savepoint(String name) {
    transaction.savepoint(name, portalsCreated);
  }

  void rollbackTo(String name) {
    closePortalsFrom(transaction.rollbackTo(name));
  }

  private void closePortalsFrom(long number) {
    for (String name : List.copyOf(portals.keySet())) {
      if (portal(name).number >= number) {
        closePortal(name);
      }
    }
  }

  // ---- prepared statements

  void addStatement(String name, PreparedSql statement) {
    if (statements.containsKey(name)) {
      throw new PostgresException(
          DUPLICATE_STATEMENT, "prepared statement \"" + name + "\" already exists");
    } else if (statements.size() >= STATEMENTS_MAX && !name.isEmpty()) {
      throw new PostgresException(
          LIMIT_EXCEEDED, "a session has at most " + STATEMENTS_MAX + " prepared statements");
    }
    client.reserve(entryBytes(name) + statement.bytes());
    statements.put(name, statement);
  }

  PreparedSql statement(String name) {
    PreparedSql statement = statements.get(name);
    if (statement == null) {
      throw new PostgresException(
          UNKNOWN_STATEMENT, "prepared statement \"" + name + "\" does not exist");
    }
    return statement;
  }

  void closeStatement(String name) {
    PreparedSql statement = statements.remove(name);
    if (statement != null) {
      client.release(entryBytes(name) + statement.bytes());
    }
  }

  void closeStatements() {
    List.copyOf(statements.keySet()).forEach(this::closeStatement);
  }

  // ---- portals

  void addPortal(String name, Portal portal) {
    if (name.isEmpty()) {
      closePortal(name);
    } else if (portals.containsKey(name)) {
      throw new PostgresException(DUPLICATE_CURSOR, "cursor \"" + name + "\" already exists");
    } else if (portals.size() >= PORTALS_MAX) {
      throw new PostgresException(
          LIMIT_EXCEEDED, "a session has at most " + PORTALS_MAX + " open cursors");
    }
    client.reserve(entryBytes(name) + portal.bytes());
    portal.number = portalsCreated++;
    portals.put(name, portal);
  }

  Portal portal(String name) {
    Portal portal = portals.get(name);
    if (portal == null) {
      throw new PostgresException(UNKNOWN_CURSOR, "cursor \"" + name + "\" does not exist");
    }
    return portal;
  }

  void closePortal(String name) {
    Portal portal = portals.remove(name);
    if (portal != null) {
      client.release(entryBytes(name) + portal.bytes());
      portal.close();
    }
  }

  void closePortals(boolean includingHeld) {
    for (String name : List.copyOf(portals.keySet())) {
      if (includingHeld || !portal(name).isHeld) {
        closePortal(name);
      }
    }
  }

  private static long entryBytes(String name) {
    return ENTRY_BYTES + 2L * name.length();
  }

  /** Frees the results that the client has not read, and the changes that it has not committed. */
  @Override
  public void close() {
    closePortals(true);
    transaction.rollback();
  }
}
