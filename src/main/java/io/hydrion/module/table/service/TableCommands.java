package io.hydrion.module.table.service;

import static io.hydrion.execution.CommandDefinition.row;
import static io.hydrion.module.table.service.TableAccess.refusing;
import static io.hydrion.protocol.spec.CommandFlags.*;
import static io.hydrion.protocol.spec.CommandFlags.ADMIN;

import io.hydrion.execution.Authorization;
import io.hydrion.execution.CommandDefinition;
import io.hydrion.execution.Request;
import io.hydrion.execution.query.Cursors;
import io.hydrion.execution.query.QueryRunner;
import io.hydrion.execution.query.RunningQuery;
import io.hydrion.execution.session.DatabaseKey;
import io.hydrion.execution.session.Session;
import io.hydrion.memory.Budget;
import io.hydrion.memory.BudgetException;
import io.hydrion.memory.NoMemoryException;
import io.hydrion.module.table.Column;
import io.hydrion.module.table.ConstraintWords;
import io.hydrion.module.table.Table;
import io.hydrion.module.table.cpu.CpuEngine;
import io.hydrion.module.table.cpu.Query;
import io.hydrion.module.table.cpu.Result;
import io.hydrion.module.table.data.SqlState;
import io.hydrion.module.table.data.TableException;
import io.hydrion.module.table.gpu.GpuEngine;
import io.hydrion.module.table.plan.Plan;
import io.hydrion.protocol.CommandError;
import io.hydrion.protocol.Errors;
import io.hydrion.protocol.RespWriter;
import io.hydrion.protocol.spec.Arguments;
import io.hydrion.protocol.spec.CommandTrait;
import io.hydrion.protocol.spec.KeyFinders;
import io.hydrion.protocol.spec.KeySpec;
import io.hydrion.util.ByteKey;
import io.hydrion.util.Bytes;
import java.util.LinkedHashMap;
import java.util.List;
import java.util.Map;
import java.util.function.Predicate;
import org.jspecify.annotations.Nullable;

/** TABLE.*: tables of typed columns, each a {@link TableValue}. */
public final class TableCommands {
  private static final String SINCE = "0.1.0";

  /**
   * The flags of commands that wait for a background thread, and so cannot run in a transaction or
   * script.
   */
  private static final int TOP_LEVEL_ONLY = NOSCRIPT | NO_MULTI;

  private static final String KEYS = "numkeys [key [key ...]]";

  private static final String SQL =
      " statement [<PARAMS count value [value ...] [<TYPES type [type ...]>] [<NULLS count"
          + " position:integer [position:integer ...]>]>] [TIMEZONE zone] [DATESTYLE <MDY | DMY |"
          + " YMD>] [TRANSACTION ticket] [DESCRIBE]";

  private static final String STAGES =
      " [<SQL"
          + SQL
          + ">] [FILTER condition]"
          + " [<PROJECT count expression [AS name] [expression [AS name] ...]>]"
          + " [<JOIN source:string [AS alias] [INNER | LEFT | SEMI | ANTI] ON count left right"
          + " [left right ...]>]"
          + " [<GROUPBY count expression [expression ...] REDUCE function expression [AS name]>]"
          + " [<SORTBY count expression [ASC | DESC]>] [LIMIT offset count] [DISTINCT]";

  private static final String OPTIONS =
      " [FORMAT <ROWS | COLUMNS | ARROW | CSV | POSTGRES formats>] [TIMEOUT milliseconds]"
          + " [DEVICE <AUTO | GPU | CPU>] [<WITHCURSOR COUNT rows>]";

  private static final String LOAD_OPTIONS =
      " [NX | XX] [DELIMITER delimiter] [QUOTE quote] [HEADER | NOHEADER] [SKIP lines:integer]"
          + " [NULL text [NULL text ...]] [DATEFORMAT dateformat] [DECIMAL mark] [ENCODING"
          + " encoding] [PAD] [TRIM] [STRICT] [TYPE column type [TYPE column type ...]] [TOOL]"
          + " [TRANSACTION ticket]";

  /** The default number of rows that TABLE.CURSOR READ returns. */
  private static final long CURSOR_ROWS = 1000;

  /** The upper bound for cursor IDs, so that clients that read numbers as doubles keep them. */
  private static final long CURSOR_ID_LIMIT = 100_000_000_000_000L;

  private static final int CURSORS_MAX = 1000;
  private static final long CURSOR_IDLE_MILLIS = 300_000;

  private final TableService tables;
  private final TableChanges changes;
  private final ViewChanges views;
  private final CacheTables cache;
  private final RunningQueries running;

  public TableCommands(TableService tables) {
    cache = new CacheTables(tables);
    this.tables = tables;
    changes = new TableChanges(tables);
    views = new ViewChanges(tables);
    running = new RunningQueries(tables.runner);
  }

  /** Returns the definitions of the TABLE.* commands. */
  public List<CommandDefinition> table() {
    return List.of(
        row("TABLE.ALTER", -4, "table", SINCE, WRITE | DENYOOM | TOP_LEVEL_ONLY)
            .syntax(
                "key <<ADD column type [NULL] [DEFAULT value]> | DROP column | <RENAME column name>"
                    + " | <RETYPE column type>>")
            .keys(1, 1, 1, "RW ACCESS UPDATE")
            .complexity("O(N), N = columns; to convert values, N = rows")
            .summary("Adds, drops, renames or converts a column of a table.")
            .event("table.alter")
            // Dropping a column is allowed even when memory is full, so it has no DENYOOM flag.
            .flagsBy(call -> (call.argc() == 4 ? WRITE : WRITE | DENYOOM) | TOP_LEVEL_ONLY)
            .run(refusing(changes::alter)),
        row("TABLE.APPLY", 4, "table", SINCE, WRITE | DENYOOM)
            .syntax("key <NEW | REPLACE | APPEND> change")
            .keys(1, 1, 1, "RW UPDATE")
            .complexity("O(N), N = changed rows")
            .syscmd()
            .summary("An internal command that repeats a logged change of a table.")
            .event("table.apply")
            .run(refusing(tables.stored::replay)),
        row(View.KIND, -2, "table", SINCE, tables.catalog.flags())
            .syntax("name [query relation column type [relation column type ...]]")
            .acl("table", "write")
            .trait(CommandTrait.USES_DATABASE)
            .complexity("O(N), N = views")
            .syscmd()
            .summary("An internal command that repeats a logged CREATE VIEW or DROP VIEW.")
            .run(refusing(views::apply)),
        row("TABLE.CREATE", -6, "table", SINCE, WRITE | DENYOOM)
            .syntax(
                "key [NX] SCHEMA count column type [DICT] [NULL] [column type [DICT] [NULL] ...]"
                    + " [<TRIM column | <DEFAULT column value> | <<PRIMARY | UNIQUE> name count"
                    + " column [column ...]>> [...]]")
            .keys(1, 1, 1, "OW INSERT")
            .complexity("O(N), N = columns")
            .summary("Creates a table.")
            .event("table.create")
            .run(refusing(changes::create)),
        cursor(),
        row("TABLE.DELETE", 4, "table", SINCE, WRITE | TOP_LEVEL_ONLY, "key WHERE condition")
            .keys(1, 1, 1, "RW ACCESS DELETE")
            .complexity("O(N), N = rows; with an index, N = rows that have the value")
            .summary("Deletes the rows of a table for which a condition is true.")
            .event("table.delete")
            .run(refusing(changes::delete)),
        new ViewDialects(tables).definition(),
        row("TABLE.EXPLAIN", -3, "table", SINCE, READONLY | TOP_LEVEL_ONLY)
            .syntax(KEYS + STAGES + " [TIMEOUT milliseconds] [DEVICE <AUTO | GPU | CPU>] [ANALYZE]")
            .keys(KeySpec.keyNum(1, "RO ACCESS"))
            .complexity("O(N), N = stages; with ANALYZE, that of the query")
            .trait(CommandTrait.HAS_SIDE_EFFECTS)
            .summary("Returns the plan of a query; with ANALYZE, also runs and times it.")
            .run(refusing(this::explain)),
        row("TABLE.INDEX", -3, "table", SINCE, WRITE | DENYOOM, "key column [DROP]")
            .keys(1, 1, 1, "RW UPDATE")
            .complexity("O(N), N = rows")
            .summary("Creates or drops a hash index on a column of a table.")
            .event("table.index")
            .flagsBy(call -> call.argc() == 4 ? WRITE : WRITE | DENYOOM)
            .run(refusing(changes::index)),
        row("TABLE.INFO", 2, "table", SINCE, READONLY | TOP_LEVEL_ONLY, "key")
            .keys(1, 1, 1, "RO ACCESS")
            .complexity("O(N), N = columns")
            .summary("Returns the size and the columns of a table.")
            .run(refusing(this::info)),
        row("TABLE.INSERT", -5, "table", SINCE, WRITE | DENYOOM)
            .syntax("key [NULL text] ROWS count value [value ...]")
            .keys(1, 1, 1, "RW INSERT")
            .complexity("O(N), N = values")
            .summary("Adds rows to a table, all or none.")
            .event("table.insert")
            .run(refusing(changes::insert)),
        row("TABLE.KEYS", -2, "table", SINCE, READONLY | TOP_LEVEL_ONLY)
            .syntax("statement [TRANSACTION ticket]")
            .complexity("O(N), N = length of the statement and its views")
            .summary(
                "Returns the keys that TABLE.SQL needs for a statement, also those behind views.")
            .run(refusing((request, out) -> Views.keys(tables, request, out))),
        row("TABLE.KILL", 2, "table", SINCE, ADMIN | NOSCRIPT, "id:integer")
            .complexity("O(1)")
            .summary("Cancels a query.")
            .run(running::kill),
        row("TABLE.LOAD", -3, "table", SINCE, WRITE | DENYOOM | TOP_LEVEL_ONLY)
            .syntax(
                "key <<[FORMAT <ARROW | CSV | JSONL | PARQUET>] data> | <FROM <HASHES | JSON | KEYS"
                    + " | EVENTS> pattern> | <FROM SERIES condition [condition ...]>> [APPEND |"
                    + " REPLACE]"
                    + LOAD_OPTIONS)
            .keys(1, 1, 1, "RW INSERT")
            .complexity("O(N), N = bytes; with FROM, N = keys of the database")
            .summary(
                "Adds the rows of a file, keys, samples or events to a table, or replaces the"
                    + " table with them.")
            .event("table.load")
            .run(refusing(this::load)),
        row("TABLE.MERGE", 3, "table", SINCE, WRITE | TOP_LEVEL_ONLY, "destination source")
            .keys(1, 1, 1, "RW INSERT")
            .keys(2, 2, 1, "RW ACCESS DELETE")
            .complexity("O(N), N = rows of the source")
            .summary("Moves all rows of a table to another one, and deletes it.")
            .event("table.merge")
            .run(refusing(new TableMerge(tables)::run)),
        row("TABLE.OPTIMIZE", 2, "table", SINCE, WRITE | TOP_LEVEL_ONLY, "key")
            .keys(1, 1, 1, "RW UPDATE")
            .complexity("O(N), N = rows")
            .summary("Rewrites a table to minimize its memory use.")
            .event("table.optimize")
            .run(refusing(changes::optimize)),
        row("TABLE.PIN", 3, "table", SINCE, WRITE | DENYOOM, "key <GPU | AUTO>")
            .keys(1, 1, 1, "RW UPDATE")
            .complexity("O(N), N = columns")
            .summary("Keeps a table on the GPU, or lets the server decide where to keep it.")
            .event("table.pin")
            .run(refusing(changes::pin)),
        row("TABLE.QUERIES", 1, "table", SINCE, ADMIN | NOSCRIPT)
            .trait(CommandTrait.MONITORING)
            .complexity("O(N), N = queries")
            .summary("Lists the long queries of all modules that run or wait.")
            .run(running::list),
        querying("TABLE.QUERY", -3, STAGES)
            .event("table.query")
            .complexity("depends on the stages")
            .summary("Runs a query on tables.")
            .run(refusing((request, out) -> query(request, out, TableStages::parse))),
        row(
                "TABLE.QUERY_RO",
                -3,
                "table",
                SINCE,
                READONLY | TOP_LEVEL_ONLY,
                KEYS + STAGES + OPTIONS)
            .keys(KeySpec.keyNum(1, "RO ACCESS"))
            .complexity("depends on the stages")
            .trait(CommandTrait.HAS_SIDE_EFFECTS)
            .summary("Read-only variant of TABLE.QUERY.")
            .run(refusing((request, out) -> select(request, out, TableStages::parse))),
        row("TABLE.SCAN", -4, "table", SINCE, READONLY | TOP_LEVEL_ONLY)
            .syntax("cursor <HASHES | JSON | KEYS | WATCH | UNWATCH> pattern [field [field ...]]")
            .complexity("O(1) per call, O(N) for a full iteration, N = keys")
            .syscmd()
            .summary("An internal command that returns some keys of a node as rows.")
            .run(refusing(cache::scan)),
        querying("TABLE.SQL", -3, SQL)
            .event("table.sql")
            .complexity("depends on the statement")
            .summary("Queries or changes tables with an SQL statement.")
            .keysBy(KeyFinders::sql)
            .flagsBy(this::flagsOfSql)
            .run(refusing(this::sql)),
        row("TABLE.SQL_RO", -3, "table", SINCE, READONLY | TOP_LEVEL_ONLY, KEYS + SQL + OPTIONS)
            .keys(KeySpec.keyNum(1, "RO ACCESS"))
            .complexity("depends on the statement")
            .trait(CommandTrait.HAS_SIDE_EFFECTS)
            .summary("Read-only variant of TABLE.SQL.")
            .run(refusing((request, out) -> select(request, out, TableStages::parseSql))),
        row("TABLE.UPDATE", -6, "table", SINCE, WRITE | DENYOOM | TOP_LEVEL_ONLY)
            .syntax("key SET count column expression [column expression ...] [WHERE condition]")
            .keys(1, 1, 1, "RW ACCESS UPDATE")
            .complexity("O(N), N = rows; with an index, N = rows that have the value")
            .summary("Changes the rows of a table for which a condition is true.")
            .event("table.update")
            .run(refusing(changes::update)));
  }

  /** Starts the definition of a query command, which is read-only unless it has an INTO clause. */
  private static CommandDefinition.Builder querying(String name, int arity, String syntax) {
    return row(name, arity, "table", SINCE, WRITE | DENYOOM | TOP_LEVEL_ONLY)
        .syntax(KEYS + " [INTO destination]" + syntax + OPTIONS)
        .keys(KeySpec.keyNum(1, "RO ACCESS"))
        .keys(KeySpec.unknown("OW UPDATE"))
        .note("INTO: follows the keys. An SQL statement may change the first key")
        .keysBy(KeyFinders::into)
        .flagsBy(TableCommands::flagsOfQuery);
  }

  private static int flagsOfQuery(Arguments call) {
    return (KeyFinders.hasInto(call) ? WRITE | DENYOOM : READONLY) | MOVABLEKEYS | TOP_LEVEL_ONLY;
  }

  private int flagsOfSql(Arguments call) {
    return switch (KeyFinders.sqlChange(call)) {
      case "" -> flagsOfQuery(call);
      case "drop view" -> tables.catalog.flags() | MOVABLEKEYS | TOP_LEVEL_ONLY;
      case "create view", "create or replace view" ->
          tables.catalog.flags() | DENYOOM | MOVABLEKEYS | TOP_LEVEL_ONLY;
      case "delete", "truncate", "drop" -> WRITE | MOVABLEKEYS | TOP_LEVEL_ONLY;
      default -> WRITE | DENYOOM | MOVABLEKEYS | TOP_LEVEL_ONLY;
    };
  }

  private CommandDefinition cursor() {
    CommandDefinition container =
        row("TABLE.CURSOR", -2, "table", SINCE, 0)
            .trait(CommandTrait.HAS_SIDE_EFFECTS)
            .summary("Reads query results in pages.")
            .container();
    container
        .sub("CLOSE", 3, SINCE, READONLY | TOP_LEVEL_ONLY, "cursor")
        .complexity("O(1)")
        .summary("Closes the cursor of a query without keys.")
        .run(refusing((request, out) -> deleteCursor(request, out, false)));
    container
        .sub("DEL", 4, SINCE, READONLY | TOP_LEVEL_ONLY, "key cursor")
        .keys(2, 2, 1, "RO ACCESS")
        .complexity("O(1)")
        .summary("Closes a cursor.")
        .run(refusing((request, out) -> deleteCursor(request, out, true)));
    container
        .sub("FETCH", -3, SINCE, READONLY | TOP_LEVEL_ONLY, "cursor [COUNT rows]")
        .complexity("O(N), N = rows returned")
        .summary("Returns the next rows of a query without keys.")
        .run(refusing((request, out) -> readCursor(request, out, false)));
    container
        .sub("READ", -4, SINCE, READONLY | TOP_LEVEL_ONLY, "key cursor [COUNT rows]")
        .keys(2, 2, 1, "RO ACCESS")
        .complexity("O(N), N = rows returned")
        .summary("Returns the next rows of a query's result.")
        .run(refusing((request, out) -> readCursor(request, out, true)));
    return container;
  }

  private void load(Request request, RespWriter out) {
    if (request.is(2, "from")) {
      cache.load(request);
    } else {
      changes.load(request, out);
    }
  }

  // ---- queries

  private void info(Request request, RespWriter out) {
    TableValue value = tables.stored.require(request, 1, false);
    Table table = value.version();
    out.map(9);
    out.bulk("rows");
    out.integer(table.snapshot().rows());
    out.bulk("bytes");
    out.integer(value.bytes());
    out.bulk("version");
    out.integer(table.schema().version());
    out.bulk("columns");
    out.array(table.schema().columns().size());
    for (Column column : table.schema().columns()) {
      out.array(3);
      out.bulk(Bytes.utf8(column.name()));
      out.bulk(column.type().toString());
      out.bulk(column.nullable() ? "NULL" : "NOT NULL");
    }
    List<String> indexed = table.indexedColumns();
    out.bulk("indexes");
    out.array(indexed.size());
    indexed.forEach(name -> out.bulk(Bytes.utf8(name)));
    out.bulk("device");
    out.bulk(table.isPinned() ? "GPU" : "AUTO");
    List<Column> coded = table.schema().columns().stream().filter(Column::hasDictionary).toList();
    out.bulk("dictionaries");
    out.array(coded.size());
    coded.forEach(column -> out.bulk(Bytes.utf8(column.name())));
    List<Column> limited =
        table.schema().columns().stream().filter(c -> c.maxLength() > 0).toList();
    out.bulk("lengths");
    out.map(limited.size());
    for (Column column : limited) {
      out.bulk(Bytes.utf8(column.name()));
      out.integer(column.maxLength());
    }
    List<byte[]> constraints = ConstraintWords.of(table.schema());
    out.bulk("constraints");
    out.array(constraints.size());
    constraints.forEach(out::bulk);
  }

  /** Parses a query's pipeline stages, starting at an argument index. */
  private interface Parser {
    TableStages parse(Request request, int at);
  }

  private void sql(Request request, RespWriter out) {
    String change = KeyFinders.sqlChange(request);
    if (change.isEmpty()) {
      query(request, out, TableStages::parseSql);
    } else if (KeyFinders.isViewChange(change)) {
      views.run(request, out);
    } else {
      SqlChanges.run(tables, changes, request, out);
    }
  }

  private void query(Request request, RespWriter out, Parser parser) {
    int keys = (int) TableArguments.number(request, 1, 0, request.argc() - 2);
    if (KeyFinders.hasInto(request)) {
      store(request, keys, parser);
    } else {
      select(request, out, parser);
    }
  }

  private void select(Request request, RespWriter out, Parser parser) {
    int keys = (int) TableArguments.number(request, 1, 0, request.argc() - 2);
    TableStages stages = parser.parse(request, 2 + keys);
    Inputs inputs = inputs(request, keys, stages);
    if (!inputs.mayMeanView(request, stages.workspace(tables))
        && tryAnswerInline(inputs, stages, out)) {
      return;
    }
    DatabaseKey owner = cursorOwner(request, keys > 0);
    Predicate<Session> mayRead = Authorization.whileUnchanged(request.session());
    Query query = stages.newQuery(tables);
    SqlScope scope = stages.scope(tables, query);
    tables.reply(
        request,
        out,
        query.budget(),
        (running, to) -> {
          Plan plan = stages.plan(inputs.scans(), scope);
          if (stages.describes()) {
            TableReplies.describe(plan.fields(), stages.parameters(), to);
            return;
          }
          Result result =
              scope.run(plan, it -> tables.gpu().execute(it, query, stages.device())).as(plan);
          if (stages.cursorRows() == 0) {
            TableReplies.write(result, stages.format(), query.budget(), to);
          } else {
            read(
                new TableCursor(owner, mayRead, 0, result, stages.format(), 0, null),
                stages.cursorRows(),
                running,
                to);
          }
        });
  }

  /**
   * Answers a query on the calling thread if it takes only microseconds, as when an index finds a
   * few rows. Waking another thread would take longer. Returns false if the query does not qualify.
   */
  private boolean tryAnswerInline(Inputs inputs, TableStages stages, RespWriter out) {
    if (stages.device() == GpuEngine.Choice.GPU || stages.describes()) {
      return false;
    }
    Query query = tables.smallQuery(stages.timeoutMillis());
    try {
      Map<String, Plan> scans = inputs.scans();
      Plan plan = stages.planIfShort(scans, query);
      Result result = plan == null ? null : CpuEngine.executeFew(plan, query);
      boolean hasCursor = stages.cursorRows() > 0;
      if (plan == null || result == null || (hasCursor && result.rows() > stages.cursorRows())) {
        return false;
      }
      Budget budget = query.budget();
      out.collect(
          budget,
          () -> {
            if (hasCursor) {
              out.array(2);
            }
            TableReplies.write(result.as(plan), stages.format(), budget, out);
            if (hasCursor) {
              out.integer(0);
            }
          });
      return true;
    } catch (NoMemoryException | BudgetException e) {
      return false;
    }
  }

  /** Runs a query with INTO, which stores its result as a table. */
  private void store(Request request, int keys, Parser parser) {
    int into = 3 + keys;
    if (into == request.argc()) {
      throw new CommandError(Errors.SYNTAX);
    }
    TableStages stages = parser.parse(request, into + 1);
    if (stages.describes()) {
      throw TableException.invalid("DESCRIBE can't be used with INTO");
    }
    if (stages.hasReplyOptions()) {
      throw TableException.invalid("FORMAT and WITHCURSOR can't be used with INTO");
    }
    if (!stages.workspace(tables).isShared()) {
      throw TableException.invalid("TRANSACTION can't be used with INTO");
    }
    Inputs inputs = inputs(request, keys, stages);
    plan(
        request,
        inputs,
        stages,
        (plan, scope, query) -> {
          Result result = scope.run(plan, it -> tables.gpu().execute(it, query, stages.device()));
          return TableChanges.table(result, query);
        },
        (again, to, built) -> {
          TableChanges.checkUnchanged(
              again, into, inputs.tables.get(TableArguments.tableName(again, into)));
          tables.stored.store(again, into, built, false);
          to.integer(built.rows());
        });
  }

  /**
   * A cursor over the unread rows of a query result.
   *
   * @param owner the query's first key, or an empty one if it has none
   * @param mayRead whether a client's permissions are still those of the query
   * @param id the cursor ID, or 0 until the cursor is first registered
   * @param reader the client with which the cursor ends, or null if any client may read on
   */
  private record TableCursor(
      DatabaseKey owner,
      Predicate<Session> mayRead,
      long id,
      Result result,
      TableReplies.Encoding format,
      long next,
      @Nullable Session reader)
      implements Cursors.Cursor {
    @Override
    public boolean isValid() {
      return reader == null || !reader.isClosing();
    }
  }

  /** Replies with a cursor's next rows and its ID, which is 0 if no rows remain. */
  private void read(TableCursor cursor, long rows, RunningQuery query, RespWriter out) {
    out.array(2);
    long end =
        TableReplies.writePage(
            cursor.result, cursor.next, rows, cursor.format, query.budget(), out);
    if (end >= cursor.result.rows()) {
      out.integer(0);
      return;
    }
    Cursors cursors = tables.runner.cursors();
    if (cursor.id == 0 && cursors.count(DatabaseKey.class::isInstance) >= CURSORS_MAX) {
      throw NoMemoryException.forWork(CURSORS_MAX + " cursors are open already");
    }
    // The ID is random, because a client may not notice a restart, a failover or a move of the
    // slot.
    long id = cursor.id == 0 ? tables.random.nextLong(1, CURSOR_ID_LIMIT) : cursor.id;
    // The PostgreSQL port cannot close a cursor once its client has been killed.
    boolean isForPort = cursor.format.format() == TableReplies.Format.POSTGRES;
    Session reader =
        isForPort && query.session().peer() == Session.Peer.CLIENT ? query.session() : null;
    out.integer(id);
    TableCursor rest =
        new TableCursor(
            cursor.owner, cursor.mayRead, id, cursor.result, cursor.format, end, reader);
    cursors.put(cursor.owner, id, rest, CURSOR_IDLE_MILLIS, query);
  }

  private static DatabaseKey cursorOwner(Request request, boolean hasKey) {
    return hasKey
        ? TableAccess.name(request, 2)
        : new DatabaseKey(request.db().index(), new ByteKey(Bytes.EMPTY));
  }

  private Cursors.Taken<TableCursor> takeCursor(Request request, boolean hasKey) {
    long id = TableArguments.number(request, hasKey ? 3 : 2, 1, Long.MAX_VALUE);
    DatabaseKey owner = cursorOwner(request, hasKey);
    Cursors.Taken<TableCursor> taken =
        tables.runner.cursors().take(owner, id, request.session().auth().user(), TableCursor.class);
    if (taken == null) {
      throw SqlState.INVALID_CURSOR_NAME.error("there is no cursor %d", id);
    }
    return taken;
  }

  private void readCursor(Request request, RespWriter out, boolean hasKey) {
    int option = hasKey ? 4 : 3;
    boolean hasCount = request.argc() == option + 2 && request.is(option, "count");
    if (request.argc() > option && !hasCount) {
      throw new CommandError(Errors.SYNTAX);
    }
    long rows =
        hasCount ? TableArguments.number(request, option + 1, 1, Integer.MAX_VALUE) : CURSOR_ROWS;
    Cursors.Taken<TableCursor> taken = takeCursor(request, hasKey);
    if (!taken.cursor().mayRead.test(request.session())) {
      taken.budget().releaseAll();
      throw SqlState.INVALID_CURSOR_NAME.error(
          "the user's permissions have changed: run the query again");
    }
    tables.reply(
        request, out, taken.budget(), (query, to) -> read(taken.cursor(), rows, query, to));
  }

  private void deleteCursor(Request request, RespWriter out, boolean hasKey) {
    takeCursor(request, hasKey).budget().releaseAll();
    out.ok();
  }

  private void explain(Request request, RespWriter out) {
    int keys = (int) TableArguments.number(request, 1, 0, request.argc() - 2);
    TableStages stages = TableStages.parseExplain(request, 2 + keys);
    Inputs inputs = inputs(request, keys, stages);
    plan(
        request,
        inputs,
        stages,
        (plan, scope, query) -> Bytes.utf8(scope.explain(plan, stages.device(), stages.analyzes())),
        (again, to, text) -> to.bulk(text));
  }

  /** Computes a command's result from its query plan. Runs on a query thread. */
  private interface Answer<T> {
    T of(Plan plan, SqlScope scope, Query query);
  }

  /** The tables that a command names, in the order of their keys. */
  private record Inputs(Map<String, TableValue> tables) {
    Map<String, Plan> scans() {
      Map<String, Plan> scans = new LinkedHashMap<>();
      tables.forEach((key, stored) -> scans.put(key, new Plan.Scan(key, stored.version())));
      return scans;
    }

    /** Whether an unquoted name of a table means a view, of which a cached plan may not know. */
    boolean mayMeanView(Request request, Workspace workspace) {
      return tables.keySet().stream()
          .anyMatch(key -> workspace.view(request, Bytes.lower(key)) != null);
    }
  }

  /** Looks up the tables. SQL finds its views by their names, so they may be listed or not. */
  private Inputs inputs(Request request, int keys, TableStages stages) {
    Workspace workspace = stages.workspace(tables);
    Map<String, TableValue> found = new LinkedHashMap<>();
    for (int i = 2; i < 2 + keys; i++) {
      if (!stages.hasSql() || !workspace.isView(request, i)) {
        found.put(TableArguments.tableName(request, i), workspace.require(request, i, false));
      }
    }
    return new Inputs(found);
  }

  /**
   * Plans the query and computes its answer on a query thread, and then completes the command with
   * that answer.
   */
  private <T> void plan(
      Request request,
      Inputs inputs,
      TableStages stages,
      Answer<T> answer,
      QueryRunner.Finish<T> finish) {
    Query query = stages.newQuery(tables);
    SqlScope scope = stages.scope(tables, query);
    tables.await(
        request, query, () -> answer.of(stages.plan(inputs.scans(), scope), scope, query), finish);
  }
}
