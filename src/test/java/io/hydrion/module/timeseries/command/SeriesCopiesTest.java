package io.hydrion.module.timeseries.command;

import static org.assertj.core.api.Assertions.assertThat;

import io.hydrion.Hydrion;
import io.hydrion.HydrionClient;
import io.hydrion.execution.tier.TierDirectory;
import io.hydrion.persistence.rdb.ModuleItems;
import io.hydrion.persistence.rdb.RdbPayloads;
import io.hydrion.persistence.rdb.RdbWriter;
import io.hydrion.persistence.rdb.encoding.Crc64;
import io.hydrion.persistence.rdb.encoding.RdbOutput;
import io.hydrion.persistence.rdb.encoding.RdbString;
import io.hydrion.store.object.ModuleInput;
import io.hydrion.store.object.ModuleOutput;
import io.hydrion.testing.CommandTest;
import io.hydrion.testing.LogLines;
import io.hydrion.testing.TestSeed;
import io.hydrion.util.Bytes;
import io.hydrion.util.io.Disk;
import io.hydrion.util.io.FileDisk;
import java.io.ByteArrayOutputStream;
import java.io.IOException;
import java.io.InputStream;
import java.io.UncheckedIOException;
import java.nio.file.Files;
import java.util.Arrays;
import java.util.HexFormat;
import java.util.List;
import java.util.Map;
import java.util.SplittableRandom;
import java.util.TreeMap;
import org.junit.jupiter.api.Test;
import org.junit.jupiter.params.ParameterizedTest;
import org.junit.jupiter.params.provider.ValueSource;

/** Tests time series with Redis's RDB files, snapshots, replication and the disk tier. */
class SeriesCopiesTest extends SeriesServers {
  private static final int FOOT = 10;

  private void install(String resource) throws IOException {
    try (InputStream in = SeriesCopiesTest.class.getResourceAsStream(resource)) {
      byte[] file = in.readAllBytes();
      Files.write(Files.createDirectory(directory.resolve("redis")).resolve("dump.rdb"), file);
    }
  }

  /** Returns the serialized contents of each time series in a server's RDB snapshot, by key. */
  private Map<String, String> saved(String server) throws IOException {
    Map<String, String> saved = new TreeMap<>();
    RdbPayloads.Sink sink =
        new RdbPayloads.Sink() {
          @Override
          public void key(RdbPayloads.Key key) {
            key.readObject(
                in -> {
                  if (in.moduleName().equals("TSDB-TYPE")) {
                    saved.put(Bytes.string(key.name()), items(in));
                  }
                });
          }

          @Override
          public void function(byte[] code) {}

          @Override
          public void auxField(String name, RdbString value) {}
        };
    try (Disk.Input file = new FileDisk().open(directory.resolve(server).resolve("dump.rdb"))) {
      RdbPayloads.read(file, key -> true, sink);
    }
    return saved;
  }

  private static String items(ModuleInput in) {
    ByteArrayOutputStream bytes = new ByteArrayOutputStream();
    try {
      in.transferTo(ModuleOutput.to(bytes));
    } catch (IOException e) {
      throw new UncheckedIOException(e);
    }
    return in.version() + " " + HexFormat.of().formatHex(bytes.toByteArray());
  }

  @Test
  void fileOfRedis_isWhatTheSameCommandsGiveHere() throws IOException {
    install("/search/search-8.0.6.rdb");
    script(
        start("ours").client(),
        """
        TS.CREATE heat RETENTION 100000 LABELS room kitchen; TS.CREATE heat:avg
        TS.CREATERULE heat heat:avg AGGREGATION avg 1000
        TS.MADD heat 100 20.5 heat 600 21 heat 1100 21.25 heat 1700 19 heat 2300 19
        TS.ADD plain 5 1.5 ENCODING UNCOMPRESSED; SAVE
        """);
    Map<String, String> ours = saved("ours");
    Map<String, String> theirs = saved("redis");
    // Ignore the unused space of an uncompressed chunk, because Redis does not zero it.
    ours.compute("plain", (key, hex) -> hex.substring(0, hex.length() - 2 * 4080));
    theirs.compute("plain", (key, hex) -> hex.substring(0, hex.length() - 2 * 4080));
    assertThat(ours).hasSize(3).isEqualTo(theirs);

    script(
        start("redis", "save 3600 1").client(),
        """
        TS.MRANGE 1000 + FILTER room=kitchen => [[heat, [], [[1100, 21.25], [1700, 19], [2300, 19]]]]
        TS.MADD heat 2400 20 heat 3000 0; TS.RANGE heat:avg - + => [[0, 20.75], [1000, 20.125], [2000, 19.5]]
        TS.RANGE plain - + => [[5, 1.5]]
        """);
  }

  @Test
  void otherFileOfRedis_isSavedAgainAsItWas() throws IOException {
    install("/sketch/modules-8.0.6.rdb");
    Map<String, String> theirs = saved("redis");
    script(
        start("redis", "save 3600 1").client(),
        "TS.MRANGE - + FILTER k=v => [[ts, [], [[1000, 1.5], [2000, 2.5]]]]; SAVE");
    assertThat(saved("redis")).hasSize(1).isEqualTo(theirs);
  }

  private static Object restore(HydrionClient client, byte[] payload) {
    Bytes.putLong(payload, payload.length - 8, Crc64.update(0, payload, 0, payload.length - 8));
    return CommandTest.run(client, "RESTORE", "r", "0", Bytes.string(payload), "REPLACE");
  }

  @ParameterizedTest
  @ValueSource(strings = {"COMPRESSED", "UNCOMPRESSED"})
  void damagedPayload_isRefused_orGivesAWorkingSeries(String encoding) {
    HydrionClient client = start("a", "rdbcompression no").client();
    script(client, "TS.CREATE s CHUNK_SIZE 48 ENCODING " + encoding + " LABELS l v; TS.CREATE d");
    script(
        client,
        "TS.CREATERULE s d AGGREGATION twa 10; TS.MADD s 1 1 s 20 2.5 s 4000 -7 s 4001 1e9");
    byte[] dump = Bytes.of((String) run(client, "DUMP s"));
    assertThat(Bytes.string(dump)).doesNotContain("\5\1d");
    assertThat(restore(client, dump)).isEqualTo("OK");
    check(client, "TS.RANGE r - +", run(client, "TS.RANGE s - +"));
    script(client, "TS.QUERYINDEX l=v => [r, s]");
    int refused = 0;
    for (int at = 10; at < dump.length - FOOT; at++) {
      for (int b : new int[] {0x00, 0x3f, 0x81, 0xff}) {
        byte[] damaged = dump.clone();
        damaged[at] = (byte) b;
        Object reply = restore(client, damaged);
        if (reply.equals("OK")) {
          script(client, "TS.RANGE r - + AGGREGATION twa 7; DUMP r; TS.DEL r 2 20");
        } else {
          assertThat(reply).isEqualTo("-ERR Bad data format");
          refused++;
        }
      }
    }
    assertThat(refused).isGreaterThan(dump.length);
  }

  /**
   * Builds a serialized time series with the given counts and state. The parameters are in the
   * order in which the loader reads them.
   */
  private static byte[] payload(long labels, long rules, long bucket, long chunks, long samples) {
    Object[] items = {
      "k",
      0L,
      4096L,
      2L,
      0L,
      0.0,
      0L,
      1L,
      0L,
      0L,
      0.0,
      labels,
      "l",
      "v",
      rules,
      "d",
      bucket,
      0L,
      3L,
      -1L,
      0.0,
      chunks,
      8L,
      samples,
      64L,
      0L,
      5L,
      0L,
      0L,
      0L,
      0L,
      0L,
      "\5\0\0\0\0\0\0\0"
    };
    return dump(8, items);
  }

  private static byte[] dump(int version, Object... items) {
    RdbOutput out = new RdbOutput(false);
    out.bytes(Bytes.of("\7\201M \301\3716\17\20"), 0, 9);
    out.u8(version);
    ModuleItems.write(out, items);
    out.length(0);
    RdbWriter.endPayload(out, RdbWriter.VERSION);
    return Arrays.copyOf(out.array(), out.size());
  }

  @Test
  void seriesOfRedis86_loads_andItsRuleKnowsWhetherTheOpenBucketIsEmpty() {
    HydrionClient client = start("a").client();
    for (int hasSamples = 0; hasSamples <= 1; hasSamples++) {
      script(client, "FLUSHALL; TS.CREATE r; TS.CREATE d; TS.CREATERULE r d AGGREGATION sum 10");
      List<Object> settings = List.of("r", 0, 4096, 2, 0, 0.0, 0, 1, 0, 0, 0.0, 0);
      List<Object> rule = List.of("d", 10, 0, 3, 0, hasSamples, 2.5);
      List<Object> chunk = List.of(8, 3, 64, 0, 5, 0, 0, 0, 0, 0, "\5\0\0\0\0\0\0\0");
      assertThat(restore(client, dump(9, settings, 1, rule, 1, chunk))).isEqualTo("OK");
      script(client, "TS.ADD r 10 1; TS.GET d => " + (hasSamples == 1 ? "[0, 2.5]" : "[]"));
    }
  }

  @Test
  void countsInAPayload_areNotTrusted() {
    HydrionClient client = start("a").client();
    script(client, "TS.CREATE d");
    assertThat(restore(client, payload(1, 1, 10, 1, 3))).isEqualTo("OK");
    script(
        client, "TS.RANGE r - + => [[5, 0], [6, 0], [7, 0]]; TS.MADD r 8 1 r 99 1; TS.GET d => []");
    for (long huge : new long[] {Integer.MAX_VALUE, Long.MAX_VALUE, -1}) {
      for (byte[] payload :
          List.of(
              payload(huge, 1, 10, 1, 3),
              payload(1, huge, 10, 1, 3),
              payload(1, 1, 0, 1, 3),
              payload(1, 1, 10, huge, 3),
              payload(1, 1, 10, 1, huge))) {
        assertThat(restore(client, payload)).isEqualTo("-ERR Bad data format");
      }
    }
  }

  @Test
  void replica_staysEqual_withOtherDefaultsAndALaterClock() {
    Hydrion primary = start("a", "shards 64");
    HydrionClient client = primary.client();
    script(client, "TS.CREATE s RETENTION 25 DUPLICATE_POLICY sum LABELS l v");
    for (String name : List.of("twa", "var.s", "first", "min", "p90")) {
      script(client, "TS.CREATE %s; TS.CREATERULE s %1$s AGGREGATION %1$s 20".formatted(name));
    }
    script(client, "TS.MADD s 1 1 s 22 2 s 25 3 s 25 1");
    Hydrion replica =
        start("b", "replicaof 127.0.0.1 " + primary.port(), "ts-retention-policy 1", "shards 64");
    awaitSync(primary, replica);
    SplittableRandom random = new SplittableRandom(TestSeed.get());
    for (int time = 26; time < 300; time += random.nextInt(4)) {
      long other = time - random.nextInt(30);
      run(client, "TS.MADD s %d %s s %d 1 none 1 1".formatted(time, random.nextGaussian(), other));
    }
    script(
        client, "RENAME s t; TS.ADD t * 1; TS.ADD n * 1 LABELS l v; TS.INCRBY c 2; TS.MADD n * 3");
    clock.advanceMillis(1000);
    script(client, "TS.DECRBY c 1; TS.ADD n * 2");
    awaitSync(primary, replica);
    assertThat(digest(replica.client())).isEqualTo(digest(client));
    script(replica.client(), "TS.QUERYINDEX l=v => [n, t]");
    awaitInfo(client, "sync_full:1\r");
  }

  @Test
  void log_hasResolvedAutomaticTimestamps() {
    Hydrion server = start("a", "appendonly yes");
    for (int i = 0; i < 2; i++) {
      script(server.client(), "TS.ADD a * 1; TS.INCRBY b 1; TS.DECRBY c 1 TIMESTAMP *");
      clock.advanceMillis(10);
      script(server.client(), "TS.MADD a * 2");
      clock.advanceMillis(10);
    }
    Object digest = digest(server.client());
    server.close();
    assertThat(digest(start("a", "appendonly yes").client())).isEqualTo(digest);
  }

  @Test
  void snapshot_hasTheSeriesOfItsBeginning() {
    HydrionClient client = start("a", "rdb-key-save-delay 20000").client();
    script(client, "TS.CREATE large UNCOMPRESSED; TS.CREATE d; TS.CREATE e");
    script(client, "TS.CREATERULE large d AGGREGATION sum 1000");
    fill(client, "large", 35_000);
    Object digest = digest(client);
    script(client, "BGSAVE; TS.ADD large 99999 1; TS.DEL large 5 2000; RENAME d f");
    awaitInfo(client, "rdb_bgsave_in_progress:0");
    script(client, "DEBUG RELOAD NOSAVE");
    assertThat(digest(client)).isEqualTo(digest);
  }

  @Test
  void storeOnDisk_isIndexedWhenItReopensInPlace() {
    Hydrion server = start("a", "save 3600 1");
    script(
        server.client(),
        """
        STORE.CREATE cold MAXMEMORY 1mb ENGINE disk; SELECT cold; TS.CREATE a; TS.CREATE b LABELS l v
        TS.CREATERULE a b AGGREGATION sum 10; TS.ADD a 1 1
        """);
    server.close();
    try (LogLines log = new LogLines(TierDirectory.class.getName())) {
      HydrionClient client = start("a", "save 3600 1").client();
      assertThat(log.lines()).anyMatch(line -> line.contains("has reopened in place"));
      script(client, "SELECT cold; TS.QUERYINDEX l=v => [b]; TS.ADD a 10 1; TS.GET b => [0, 1]");
    }
  }
}
