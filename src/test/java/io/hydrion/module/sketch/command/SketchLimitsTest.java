package io.hydrion.module.sketch.command;

import static org.assertj.core.api.Assertions.assertThat;

import io.hydrion.Hydrion;
import io.hydrion.HydrionClient;
import io.hydrion.testing.CommandTest;
import io.hydrion.testing.Integration;
import io.hydrion.testing.RandomSketches;
import io.hydrion.testing.StoreServers;
import io.hydrion.testing.TestEffort;
import java.util.ArrayList;
import java.util.List;
import java.util.Random;
import java.util.stream.IntStream;
import org.junit.jupiter.api.Test;

/** Tests sketches under memory, CPU and ACL limits, and with hostile input. */
class SketchLimitsTest extends StoreServers {
  private static final String TOO_MUCH = "-" + SketchAccess.TOO_MUCH_WORK;

  @Test
  void valueThatCannotFit_isRefused_andEvictsNothing() {
    HydrionClient client = start("a", "maxmemory 20mb", "maxmemory-policy allkeys-lru").client();
    check(client, "SET other x", "OK");
    for (String command :
        List.of(
            "BF.RESERVE k 1e-300 1073741824",
            "BF.INSERT k CAPACITY 100000000 ITEMS x",
            "CF.RESERVE k 1073741824",
            "CMS.INITBYDIM k 1000000000 1000000000",
            "CMS.INITBYPROB k 1e-7 0.1",
            "TOPK.RESERVE k 1000000",
            "TOPK.RESERVE k 1 4294967295 4294967295 1")) {
      check(client, command, OOM);
    }
    check(client, "KEYS *", List.of("other"));
  }

  @Test
  void valueThatIsLargerThanItsStore_isRefused() {
    Hydrion server = start("a");
    run(server.client(), "STORE.CREATE s MAXMEMORY 2mb");
    assertThat(run(in(server, "s"), "CF.RESERVE k 4000000"))
        .asString()
        .contains("larger than the MAXMEMORY");
  }

  @Test
  void shortItemsOfATopK_countTowardsItsStore() {
    Hydrion server = start("a");
    run(server.client(), "STORE.CREATE s MAXMEMORY 1mb POLICY noeviction");
    HydrionClient client = in(server, "s");
    check(client, "TOPK.RESERVE k 2000 5000 2 0.9", "OK");
    StringBuilder add = new StringBuilder("TOPK.ADD k");
    IntStream.range(0, 950).forEach(i -> add.append(" %01000d".formatted(i)));
    assertThat(((List<?>) run(client, add.toString())).getLast())
        .asString()
        .contains("larger than the MAXMEMORY");
  }

  @Test
  void growth_counts_andLeadsToEviction() {
    HydrionClient client = start("a", "maxmemory 12mb", "maxmemory-policy allkeys-lru").client();
    for (int i = 0; i < 30; i++) {
      check(client, "CF.RESERVE " + i + " 32 EXPANSION 32768", "OK");
      run(client, "CF.INSERT " + i + " ITEMS x x x x x");
    }
    assertThat((Long) run(client, "DBSIZE")).isBetween(4L, 12L);
  }

  @Test
  void batchThatCannotGrow_logsOnlyWhatItHasAdded() {
    HydrionClient client = start("a", "maxmemory 20mb", "appendonly yes").client();
    check(client, "CF.RESERVE k 1024 BUCKETSIZE 1 EXPANSION 32768", "OK");
    check(client, "CF.INSERT k ITEMS x x x y", List.of(1L, 1L, OOM));
    check(client, "CF.ADD k x", OOM);
    Object digest = run(client, "DEBUG DIGEST");
    check(client, "DEBUG LOADAOF", "OK");
    check(client, "DEBUG DIGEST", digest);
  }

  @Test
  void workOutOfProportion_isRefused() {
    HydrionClient client = start("a").client();
    String item = "x".repeat(100_000);
    check(client, "CMS.INITBYDIM cms 1 100000", "OK");
    check(client, "CMS.INCRBY cms a 1 " + item + " 1", TOO_MUCH);
    check(client, "CMS.QUERY cms" + " a".repeat(1000), TOO_MUCH);
    check(client, "CMS.QUERY cms a", List.of(0L));
    check(client, "TOPK.RESERVE topk 1 1 100000 1", "OK");
    check(client, "TOPK.INCRBY topk a 100000", List.of(TOO_MUCH));
    check(client, "TOPK.COUNT topk " + item, TOO_MUCH);
    check(client, "CF.RESERVE cf 510 BUCKETSIZE 255 MAXITERATIONS 65535 EXPANSION 0", "OK");
    assertThat(((List<?>) run(client, "CF.INSERT cf ITEMS" + " x".repeat(9000))).getLast())
        .isEqualTo(TOO_MUCH);
    check(client, "TDIGEST.CREATE td COMPRESSION 10000000", "OK");
    check(client, "TDIGEST.ADD td" + " 1".repeat(20_000), "OK");
    check(client, "TDIGEST.CDF td" + " 2".repeat(20_000), TOO_MUCH);
    check(client, "TDIGEST.MERGE td 1000" + " td".repeat(1000), TOO_MUCH);
  }

  @Test
  void sketchesThatCannotGoOn_saySo_andStillLoad() {
    HydrionClient client = start("a").client();
    check(client, "BF.RESERVE bf 1e-322 1 EXPANSION 1", "OK");
    assertThat(run(client, "BF.MADD bf 1 2 3 4 5 6 7 8 9"))
        .asString()
        .contains("problem inserting");
    check(client, "TDIGEST.CREATE td", "OK");
    check(client, "TDIGEST.ADD td 1 2", "OK");
    IntStream.range(0, 52).forEach(i -> check(client, "TDIGEST.MERGE td 1 td", "OK"));
    check(client, "TDIGEST.ADD td 1", "-ERR T-Digest: overflow detected");
    check(client, "DEBUG RELOAD", "OK");
  }

  @Integration
  @Test
  void damagedPayloadsAndHeaders_areRefused_orGiveValuesThatWorkAndLoad() {
    HydrionClient client = start("a", "maxmemory 8mb").client();
    check(client, "DEBUG SET-SKIP-CHECKSUM-VALIDATION 1", "OK");
    RandomSketches commands = new RandomSketches(2).create(client);
    commands.run(client, 150);
    List<List<String>> loads = new ArrayList<>();
    RandomSketches.KEYS.forEach(
        key -> loads.add(List.of("RESTORE", key, "0", (String) run(client, "DUMP " + key))));
    for (String family : List.of("bf", "cf")) {
      List<?> header = (List<?>) run(client, family + ".SCANDUMP {a}" + family + " 0");
      loads.add(List.of(family + ".LOADCHUNK", "{a}" + family, "1", (String) header.get(1)));
    }
    Random random = new Random(2);
    int accepted = 0;
    int rounds = TestEffort.times(700);
    for (int round = 0; round < rounds; round++) {
      String[] load = loads.get(round % loads.size()).toArray(String[]::new);
      char[] data = load[3].toCharArray();
      int at = random.nextInt(random.nextBoolean() ? data.length : Math.min(data.length, 60));
      data[at] = (char) (random.nextBoolean() ? random.nextInt(256) : random.nextInt(2) * 255);
      load[3] = new String(data);
      run(client, "FLUSHALL");
      String reply = (String) CommandTest.run(client, load);
      assertThat(reply).doesNotContain("internal error");
      if (reply.equals("OK")) {
        accepted++;
        assertThat(commands.run(client, 40).toString()).doesNotContain("internal error");
        assertThat(
                CommandTest.run(
                    client, "RESTORE", "again", "0", (String) run(client, "DUMP " + load[1])))
            .isIn("OK", OOM);
      }
    }
    assertThat(accepted).isBetween(rounds / 10, rounds * 9 / 10);
  }

  @Test
  void permissions_coverCategories_andTheSourcesOfMerges() {
    HydrionClient client = start("a").newClient();
    check(client, "ACL SETUSER u on nopass ~own* +@bloom +@cms +@tdigest", "OK");
    check(client, "AUTH u x", "OK");
    check(client, "BF.ADD own x", 1L);
    for (String command :
        List.of("CF.ADD own2 x", "CMS.MERGE own2 1 other", "TDIGEST.MERGE own2 1 other")) {
      assertThat(run(client, command)).asString().startsWith("-NOPERM");
    }
  }
}
