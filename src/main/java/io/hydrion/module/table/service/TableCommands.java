package io.hydrion.module.table.service;

import static io.hydrion.execution.CommandDefinition.row;
import static io.hydrion.module.table.service.TableAccess.refusing;
import static io.hydrion.protocol.spec.CommandFlags.*;
import static io.hydrion.protocol.spec.CommandFlags.ADMIN;

import io.hydrion.cluster.Cluster;
import io.hydrion.execution.CommandDefinition;
import io.hydrion.execution.Request;
import io.hydrion.module.table.Column;
import io.hydrion.module.table.Table;
import io.hydrion.module.table.cpu.CpuEngine;
import io.hydrion.module.table.cpu.Query;
import io.hydrion.module.table.cpu.Result;
import io.hydrion.module.table.data.MemoryTracker;
import io.hydrion.module.table.data.TableException;
import io.hydrion.module.table.gpu.GpuEngine;
import io.hydrion.module.table.plan.Explain;
import io.hydrion.module.table.plan.Optimizer;
import io.hydrion.module.table.plan.Plan;
import io.hydrion.module.table.service.TableCursors.Cursor;
import io.hydrion.module.table.service.TableCursors.Owner;
import io.hydrion.module.timeseries.command.LabelIndex;
import io.hydrion.protocol.CommandError;
import io.hydrion.protocol.Errors;
import io.hydrion.protocol.RespWriter;
import io.hydrion.protocol.spec.Arguments;
import io.hydrion.protocol.spec.CommandTrait;
import io.hydrion.protocol.spec.KeyFinders;
import io.hydrion.protocol.spec.KeySpec;
import io.hydrion.util.Bytes;
import java.util.LinkedHashMap;
import java.util.List;
import java.util.Map;
import java.util.function.Supplier;
import org.jspecify.annotations.Nullable;

/** TABLE.*: tables of typed columns, each a {@link TableValue}. */
public final class TableCommands {
  private static final String SINCE = "0.1.0";

  /** They wait for a thread of their own, so a transaction or a script can't have them. */
  private static final int ALONE = NOSCRIPT | NO_MULTI;

  private static final String KEYS = "numkeys [key [key ...]]";

  private static final String SQL = " statement [PARAMS count value [value ...]]";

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
      " [FORMAT <ROWS | COLUMNS | ARROW | CSV>] [TIMEOUT milliseconds]"
          + " [DEVICE <AUTO | GPU | CPU>] [<WITHCURSOR COUNT rows>]";

  private static final String LOAD_OPTIONS =
      " [XX] [DELIMITER delimiter] [QUOTE quote] [HEADER | NOHEADER] [SKIP lines:integer] [NULL"
          + " text] [DATEFORMAT dateformat] [<TYPE column type>]";

  /** How many rows TABLE.CURSOR READ replies when it isn't told. */
  private static final long CURSOR_ROWS = 1000;

  /**
   * A query that reads or computes more than this is not answered at once, however few its rows.
   */
  private static final long AT_ONCE_BYTES_MAX = 256 * 1024;

  private final TableService tables;
  private final TableChanges changes;
  private final CacheTables cache;

  public TableCommands(
      TableService tables, Supplier<@Nullable Cluster> cluster, LabelIndex labels) {
    cache = new CacheTables(tables, cluster, labels);
    this.tables = tables;
    changes = new TableChanges(tables);
  }

  /** The rows of the family. */
  public List<CommandDefinition> table() {
    return List.of(
        row("TABLE.ALTER", -4, "table", SINCE, WRITE | DENYOOM | ALONE)
            .syntax(
                "key <<ADD column type [NULL] [DEFAULT value]> | DROP column | <RENAME column name>"
                    + " | <RETYPE column type>>")
            .keys(1, 1, 1, "RW ACCESS UPDATE")
            .complexity("O(N), N = columns; to convert values, N = rows")
            .summary("Adds, drops, renames or converts a column of a table.")
            .event("table.alter")
            .flagsBy(call -> (call.argc() == 4 ? WRITE : WRITE | DENYOOM) | ALONE) // DROP
            .run(refusing(changes::alter)),
        row("TABLE.APPLY", 4, "table", SINCE, WRITE | DENYOOM)
            .syntax("key <NEW | REPLACE | APPEND> change")
            .keys(1, 1, 1, "RW UPDATE")
            .complexity("O(N), N = changed rows")
            .syscmd()
            .summary("An internal command that repeats a logged change of a table.")
            .event("table.apply")
            .run(refusing(TableChanges::apply)),
        row("TABLE.CREATE", -6, "table", SINCE, WRITE | DENYOOM)
            .syntax(
                "key [NX] SCHEMA count column type [DICT] [NULL] [column type [DICT] [NULL] ...]")
            .keys(1, 1, 1, "OW INSERT")
            .complexity("O(N), N = columns")
            .summary("Creates a table.")
            .event("table.create")
            .run(refusing(TableChanges::create)),
        cursor(),
        row("TABLE.DELETE", 4, "table", SINCE, WRITE | ALONE, "key WHERE condition")
            .keys(1, 1, 1, "RW ACCESS DELETE")
            .complexity("O(N), N = rows; with an index, N = rows that have the value")
            .summary("Deletes the rows of a table for which a condition is true.")
            .event("table.delete")
            .run(refusing(changes::delete)),
        row("TABLE.EXPLAIN", -3, "table", SINCE, READONLY | ALONE)
            .syntax(KEYS + STAGES + " [DEVICE <AUTO | GPU | CPU>]")
            .keys(KeySpec.keyNum(1, "RO ACCESS"))
            .complexity("O(N), N = stages")
            .summary("Returns how a query would be computed.")
            .run(refusing(this::explain)),
        row("TABLE.INDEX", -3, "table", SINCE, WRITE | DENYOOM, "key column [DROP]")
            .keys(1, 1, 1, "RW UPDATE")
            .complexity("O(N), N = rows")
            .summary("Gives a column of a table a hash index, or takes it away.")
            .event("table.index")
            .flagsBy(call -> call.argc() == 4 ? WRITE : WRITE | DENYOOM)
            .run(refusing(TableChanges::index)),
        row("TABLE.INFO", 2, "table", SINCE, READONLY | ALONE, "key")
            .keys(1, 1, 1, "RO ACCESS")
            .complexity("O(N), N = columns")
            .summary("Returns the size and the columns of a table.")
            .run(refusing(TableCommands::info)),
        row("TABLE.INSERT", -5, "table", SINCE, WRITE | DENYOOM)
            .syntax("key [NULL text] ROWS count value [value ...]")
            .keys(1, 1, 1, "RW INSERT")
            .complexity("O(N), N = values")
            .summary("Adds rows to a table, all or none.")
            .event("table.insert")
            .run(refusing(TableChanges::insert)),
        row("TABLE.KILL", 2, "table", SINCE, ADMIN | NOSCRIPT, "id:integer")
            .complexity("O(1)")
            .summary("Cancels a query.")
            .run(tables.running::kill),
        row("TABLE.LOAD", -3, "table", SINCE, WRITE | DENYOOM | ALONE)
            .syntax(
                "key <<[FORMAT <ARROW | CSV | PARQUET>] data> | <FROM <HASHES | JSON | KEYS>"
                    + " pattern> | <FROM SERIES condition [condition ...]>> [APPEND | REPLACE]"
                    + LOAD_OPTIONS)
            .keys(1, 1, 1, "RW INSERT")
            .complexity("O(N), N = bytes; with FROM, N = keys of the database")
            .summary(
                "Adds the rows of a file, keys or samples to a table, or puts them in its place.")
            .event("table.load")
            .run(refusing(this::load)),
        row("TABLE.OPTIMIZE", 2, "table", SINCE, WRITE | ALONE, "key")
            .keys(1, 1, 1, "RW UPDATE")
            .complexity("O(N), N = rows")
            .summary("Writes a table anew, so that it takes as little memory as it can.")
            .event("table.optimize")
            .run(refusing(changes::optimize)),
        row("TABLE.PIN", 3, "table", SINCE, WRITE | DENYOOM, "key <GPU | AUTO>")
            .keys(1, 1, 1, "RW UPDATE")
            .complexity("O(N), N = columns")
            .summary("Keeps a table on the GPU, or leaves it to the server where it lies.")
            .event("table.pin")
            .run(refusing(TableChanges::pin)),
        row("TABLE.QUERIES", 1, "table", SINCE, ADMIN | NOSCRIPT)
            .trait(CommandTrait.MONITORING)
            .complexity("O(N), N = queries")
            .summary("Lists the queries that run or wait for a thread.")
            .run(tables.running::list),
        querying("TABLE.QUERY", -3, STAGES)
            .event("table.query")
            .complexity("by its stages")
            .summary("Computes rows from those of tables.")
            .run(refusing((request, out) -> query(request, out, TableStages::parse))),
        row("TABLE.QUERY_RO", -3, "table", SINCE, READONLY | ALONE, KEYS + STAGES + OPTIONS)
            .keys(KeySpec.keyNum(1, "RO ACCESS"))
            .complexity("by its stages")
            .trait(CommandTrait.HAS_SIDE_EFFECTS)
            .summary("Read-only variant of TABLE.QUERY.")
            .run(refusing((request, out) -> select(request, out, TableStages::parse))),
        row("TABLE.SCAN", -4, "table", SINCE, READONLY | ALONE)
            .syntax("cursor <HASHES | JSON | KEYS> pattern [field [field ...]]")
            .complexity("O(1) a call, O(N) for a whole walk, N = keys")
            .syscmd()
            .summary("An internal command that returns some keys of a node as rows.")
            .run(refusing(cache::scan)),
        querying("TABLE.SQL", -3, SQL)
            .event("table.sql")
            .complexity("by its statement")
            .summary("Queries or changes tables, as a statement in SQL says.")
            .keysBy(KeyFinders::sql)
            .flagsBy(TableCommands::flagsOfSql)
            .run(refusing(this::sql)),
        row("TABLE.SQL_RO", -3, "table", SINCE, READONLY | ALONE, KEYS + SQL + OPTIONS)
            .keys(KeySpec.keyNum(1, "RO ACCESS"))
            .complexity("by its statement")
            .trait(CommandTrait.HAS_SIDE_EFFECTS)
            .summary("Read-only variant of TABLE.SQL.")
            .run(refusing((request, out) -> select(request, out, TableStages::parseSql))),
        row("TABLE.UPDATE", -6, "table", SINCE, WRITE | DENYOOM | ALONE)
            .syntax("key SET count column expression [column expression ...] [WHERE condition]")
            .keys(1, 1, 1, "RW ACCESS UPDATE")
            .complexity("O(N), N = rows; with an index, N = rows that have the value")
            .summary("Changes the rows of a table for which a condition is true.")
            .event("table.update")
            .run(refusing(changes::update)));
  }

  /** A command that reads tables, and writes only with INTO. */
  private static CommandDefinition.Builder querying(String name, int arity, String syntax) {
    return row(name, arity, "table", SINCE, WRITE | DENYOOM | ALONE)
        .syntax(KEYS + " [INTO destination]" + syntax + OPTIONS)
        .keys(KeySpec.keyNum(1, "RO ACCESS"))
        .keys(KeySpec.unknown("OW UPDATE"))
        .note("INTO: it stands behind the keys. A statement of SQL may change the first key")
        .keysBy(KeyFinders::into)
        .flagsBy(TableCommands::flagsOfQuery);
  }

  private static int flagsOfQuery(Arguments call) {
    return (KeyFinders.hasInto(call) ? WRITE | DENYOOM : READONLY) | MOVABLEKEYS | ALONE;
  }

  private static int flagsOfSql(Arguments call) {
    return switch (KeyFinders.sqlChange(call)) {
      case "" -> flagsOfQuery(call);
      case "delete", "drop" -> WRITE | MOVABLEKEYS | ALONE;
      default -> WRITE | DENYOOM | MOVABLEKEYS | ALONE;
    };
  }

  private CommandDefinition cursor() {
    CommandDefinition container =
        row("TABLE.CURSOR", -2, "table", SINCE, 0)
            .trait(CommandTrait.HAS_SIDE_EFFECTS)
            .summary("Reads results of queries bit by bit.")
            .container();
    CommandDefinition unused =
        container
            .sub("DEL", 4, SINCE, READONLY | ALONE, "key cursor")
            .keys(2, 2, 1, "RO ACCESS")
            .complexity("O(1)")
            .summary("Closes a cursor.")
            .run(refusing(this::deleteCursor));
    unused =
        container
            .sub("READ", -4, SINCE, READONLY | ALONE, "key cursor [COUNT rows]")
            .keys(2, 2, 1, "RO ACCESS")
            .complexity("O(N), N = rows returned")
            .summary("Returns the next rows of a query's result.")
            .run(refusing(this::readCursor));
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

  private static void info(Request request, RespWriter out) {
    TableValue value = TableAccess.read(request, 1);
    Table table = value.version();
    out.map(7);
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
  }

  /** Reads the stages that begin at an argument. */
  private interface Parser {
    TableStages parse(Request request, int at);
  }

  private void sql(Request request, RespWriter out) {
    if (KeyFinders.sqlChange(request).isEmpty()) {
      query(request, out, TableStages::parseSql);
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
    boolean resp3 = out.isResp3();
    TableStages stages = parser.parse(request, 2 + keys);
    Inputs inputs = inputs(request, keys);
    if (keys == 0 && stages.cursorRows() > 0) {
      throw TableException.invalid("a cursor belongs to a key: name any table, or use INTO");
    }
    if (isAnsweredAtOnce(inputs, stages, out)) {
      return;
    }
    Owner owner = Owner.of(request, 2);
    long now = request.now();
    plan(
        request,
        inputs,
        stages,
        (plan, query) -> {
          Result result = tables.gpu().execute(plan, query, stages.device());
          RespWriter reply = reply(resp3);
          if (stages.cursorRows() == 0) {
            TableReplies.write(result, stages.format(), query, reply);
          } else {
            Cursor cursor = new Cursor(owner, result, stages.format(), 0, keep(query));
            read(cursor, 0, stages.cursorRows(), query, reply, now);
          }
          return reply;
        },
        (again, to, reply) -> TableReplies.copy(reply, to));
  }

  /**
   * Answers a query that takes microseconds, because an index finds its few rows, on the thread
   * that asks: another one would take longer to wake up. False: the query is of another kind.
   */
  private boolean isAnsweredAtOnce(Inputs inputs, TableStages stages, RespWriter out) {
    if (stages.device() == GpuEngine.Choice.GPU || stages.cursorRows() > 0) {
      return false;
    }
    Query query = tables.queryOnOneThread(stages.timeoutMillis(), AT_ONCE_BYTES_MAX);
    try {
      Map<String, Plan> scans = inputs.scans();
      Plan plan = stages.planIfShort(scans, query);
      Result result = plan == null ? null : CpuEngine.executeFew(plan, query);
      if (result == null) {
        return false;
      }
      RespWriter reply = reply(out.isResp3());
      TableReplies.write(result, stages.format(), query, reply);
      TableReplies.copy(reply, out);
      return true;
    } catch (TableException e) {
      if (e.reason() != TableException.Reason.MEMORY
          && e.reason() != TableException.Reason.TIMEOUT) {
        throw e;
      }
      return false;
    } finally {
      query.memory().releaseAll();
    }
  }

  /** Counts what a query has in use as memory that outlives it. */
  private MemoryTracker keep(Query query) {
    long bytes = query.memory().used();
    query.memory().releaseAll();
    MemoryTracker memory = tables.memory();
    memory.take(bytes);
    return memory;
  }

  /** A query whose result becomes a table. */
  private void store(Request request, int keys, Parser parser) {
    int into = 3 + keys;
    if (into == request.argc()) {
      throw new CommandError(Errors.SYNTAX);
    }
    TableStages stages = parser.parse(request, into + 1);
    if (stages.hasReplyOptions()) {
      throw TableException.invalid("FORMAT and WITHCURSOR don't go with INTO");
    }
    Inputs inputs = inputs(request, keys);
    plan(
        request,
        inputs,
        stages,
        (plan, query) -> {
          Result result = tables.gpu().execute(plan, query, stages.device());
          return TableChanges.table(result, query);
        },
        (again, to, stored) -> {
          TableChanges.checkUnchanged(
              again, into, inputs.tables.get(TableArguments.tableName(again, into)));
          TableChanges.store(again, into, stored, false);
          to.integer(stored.rows());
        });
  }

  private static RespWriter reply(boolean resp3) {
    RespWriter reply = new RespWriter();
    reply.setResp3(resp3);
    return reply;
  }

  /**
   * Replies the next rows of a cursor and its number, which is 0 when there are no more.
   *
   * @param id 0: it has no number yet
   */
  private void read(Cursor cursor, long id, long rows, Query query, RespWriter out, long now) {
    long end = cursor.next() + rows;
    boolean isKept = false;
    try {
      out.array(2);
      TableReplies.write(cursor.result().slice(cursor.next(), rows), cursor.format(), query, out);
      if (end >= cursor.result().rows()) {
        out.integer(0);
        return;
      }
      if (id == 0) {
        out.integer(tables.cursors.open(cursor.at(end), now));
      } else {
        tables.cursors.keep(id, cursor.at(end), now);
        out.integer(id);
      }
      isKept = true;
    } finally {
      if (!isKept) {
        cursor.memory().releaseAll();
      }
    }
  }

  private void readCursor(Request request, RespWriter out) {
    boolean hasCount = request.argc() == 6 && request.is(4, "count");
    if (request.argc() > 4 && !hasCount) {
      throw new CommandError(Errors.SYNTAX);
    }
    boolean resp3 = out.isResp3();
    long id = TableArguments.number(request, 3, 1, Long.MAX_VALUE);
    long rows = hasCount ? TableArguments.number(request, 5, 1, Integer.MAX_VALUE) : CURSOR_ROWS;
    Owner owner = Owner.of(request, 2);
    long now = request.now();
    Query query = tables.query(TableChanges.MILLIS_MAX);
    TableAccess.await(
        tables,
        request,
        query,
        () -> {
          RespWriter reply = reply(resp3);
          read(tables.cursors.take(id, owner, now), id, rows, query, reply, now);
          return reply;
        },
        (again, to, reply) -> TableReplies.copy(reply, to));
  }

  private void deleteCursor(Request request, RespWriter out) {
    long id = TableArguments.number(request, 3, 1, Long.MAX_VALUE);
    tables.cursors.take(id, Owner.of(request, 2), request.now()).memory().releaseAll();
    out.ok();
  }

  private void explain(Request request, RespWriter out) {
    int keys = (int) TableArguments.number(request, 1, 0, request.argc() - 2);
    TableStages stages = TableStages.parse(request, 2 + keys);
    Inputs inputs = inputs(request, keys);
    plan(
        request,
        inputs,
        stages,
        (plan, query) -> {
          String device = tables.gpu().explain(plan, query, stages.device());
          return Bytes.utf8(Explain.explain(Optimizer.optimize(plan)) + device + "\n");
        },
        (again, to, text) -> to.bulk(text));
  }

  /** Makes something of a plan, on a thread for queries. */
  private interface Answer<T> {
    T of(Plan plan, Query query);
  }

  /** The tables that a command names, in the order of their keys. */
  private record Inputs(Map<String, TableValue> tables) {
    Map<String, Plan> scans() {
      Map<String, Plan> scans = new LinkedHashMap<>();
      tables.forEach((key, stored) -> scans.put(key, new Plan.Scan(key, stored.version())));
      return scans;
    }
  }

  private Inputs inputs(Request request, int keys) {
    Map<String, TableValue> tables = new LinkedHashMap<>();
    for (int i = 2; i < 2 + keys; i++) {
      TableValue stored = TableAccess.read(request, i);
      tables.put(TableArguments.tableName(request, i), stored);
    }
    return new Inputs(tables);
  }

  /** Finishes a command with what is made of its stages. */
  private <T> void plan(
      Request request,
      Inputs inputs,
      TableStages stages,
      Answer<T> answer,
      TableAccess.Finish<T> finish) {
    long millisMax = request.settings().get(TableModule.TABLE_QUERY_TIMEOUT_MAX);
    Query query = tables.query(Math.min(stages.timeoutMillis(), millisMax));
    TableAccess.await(
        tables, request, query, () -> answer.of(stages.plan(inputs.scans(), query), query), finish);
  }
}
