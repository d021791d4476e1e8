package io.hydrion;

import static java.util.stream.Collectors.joining;
import static org.assertj.core.api.Assertions.assertThat;
import static org.assertj.core.api.Assertions.assertThatCode;
import static org.assertj.core.api.Assertions.assertThatThrownBy;

import io.hydrion.testing.TestSocket;
import io.hydrion.util.Bytes;
import java.io.IOException;
import java.util.ArrayList;
import java.util.HexFormat;
import java.util.List;
import java.util.Random;
import java.util.function.Function;
import java.util.stream.IntStream;
import org.assertj.core.api.ThrowableAssert.ThrowingCallable;
import org.junit.jupiter.api.Test;
import org.junit.jupiter.params.ParameterizedTest;
import org.junit.jupiter.params.provider.CsvSource;
import org.junit.jupiter.params.provider.ValueSource;
import redis.clients.jedis.Pipeline;
import redis.clients.jedis.exceptions.JedisDataException;

/** Tests tables, JSON documents and probabilistic filters on a server whose heap is nearly full. */
@SuppressWarnings("deprecation") // Jedis deprecates SETEX
class FullCacheObjectsTest extends FullCacheFixture {
  @Test
  void tableThatDecodesToMoreThanTheHeap_isOptimizedAndDeletedFrom() throws IOException {
    start(true, "");
    table("CREATE", "t", "SCHEMA", "1", "id", "I64");
    table("LOAD", "t", "FORMAT", "CSV", "id" + "\n1\n1\n2".repeat(2000));
    table("ALTER", "t", "ADD", "s", "TEXT", "DEFAULT", "x".repeat(200_000));
    table("OPTIMIZE", "t");
    assertThat(table("DELETE", "t", "WHERE", "id = 1")).isEqualTo(4000L);
    assertThat(table("DELETE", "t", "WHERE", "id = 2")).isEqualTo(2000L);
  }

  @Test
  void manySortedCursors_onAFullCache_areRefused() throws IOException {
    start(true, "--maxmemory 100mb --maxmemory-policy allkeys-lru");
    write(110 * MB, 10_000);
    table("CREATE", "t", "SCHEMA", "2", "id", "I64", "s", "TEXT");
    StringBuilder csv = new StringBuilder("id,s");
    for (int i = 0; i < 200_000; i++) {
      csv.append('\n').append(i).append(',').append("%032x".formatted(i * 0x9e3779b97f4a7c15L));
    }
    table("LOAD", "t", "FORMAT", "CSV", csv.toString());
    List<TestSocket> clients = new ArrayList<>();
    for (int i = 0; i < 100; i++) {
      clients.add(new TestSocket(port));
      clients.getLast().send("TABLE.QUERY 1 t SORTBY 1 s WITHCURSOR COUNT 1".split(" "));
    }
    List<String> replies = new ArrayList<>();
    for (TestSocket each : clients) {
      try (each) {
        replies.add(String.valueOf(each.read()));
      }
    }
    assertThat(replies).anyMatch(reply -> reply.contains("OOM"));
  }

  @Test
  void tableWithOneLongValueAmongDeletedRows_isSaved() throws IOException {
    start(true, "");
    table("CREATE", "t", "SCHEMA", "2", "id", "I64", "s", "TEXT");
    table("LOAD", "t", "FORMAT", "CSV", "id,s\n0," + "x".repeat(MB) + "\n1,y".repeat(20_000));
    table("DELETE", "t", "WHERE", "id = 1");
    assertThat(client.save()).isEqualTo("OK");
  }

  @ParameterizedTest
  @ValueSource(strings = {"no", "yes"})
  void updateOfAWholeTable_worksOrIsRefused_atEverySize(String isLogged) throws IOException {
    start(true, "--appendonly " + isLogged);
    table("CREATE", "t", "SCHEMA", "3", "id", "I64", "v", "I64", "s", "TEXT");
    StringBuilder csv = new StringBuilder("id,v,s");
    for (int i = 0; i < 100_000; i++) {
      csv.append('\n').append(i).append(",0,").append("x".repeat(100)).append(i);
    }
    int refused = 0;
    for (int i = 0; i < 12 && refused < 3; i++) {
      try {
        table("LOAD", "t", "FORMAT", "CSV", csv.toString());
        table("UPDATE", "t", "SET", "1", "v", "1");
      } catch (JedisDataException e) {
        assertThat(e).hasMessageStartingWith("OOM");
        refused++;
      }
    }
    assertThat(refused).isPositive();
  }

  @Test
  void tableBeyondMaxmemory_isRefused_andCostsNoKeys() throws IOException {
    start(true, "--maxmemory-policy allkeys-lru");
    table("CREATE", "t", "SCHEMA", "1", "id", "I64");
    table("INDEX", "t", "id");
    String rows = "id" + "\n1".repeat(1_000_000);
    table("LOAD", "t", "FORMAT", "CSV", rows);
    byte[] payload = client.dump("t");
    client.del("t");
    client.configSet("maxmemory", "16mb");
    client.set("other", "1");
    table("CREATE", "t", "SCHEMA", "1", "id", "I64");
    table("INDEX", "t", "id");

    assertThatThrownBy(() -> client.restore("u", 0, payload)).hasMessageStartingWith("OOM");
    assertThatThrownBy(() -> table("LOAD", "t", "FORMAT", "CSV", rows))
        .hasMessageStartingWith("OOM");
    assertThatThrownBy(() -> table("LOAD", "t", "FORMAT", "CSV", rows, "REPLACE"))
        .hasMessageStartingWith("OOM");
    assertThat(client.get("other")).isEqualTo("1");
  }

  @Test
  void loadThatCannotFit_leavesMostKeys() throws IOException {
    start(true, "--maxmemory 100% --maxmemory-policy allkeys-lru");
    Random random = new Random(1);
    byte[] text = new byte[5000];
    while (info("evicted_keys") == 0) {
      try (Pipeline pipeline = client.pipelined()) {
        for (int i = 0; i < 500; i++) {
          random.nextBytes(text);
          pipeline.hset("h" + keys++, "text", HexFormat.of().formatHex(text));
        }
      }
    }
    long before = client.dbSize();
    assertThatThrownBy(() -> table("LOAD", "t", "FROM", "HASHES", "*"))
        .hasMessageStartingWith("OOM");
    assertThat(client.dbSize()).isGreaterThan(before / 4 * 3);
  }

  @Test
  void tableWrites_inACacheThatFillsTheHeap_evict() throws IOException {
    start(
        true,
        "--maxmemory 100% --maxmemory-policy volatile-random --appendonly yes"
            + " --auto-aof-rewrite-percentage 0 --work-memory 100mb");
    table("CREATE", "t", "SCHEMA", "2", "id", "I64", "s", "TEXT");
    StringBuilder csv = new StringBuilder("id,s");
    List<String> insert = new ArrayList<>(words("INSERT t ROWS 4000"));
    byte[] text = new byte[500];
    Random random = new Random(1);
    for (int i = 0; i < 12_000; i++) {
      random.nextBytes(text);
      csv.append('\n').append(i).append(',').append(HexFormat.of().formatHex(text));
      if (i < 4000) {
        insert.addAll(List.of("" + i, HexFormat.of().formatHex(text)));
      }
    }
    for (List<String> command :
        List.of(
            List.of("LOAD", "t", "FORMAT", "CSV", csv.toString()),
            List.of("UPDATE", "t", "SET", "1", "id", "id + 1", "WHERE", "id < 6000"),
            List.of("SQL", "1", "t", "INTO", "u", "SELECT * FROM t WHERE id < 6000"),
            insert)) {
      while (info("used_memory") < info("maxmemory_effective") / 100 * 97) {
        try (Pipeline pipeline = client.pipelined()) {
          for (int i = 0; i < 100; i++) {
            pipeline.setex(key(keys++), 1000, value(0, 50_000));
          }
        }
      }
      assertThatCode(() -> table(command.toArray(String[]::new)))
          .as(command.getFirst())
          .doesNotThrowAnyException();
      assertThat(info("used_memory_dataset")).isGreaterThan(MAXMEMORY / 3);
    }
    assertThat(table("DELETE", "t", "WHERE", "id >= 0")).isEqualTo(16_000L);
  }

  /**
   * Tries TABLE.LOAD with many sizes, because the largest load that is accepted leaves the least
   * memory for temporary copies.
   */
  @ParameterizedTest
  @CsvSource({"1, 1", "1, 12000", "1000, 40"})
  void tableLoadsOfEverySize_intoAFullHeap_succeedOrAreRefused(int columns, int rows)
      throws IOException {
    start(true, "--maxmemory 100%");
    List<String> names = IntStream.range(0, columns).mapToObj(i -> "c" + i).toList();
    List<String> create = new ArrayList<>(words("CREATE t SCHEMA " + columns));
    names.forEach(name -> create.addAll(List.of(name, "TEXT")));
    table(create.toArray(String[]::new));
    write((int) (info("maxmemory_effective") - 24 * MB), 50_000);
    int loaded = 0;
    for (int megabytes = 4; megabytes <= 22; megabytes += 2) {
      StringBuilder csv = new StringBuilder(String.join(",", names));
      String text = "x".repeat(megabytes * MB / columns / rows);
      for (int i = 0; i < columns * rows; i++) {
        csv.append(i % columns == 0 ? '\n' : ',').append(i).append(text);
      }
      try {
        assertThat(table("LOAD", "t", "FORMAT", "CSV", csv.toString())).isEqualTo((long) rows);
        loaded++;
        table("DELETE", "t", "WHERE", "TRUE");
      } catch (JedisDataException e) {
        assertThat(e).hasMessageStartingWith("OOM");
      }
    }
    assertThat(loaded).isPositive();
  }

  @Test
  void tableThatFillsTheServer_canBeShrunk() throws IOException {
    start(true, "--maxmemory 100mb");
    table("CREATE", "t", "SCHEMA", "2", "id", "I64", "s", "TEXT");
    StringBuilder csv = new StringBuilder("id,s");
    for (int i = 0; i < 40_000; i++) {
      csv.append('\n').append(i).append(',').append("x".repeat(100)).append(i);
    }
    ThrowingCallable fill =
        () -> {
          for (int i = 0; i < 100; i++) {
            table("LOAD", "t", "FORMAT", "CSV", csv.toString());
          }
        };
    table("INDEX", "t", "id");
    assertThatThrownBy(fill).hasMessageStartingWith("OOM");
    table("INDEX", "t", "id", "DROP");
    assertThatThrownBy(fill).hasMessageStartingWith("OOM");
    assertThatThrownBy(() -> table("INDEX", "t", "id")).hasMessageStartingWith("OOM");
    long deleted = (Long) table("DELETE", "t", "WHERE", "id < 30000");
    table("OPTIMIZE", "t");
    assertThat(client.memoryUsage("t")).isLessThan(30L * MB);
    assertThat(table("DELETE", "t", "WHERE", "id >= 30000")).isEqualTo(deleted / 3);
    assertThat(client.memoryUsage("t")).isLessThan(10_000);
  }

  @ParameterizedTest
  @CsvSource({
    "BF.RESERVE f 0.01 1000 EXPANSION 20000, BF.MADD f",
    "CF.RESERVE f 1024 EXPANSION 32768, CF.INSERT f ITEMS"
  })
  void filterThatGrowsWithinACommand_evicts_andIsReplayed(String create, String add)
      throws Exception {
    String options = "--maxmemory 100% --maxmemory-policy volatile-random " + LOGGED;
    start(true, options);
    String command = add + IntStream.range(0, 1500).mapToObj(i -> " " + i).collect(joining());
    for (Function<String, Object> caller :
        List.<Function<String, Object>>of(this::call, this::callInTransaction)) {
      client.del("f");
      call(create);
      fill();
      assertThat((List<?>) caller.apply(command)).hasSize(1500).hasOnlyElementsOfType(Long.class);
      assertThat(info("used_memory_dataset")).isGreaterThan(MAXMEMORY / 10 * 9);
    }
    client.configSet("maxmemory-policy", "noeviction");
    String digest = digest();
    restart(LOGGED);
    assertThat(digest()).isEqualTo(digest);
  }

  @Test
  void objectsThatAreCreatedInATransaction_evict() throws IOException {
    start(true, "--maxmemory 100% --maxmemory-policy volatile-random");
    for (String command : List.of("BF.RESERVE k 0.01 20000000", "CMS.INITBYDIM k 2000000 4")) {
      client.del("k");
      fill();
      assertThat(callInTransaction(command)).isEqualTo(Bytes.of("OK"));
      assertThat(info("used_memory_dataset")).isGreaterThan(MAXMEMORY / 10 * 9);
    }
  }

  @Test
  void jsonPathsWithAMillionMatches_work_andLeaveMostKeys() throws IOException {
    start(true, "--maxmemory 100% --maxmemory-policy volatile-random");
    call("JSON.SET k $ [" + "1,".repeat(1_000_000) + "1]");
    for (String command :
        List.of("NUMINCRBY k $[*] 1", "SET k $[*] [7]", "ARRPOP k $[*]", "DEL k $[1:]")) {
      fill();
      call("JSON." + command);
      assertThat(info("used_memory_dataset")).as(command).isGreaterThan(MAXMEMORY / 4 * 3);
    }
    assertThat(call("JSON.GET k")).isEqualTo(Bytes.of("[[]]"));
  }
}
