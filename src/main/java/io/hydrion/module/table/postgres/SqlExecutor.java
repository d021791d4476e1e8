package io.hydrion.module.table.postgres;

import static io.hydrion.module.table.postgres.PostgresException.CANCELLED;
import static io.hydrion.module.table.postgres.PostgresException.UNKNOWN_CURSOR;
import static java.nio.charset.StandardCharsets.UTF_8;
import static java.util.Objects.requireNonNull;

import io.hydrion.execution.Authorization;
import io.hydrion.execution.session.ClusterState;
import io.hydrion.execution.session.Session;
import io.hydrion.memory.OwnedBytes;
import io.hydrion.module.table.catalog.CatalogCall;
import io.hydrion.module.table.catalog.CatalogType;
import io.hydrion.module.table.data.PostgresType;
import io.hydrion.module.table.plan.Field;
import io.hydrion.module.table.sql.text.SourceText;
import io.hydrion.protocol.RespReader;
import io.hydrion.protocol.RespWriter;
import io.hydrion.server.BlockingConnection;
import io.hydrion.util.Bytes;
import io.hydrion.util.io.OsErrors;
import java.io.IOException;
import java.nio.ByteBuffer;
import java.util.ArrayList;
import java.util.Arrays;
import java.util.BitSet;
import java.util.Collections;
import java.util.List;
import java.util.Map;
import java.util.function.Predicate;
import java.util.stream.IntStream;
import org.jspecify.annotations.Nullable;

/**
 * Turns statements into commands of the client's session. Errors are {@link PostgresException}s.
 */
final class SqlExecutor {
  /** The server also limits the bytes of a page, and that limit is the one that matters. */
  private static final int PAGE_ROWS = Integer.MAX_VALUE;

  /** The most memory that a byte of TABLE.CATALOG's reply takes once it is parsed into objects. */
  private static final int PARSED_BYTES = 16;

  final TransactionBlock transaction;
  private final PostgresPort port;
  private final BlockingConnection client;
  private final SessionSettings settings;
  private volatile boolean isCancelled;

  SqlExecutor(PostgresPort port, BlockingConnection client, SessionSettings settings) {
    this.port = port;
    this.client = client;
    this.settings = settings;
    PrivateChanges changes =
        new PrivateChanges(
            this, client, port.context.environment().random(), port.settings().isSharded());
    transaction = new TransactionBlock(client, this, settings, changes);
  }

  // ---- cancellation

  /** Any thread may call this. */
  void setCancelled(boolean value) {
    isCancelled = value;
    if (value) {
      client.wake();
    }
  }

  void checkCancelled() {
    if (isCancelled) {
      throw new PostgresException(CANCELLED, "canceling statement due to user request");
    }
  }

  /**
   * Returns whether the client has asked to cancel. A change on another node is left to finish,
   * since its outcome would otherwise be unknown.
   */
  private boolean cancelIfAsked(boolean isChange) {
    if (!isCancelled) {
      return false;
    }
    port.context.queries().inBackground().stream()
        .filter(query -> query.clientId() == client.session().id())
        .forEach(query -> query.budget().cancel());
    ClusterState.Forwarding forwarding = client.session().cluster().forwarding();
    if (forwarding != null && !isChange) {
      forwarding.abandon();
    }
    return true;
  }

  // ---- commands

  int clusterVersion() {
    return port.context.clusterVersion();
  }

  /** Runs a command that changes no data. Its arguments are byte arrays, strings or numbers. */
  @Nullable Object call(List<?> arguments) {
    return call(encode(arguments), false);
  }

  /** Like {@link #call(List)}, for a command that changes data. */
  void change(List<?> arguments) {
    call(encode(arguments), true);
  }

  /** Runs a command, and returns its reply, in which strings are {@link ByteBuffer}s. */
  @Nullable Object call(RespWriter request, boolean isChange) {
    return parse(send(request, isChange), isChange);
  }

  private OwnedBytes send(RespWriter request, boolean isChange) {
    return client.call(request, () -> cancelIfAsked(isChange));
  }

  private @Nullable Object parse(OwnedBytes bytes, boolean isChange) {
    Object reply = new RespReader(bytes.array(), bytes.length()).withViews().next();
    if (reply instanceof RespReader.ReplyError error) {
      if (!isChange) {
        checkCancelled();
      }
      throw PostgresException.ofReply(error.message());
    }
    return reply;
  }

  private static RespWriter encode(List<?> arguments) {
    RespWriter request = new RespWriter();
    request.array(arguments.size());
    arguments.forEach(
        each -> request.bulk(each instanceof byte[] raw ? raw : Bytes.utf8(each.toString())));
    return request;
  }

  private List<String> keys(PreparedSql statement) {
    // A replica may not know a new view yet, and a witness knows none. So they ask the primary.
    boolean isBehind =
        port.settings().isReplicationGroup() && !port.context.replication().servesAsPrimary();
    if ((isBehind || transaction.hasChangedViews())
        && statement.text.length() <= SourceText.LENGTH_MAX) {
      List<Object> command = new ArrayList<>(List.of("TABLE.KEYS", statement.text));
      command.addAll(transaction.options());
      return list(call(command)).stream().map(SqlExecutor::text).toList();
    }
    return port.resolver.keys(client.session().database(), statement.text);
  }

  private @Nullable Object sql(
      PreparedSql statement, List<String> keys, List<BoundValue> values, Object... options) {
    boolean isChange = statement.kind == PreparedSql.Kind.CHANGE;
    List<Object> command =
        new ArrayList<>(List.of(isChange ? "TABLE.SQL" : "TABLE.SQL_RO", keys.size()));
    command.addAll(keys);
    command.add(statement.textWithArrayTypes());
    try (BlockingConnection.Scope memory = client.newScope()) {
      memory.add(2 * statement.bytes());
      if (statement.usedParameters > 0) {
        addParameters(values.subList(0, statement.usedParameters), command, memory);
      }
      command.addAll(settings.timeOptions());
      command.addAll(transaction.options(keys));
      Collections.addAll(command, options);
      Collections.addAll(command, "TIMEOUT", settings.timeoutMillis());
      return call(encode(command), isChange);
    }
  }

  private static void addParameters(
      List<BoundValue> values, List<Object> command, BlockingConnection.Scope memory) {
    Collections.addAll(command, "PARAMS", values.size());
    for (BoundValue value : values) {
      byte[] argument = value.argument();
      memory.add(3L * argument.length); // with its copy in a buffer that doubles
      command.add(argument);
    }
    command.add("TYPES");
    values.forEach(value -> command.add(value.kind()));
    List<Integer> nulls = new ArrayList<>();
    for (int i = 0; i < values.size(); i++) {
      if (values.get(i).bytes() == null) {
        nulls.add(i + 1);
      }
    }
    if (!nulls.isEmpty()) {
      Collections.addAll(command, "NULLS", nulls.size());
      command.addAll(nulls);
    }
  }

  // ---- statements

  /** Infers the types of a statement's parameters, and returns its columns, without running it. */
  List<ResultColumn> describe(PreparedSql statement) {
    if (statement.kind == PreparedSql.Kind.CATALOG) {
      List<?> reply = catalog(statement, null);
      inferTypes(statement, list(reply.get(3)));
      return columns(reply);
    }
    BitSet arrays = new BitSet();
    PreparedSql elements = statement.withoutArrays(arrays);
    if (!arrays.isEmpty()) {
      describeSql(elements);
      arrays.stream()
          .forEach(
              i ->
                  statement.inferType(
                      i, requireNonNull(PostgresType.find(elements.parameterTypes[i])).arrayOid()));
    }
    return describeSql(statement);
  }

  private List<ResultColumn> describeSql(PreparedSql statement) {
    List<BoundValue> nulls =
        Arrays.stream(statement.parameterTypes)
            .mapToObj(oid -> new BoundValue(oid, false, null))
            .toList();
    // Only this format tells a CHAR(n) from a TEXT.
    Object[] options =
        statement.isQuery()
            ? new Object[] {"DESCRIBE", "FORMAT", "POSTGRES", "t"}
            : new Object[] {"DESCRIBE"};
    List<?> reply = list(sql(statement, keys(statement), nulls, options));
    inferTypes(statement, list(reply.get(2)));
    return columns(reply);
  }

  private static void inferTypes(PreparedSql statement, List<?> types) {
    for (int i = 0; i < Math.min(types.size(), statement.usedParameters); i++) {
      statement.inferType(i, column("", types.get(i)).oid());
    }
  }

  /** Runs a change, and returns a number of rows, OK, or null if there was nothing to do. */
  @Nullable Object change(PreparedSql statement, List<BoundValue> values) {
    transaction.checkWritable();
    List<String> keys = keys(statement);
    return transaction.change(keys, statement.changesView(), () -> sql(statement, keys, values));
  }

  /** Blocks until the changes that this node has made are durable. */
  void sync() {
    try {
      if (port.context.replication().link() == null) {
        port.context.automaticLog().sync();
      }
    } catch (IOException e) {
      throw new PostgresException(
          PostgresException.COMPLETION_UNKNOWN,
          "the changes are made, but not on the disk: " + OsErrors.text(e));
    }
  }

  /** Runs a query. The caller must close the result. */
  RowStream query(PreparedSql statement, List<BoundValue> values, String formats) {
    boolean isCatalog = statement.kind == PreparedSql.Kind.CATALOG;
    List<String> keys = isCatalog ? List.of() : keys(statement);
    transaction.beforeQuery(keys);
    if (isCatalog) {
      return queryCatalog(statement, values, formats);
    }
    CursorPages cursor = new CursorPages(keys.isEmpty() ? null : keys.getFirst());
    List<?> reply =
        list(
            sql(
                statement,
                keys,
                values,
                "FORMAT",
                "POSTGRES",
                formats,
                "WITHCURSOR",
                "COUNT",
                PAGE_ROWS));
    return new RowStream(
        client, columns(list(reply.getFirst())), formats, cursor.take(reply), cursor);
  }

  /** Reads the pages of a cursor on the node that has run the query. */
  private final class CursorPages implements RowStream.Pages {
    private final @Nullable String key;
    private final Predicate<Session> mayRead = Authorization.whileUnchanged(client.session());
    private long id;
    private boolean hasFailed;

    CursorPages(@Nullable String key) {
      this.key = key;
    }

    @Override
    public void checkAccess() {
      if (!mayRead.test(client.session())) {
        throw new PostgresException(
            PostgresException.NO_PERMISSION,
            "the user's permissions have changed: run the query again");
      }
    }

    ByteBuffer take(List<?> reply) {
      id = (Long) reply.get(1);
      return (ByteBuffer) list(reply.getFirst()).get(2);
    }

    @Override
    public @Nullable ByteBuffer next() {
      if (id == 0) {
        return null;
      } else if (hasFailed) {
        throw lost();
      }
      hasFailed = true;
      checkAccess();
      checkCancelled();
      try {
        Object reply =
            call(
                key == null
                    ? List.of("TABLE.CURSOR", "FETCH", id, "COUNT", PAGE_ROWS)
                    : List.of("TABLE.CURSOR", "READ", key, id, "COUNT", PAGE_ROWS));
        hasFailed = false;
        return take(list(reply));
      } catch (PostgresException e) {
        throw e.state().equals(UNKNOWN_CURSOR) ? lost() : e;
      }
    }

    private static PostgresException lost() {
      return new PostgresException(
          UNKNOWN_CURSOR,
          "the rest of the result is gone, after an error, a failover or a long pause in reading:"
              + " run the query again");
    }

    @Override
    public void close() {
      try {
        if (id != 0) {
          call(
              key == null
                  ? List.of("TABLE.CURSOR", "CLOSE", id)
                  : List.of("TABLE.CURSOR", "DEL", key, id));
        }
      } catch (PostgresException e) {
        // The cursor is gone already, or will time out.
      }
      hasFailed = true;
    }
  }

  // ---- the system catalog

  private List<?> catalog(PreparedSql statement, @Nullable List<@Nullable String> values) {
    Map<String, String> known = settings.all();
    known.put("database", settings.database());
    known.put("pid", Integer.toString(settings.processId()));
    List<Integer> types = Arrays.stream(statement.parameterTypes).boxed().toList();
    CatalogCall call =
        new CatalogCall(statement.text, types, values, known, settings.timeoutMillis());
    List<Object> command = new ArrayList<>(call.command());
    command.addAll(2, transaction.options());
    OwnedBytes reply = send(encode(command), false);
    try (BlockingConnection.Scope memory = client.newScope()) {
      memory.add((long) PARSED_BYTES * reply.length());
      return list(parse(reply, false));
    }
  }

  private RowStream queryCatalog(PreparedSql statement, List<BoundValue> values, String formats) {
    List<@Nullable String> texts = new ArrayList<>();
    for (BoundValue value : values) {
      byte[] bytes = value.bytes();
      texts.add(
          bytes == null
              ? null
              : value.isBinary()
                  ? CatalogType.fromBinary(value.oid(), bytes)
                  : FrontendMessage.utf8(bytes));
    }
    List<?> reply = catalog(statement, texts);
    List<ResultColumn> columns = columns(reply);
    List<List<byte @Nullable []>> rows = new ArrayList<>();
    for (Object row : list(reply.get(2))) {
      List<byte @Nullable []> encoded = new ArrayList<>();
      for (Object value : list(row)) {
        int i = encoded.size();
        boolean isBinary = FrontendMessage.isBinary(formats, i, columns.size());
        encoded.add(
            value == null
                ? null
                : isBinary
                    ? CatalogType.toBinary(columns.get(i).oid(), text(value))
                    : Bytes.utf8(text(value)));
      }
      rows.add(encoded);
    }
    return RowStream.of(client, columns, formats, rows);
  }

  // ---- replies

  private static List<ResultColumn> columns(List<?> reply) {
    List<?> names = list(reply.get(0));
    List<?> types = list(reply.get(1));
    return IntStream.range(0, names.size())
        .mapToObj(i -> column(text(names.get(i)), types.get(i)))
        .toList();
  }

  /** The catalog gives a type as an object identifier, and TABLE.SQL gives its name. */
  private static ResultColumn column(String name, Object type) {
    return type instanceof Long oid
        ? new ResultColumn(name, oid.intValue(), -1)
        : ResultColumn.of(Field.parse(name, text(type)));
  }

  private static List<?> list(@Nullable Object reply) {
    return (List<?>) requireNonNull(reply);
  }

  private static String text(Object reply) {
    return UTF_8.decode((ByteBuffer) reply).toString();
  }
}
