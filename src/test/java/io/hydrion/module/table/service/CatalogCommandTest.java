package io.hydrion.module.table.service;

import static org.assertj.core.api.Assertions.assertThat;
import static org.assertj.core.api.Assertions.assertThatThrownBy;

import io.hydrion.Hydrion;
import io.hydrion.HydrionClient;
import io.hydrion.TestServers;
import io.hydrion.memory.Budget;
import io.hydrion.memory.BudgetException;
import io.hydrion.memory.NoMemoryException;
import io.hydrion.module.table.catalog.CatalogCall;
import io.hydrion.module.table.catalog.CatalogContents;
import io.hydrion.module.table.catalog.CatalogContents.Attribute;
import io.hydrion.module.table.catalog.CatalogContents.Relation;
import io.hydrion.module.table.catalog.CatalogQuery;
import io.hydrion.module.table.data.SqlState;
import io.hydrion.module.table.data.TableException;
import io.hydrion.module.table.sql.text.SqlLexer;
import io.hydrion.module.table.sql.text.SqlToken;
import io.hydrion.store.Keyspace;
import io.hydrion.testing.CommandTest;
import io.hydrion.testing.Integration;
import io.hydrion.testing.StoreServers;
import io.hydrion.testing.TestEffort;
import io.hydrion.testing.TestSeed;
import io.hydrion.util.Slots;
import io.hydrion.util.time.Clock;
import java.io.IOException;
import java.nio.charset.StandardCharsets;
import java.nio.file.Files;
import java.nio.file.Path;
import java.time.Instant;
import java.util.ArrayList;
import java.util.List;
import java.util.Map;
import java.util.Random;
import java.util.stream.IntStream;
import java.util.stream.Stream;
import org.assertj.core.api.SoftAssertions;
import org.junit.jupiter.api.BeforeEach;
import org.junit.jupiter.api.Test;

/** Tests queries on the system catalogs, and the listing of tables behind them. */
class CatalogCommandTest extends StoreServers {
  private static final String TABLES = "SELECT table_name FROM information_schema.tables";

  private Hydrion server;
  private HydrionClient client;

  @BeforeEach
  void startServer() {
    server = start("server");
    client = server.client();
    check(
        client,
        "TABLE.CREATE trips SCHEMA 10 b BOOL NULL i I32 l I64 NULL f F32 NULL d F64 NULL n"
            + " DECIMAL(12,2) NULL day DATE NULL ts TIMESTAMP NULL t TEXT NULL y BYTES NULL",
        "OK");
    run(client, "TABLE.INDEX trips i");
    create("Sales:1");
  }

  private void create(String key) {
    check(client, "TABLE.CREATE " + key + " SCHEMA 1 a I32 NULL", "OK");
  }

  private Object call(String... arguments) {
    return CommandTest.run(
        client,
        Stream.concat(Stream.of("TABLE.CATALOG"), Stream.of(arguments)).toArray(String[]::new));
  }

  /** Returns the rows of a query, or its error. */
  private String rows(String... arguments) {
    Object reply = call(arguments);
    return String.valueOf(reply instanceof List<?> parts ? parts.get(2) : reply);
  }

  private static List<String> recordedLines() throws IOException {
    return Files.readAllLines(
            Path.of("src/test/resources/table/catalog-queries.txt"), StandardCharsets.ISO_8859_1)
        .stream()
        .filter(line -> !line.isEmpty() && !line.startsWith("#"))
        .toList();
  }

  @Test
  void queries_haveTheAnswersOfPostgres() throws IOException {
    List<String> lines = recordedLines();
    SoftAssertions softly = new SoftAssertions();
    for (int i = 0; i < lines.size(); i += 2) {
      Object reply = call(lines.get(i));
      String answer =
          reply instanceof List<?> parts
              ? parts.get(0) + " " + parts.get(2)
              : SqlState.codeOf(reply.toString());
      softly
          .assertThat(answer)
          .as("%s: %s", lines.get(i), reply)
          .isEqualTo(lines.get(i + 1).strip());
    }
    softly.assertAll();
  }

  @Test
  void everyCatalog_canBeRead() {
    List<?> names =
        (List<?>) ((List<?>) call("SELECT schema || '.' || name FROM hydrion.catalogs")).get(2);
    assertThat(names)
        .hasSizeGreaterThan(50)
        .allSatisfy(
            name ->
                assertThat(rows("SELECT * FROM " + ((List<?>) name).getFirst())).startsWith("["));
  }

  @Test
  void parameters_getTheirTypesFromTheQuery() {
    String query = "SELECT oid, $2 IS NULL AS b FROM pg_type WHERE oid = ANY ($1) LIMIT $3";
    assertThat(call(query, "TYPE", "0", "TYPE", "21", "DESCRIBE"))
        .hasToString("[[oid, b], [26, 16], [], [1028, 21, 20]]");
    assertThat(rows(query, "VALUE", "{16,17}", "NULL", "VALUE", "1")).isEqualTo("[[16, t]]");
    assertThat(rows(query, "NULL")).contains("needs 3 parameters");
  }

  @Test
  void listing_followsEveryWayInWhichKeysComeAndGo() {
    List.of("deleted", "overwritten", "expired", "moved", "renamed", "\377").forEach(this::create);
    List.of(
            "DEL deleted",
            "SET overwritten 1",
            "EXPIRE expired 1",
            "MOVE moved 1",
            "RENAME renamed new",
            "COPY new copy",
            "JSON.SET json $ 1")
        .forEach(command -> run(client, command));
    clock.advanceMillis(2000);
    String oid = rows("SELECT 'trips'::regclass::oid");
    assertThat(rows(TABLES)).isEqualTo("[[Sales:1], [copy], [new], [trips]]");
    run(client, "DEL copy new");
    check(client, "DEBUG RELOAD", "OK");
    assertThat(rows(TABLES)).isEqualTo("[[Sales:1], [trips]]");
    assertThat(rows("SELECT 'trips'::regclass::oid")).isEqualTo(oid);
    run(client, "SWAPDB 0 1");
    assertThat(rows(TABLES)).isEqualTo("[[moved]]");
    run(client, "FLUSHALL");
    assertThat(rows(TABLES)).isEqualTo("[]");
  }

  @Test
  @Integration
  void listing_findsTablesOnDisk() {
    Hydrion first = start("tier", "save 3600 1");
    client = first.client();
    script(client, "STORE.CREATE cold MAXMEMORY 1mb ENGINE disk; SELECT cold");
    IntStream.range(0, 100).forEach(i -> create("{a}" + i));
    first.close();
    client = in(start("tier", "save 3600 1"), "cold");
    IntStream.range(100, 200).forEach(i -> create("{a}" + i));
    assertThat(rows("SELECT count(*) FROM information_schema.columns")).isEqualTo("[[200]]");
  }

  @Test
  void directory_holdsNoOtherKeys_andForgetsDeletedTables() {
    run(client, "FLUSHALL");
    create("{a}kept");
    for (int i = 0; i < 300; i++) {
      create("{a}" + i);
      run(client, "SET {a}" + i + " 1");
    }
    Keyspace keyspace = TestServers.engine(server).context().keyspace();
    int slot = Slots.of(new byte[] {'a'}, 0, 1);
    keyspace.underLock(
        slot,
        () ->
            assertThat(
                    keyspace.shardOfSlot(slot).partition(0).directory(TableValue.TYPE).positions())
                .hasSizeLessThan(5));
    assertThat(rows(TABLES)).isEqualTo("[[{a}kept]]");
  }

  @Test
  void restrictedUser_seesOnlyWhatItMayQuery() {
    create("mine");
    create("blind");
    CommandTest.run(
        client,
        "ACL",
        "SETUSER",
        "u",
        "on",
        "nopass",
        "+@all",
        "~mine",
        "%R~trips",
        "%W~blind",
        "(~* +ttl +table.catalog)");
    check(client, "AUTH u x", "OK");
    assertThat(
            rows("SELECT tablename, user, has_table_privilege(tablename, 'insert') FROM pg_tables"))
        .isEqualTo("[[mine, u, t], [trips, u, f]]");
    assertThat(rows("SELECT to_regclass('blind'), count(*) FROM information_schema.columns"))
        .isEqualTo("[[null, 11]]");
    run(client, "ACL SETUSER u -table.sql_ro");
    assertThat(rows(TABLES)).startsWith("-NOPERM");
  }

  @Test
  void longSeries_isRefusedBeforeItIsBuilt() {
    assertThatThrownBy(
            () -> evaluate("SELECT generate_series(-2000000000, 2000000000)", new Budget(1 << 22)))
        .hasMessageContaining("too large");
  }

  @Test
  void deepQueries_areRefused() {
    for (String query :
        List.of(
            "SELECT " + "(".repeat(5000),
            "SELECT 1" + "+1".repeat(5000),
            "SELECT 1" + "::int".repeat(5000),
            "SELECT 1" + " UNION SELECT 1".repeat(2000),
            "SELECT 1 FROM pg_am" + ", pg_am".repeat(2000),
            "SELECT 1 FROM pg_am" + " JOIN pg_am".repeat(2000),
            "WITH a AS (SELECT 1)" + ", a AS (SELECT 1)".repeat(2000))) {
      assertThat(rows(query)).contains("nested too deeply");
    }
  }

  @Test
  @Integration
  void endlessQueries_endAtTheirBudget() {
    for (String query :
        List.of(
            "SELECT generate_series(1, 200000)",
            "WITH RECURSIVE r AS (SELECT 1 UNION ALL SELECT 1 FROM r) SELECT * FROM r",
            "SELECT true" + " IN (true, false)".repeat(60),
            "SELECT 1 FROM pg_type" + ", pg_type".repeat(9))) {
      assertThatThrownBy(() -> evaluate(query, new Budget(1 << 22)))
          .isInstanceOf(NoMemoryException.class);
    }
    Budget budget = new Budget(1 << 22, Clock.system());
    budget.setTimeoutNanos(200_000_000);
    assertThatThrownBy(
            () ->
                evaluate(
                    "SELECT 1 FROM pg_type" + ", pg_type".repeat(9) + " t WHERE t.oid < 0", budget))
        .isInstanceOf(BudgetException.class);
  }

  @Test
  @Integration
  void mutatedQueries_areAnsweredOrRefused() throws IOException {
    Random random = new Random(TestSeed.get());
    List<List<String>> queries =
        recordedLines().stream()
            .filter(line -> !line.startsWith(" "))
            .map(line -> SqlLexer.tokens(line).stream().map(SqlToken::text).toList())
            .toList();
    List<String> words = queries.stream().flatMap(List::stream).toList();
    for (int i = 0; i < TestEffort.times(10_000); i++) {
      List<String> query = new ArrayList<>(queries.get(random.nextInt(queries.size())));
      query.set(random.nextInt(query.size()), words.get(random.nextInt(words.size())));
      String text = String.join(" ", query).replaceAll("(?<=[<>!~|@]) (?=[<>=~|*])", "");
      try {
        evaluate(text, new Budget(1 << 22));
      } catch (TableException | NoMemoryException refused) {
        assertThat(refused.getMessage()).isNotBlank();
      } catch (RuntimeException e) {
        throw new AssertionError(text, e);
      }
    }
  }

  private static void evaluate(String query, Budget budget) {
    Relation table =
        new Relation(
            "trips",
            null,
            0,
            0,
            true,
            List.of(new Attribute("i", 23, -1, true, true, null)),
            List.of());
    new CatalogQuery(
            new CatalogCall(query, List.of(), List.of(), Map.of(), 1),
            new CatalogContents("u", Instant.EPOCH, List.of(), Map.of(), () -> List.of(table)),
            budget)
        .run();
  }
}
