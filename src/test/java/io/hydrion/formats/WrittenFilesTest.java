package io.hydrion.formats;

import static io.hydrion.formats.KeptSamples.bytes;
import static io.hydrion.formats.KeptSamples.run;
import static java.nio.charset.StandardCharsets.ISO_8859_1;
import static java.nio.charset.StandardCharsets.UTF_8;
import static java.util.stream.Collectors.joining;
import static org.assertj.core.api.Assertions.assertThat;

import io.hydrion.Hydrion;
import io.hydrion.cli.BackupTool;
import io.hydrion.cli.Main;
import io.hydrion.module.event.AppendResult;
import io.hydrion.module.event.SyncPolicy;
import io.hydrion.module.event.index.EventIndex;
import io.hydrion.module.event.segment.Digest;
import io.hydrion.module.event.segment.OpenFiles;
import io.hydrion.module.event.store.EventStore;
import io.hydrion.module.table.format.TableLog;
import io.hydrion.module.vectorset.VectorIndex;
import io.hydrion.module.vectorset.VectorMetric;
import io.hydrion.module.vectorset.VectorSpace;
import io.hydrion.module.vectorset.VectorType;
import io.hydrion.persistence.wal.WalDirectory;
import io.hydrion.protocol.RespReader;
import io.hydrion.replication.Replication;
import io.hydrion.testing.Integration;
import io.hydrion.testing.ManualClock;
import io.hydrion.testing.RawSocket;
import io.hydrion.util.Bytes;
import io.hydrion.util.io.Disk;
import io.hydrion.util.io.EncryptedDisk;
import io.hydrion.util.io.EncryptionKeys;
import io.hydrion.util.io.FileDisk;
import io.hydrion.util.io.FormatVersion;
import java.io.ByteArrayOutputStream;
import java.io.IOException;
import java.io.PrintStream;
import java.lang.reflect.Field;
import java.nio.file.Files;
import java.nio.file.Path;
import java.util.ArrayList;
import java.util.List;
import java.util.Objects;
import java.util.Set;
import java.util.function.IntPredicate;
import java.util.stream.Stream;
import org.junit.jupiter.api.io.TempDir;
import org.junit.jupiter.params.ParameterizedTest;
import org.junit.jupiter.params.provider.MethodSource;
import org.rocksdb.RocksDB;
import org.rocksdb.RocksDBException;
import org.rocksdb.RocksIterator;

/**
 * The bytes of a stored format change only with its version. A sample leaves out the formats that
 * are nested in it, so that each can get a new version by itself.
 */
@Integration
class WrittenFilesTest {
  private static final Path SOURCES = Path.of("src/main/java");

  /** Redis defines these, so they cannot get a new version. */
  private static final List<FormatVersion> OF_REDIS =
      List.of(new FormatVersion("RDB keys", 0), new FormatVersion("AOF", 0));

  private static final int GROUP = 10;
  private static final Set<Integer> OF_SEGMENT = Set.of(6, 7, (int) '#');

  private static final String EVENTS =
      """
      EVENT.APPEND a x ID i TYPE t METADATA m EVENT y
      EVENT.SNAPSHOT SAVE a 1 state
      EVENT.SNAPSHOT DELETE a
      EVENT.RETAIN a MAXCOUNT 5 MAXAGE 1000
      EVENT.APPEND b z ID j
      EVENT.DELETE b
      """;

  /** Leaves a backlog, and events that are finished, parked, delayed and held. */
  private static final String GROUPS =
      """
      EVENT.APPEND a 0 EVENT 1 EVENT 2 EVENT 3 EVENT 4
      EVENT.APPEND b 5
      EVENT.GROUP CREATE g PREFIX "" TIMEOUT 5000 MAXDELIVERIES 3
      EVENT.READGROUP g one COUNT 2
      EVENT.READGROUP g two COUNT 1
      EVENT.ACK g one 0
      EVENT.NACK g one 1 PARK
      EVENT.NACK g two 5 DELAY 100
      EVENT.READGROUP g two COUNT 1
      EVENT.GROUP ALTER g TIMEOUT 6000
      EVENT.GROUP CREATE h STREAM a FROM 1
      EVENT.GROUP DESTROY h
      """;

  /** Has one key in each database, because the order of keys is no part of the format. */
  private static final String KEYS =
      """
      CACHE.SET page <h1> text/html PX 5000
      BLESS SET page NO-EVICT
      SELECT 1
      HSETEX hash PX 5000 FIELDS 1 a 1
      SELECT 2
      ARSET array 3 a 1 2.5
      SELECT 3
      XADD stream 1-1 a b
      XGROUP CREATE stream g 0
      XREADGROUP GROUP g c STREAMS stream >
      SELECT 4
      RPUSH list a 1
      SELECT 5
      SADD set 1 2
      SELECT 6
      ZADD sorted 1.5 a
      """;

  private static final String[] AOF = {"appendonly", "yes"};
  private static final String[] WAL = {"appendonly", "yes", "log-format", "wal"};

  @TempDir Path directory;

  /** Returns {@link #OF_REDIS} and the constants of all classes. */
  static List<FormatVersion> formats() throws Exception {
    List<FormatVersion> formats = new ArrayList<>(OF_REDIS);
    try (Stream<Path> files = Files.walk(SOURCES)) {
      for (Path file : files.filter(path -> path.toString().endsWith(".java")).toList()) {
        if (Files.readString(file).contains("new FormatVersion(")) {
          String name = SOURCES.relativize(file).toString().replaceAll("[/\\\\]", ".");
          for (Field field : Class.forName(name.replace(".java", "")).getDeclaredFields()) {
            if (field.getType() == FormatVersion.class) {
              field.setAccessible(true);
              formats.add((FormatVersion) field.get(null));
            }
          }
        }
      }
    }
    formats.remove(TableLog.FORMAT); // a value, which WrittenValuesTest has
    return formats;
  }

  @ParameterizedTest
  @MethodSource("formats")
  void writer_writesTheBytesOfItsVersion(FormatVersion format) throws Exception {
    KeptSamples.check(format, sample(format.name()));
  }

  @ParameterizedTest
  @MethodSource("formats")
  void format_isListedWithItsVersion(FormatVersion format) throws IOException {
    if (!OF_REDIS.contains(format)) {
      assertThat(Files.readString(Path.of("docs/reference/formats.md")))
          .containsPattern("\\| %s \\|[^|]*\\| %d \\|".formatted(format.name(), format.current()));
    }
  }

  private String sample(String format) throws IOException, RocksDBException {
    return switch (format) {
      case "RDB keys" -> {
        String file = write(KEYS + "SAVE").read("dump.rdb");
        yield file.substring(file.indexOf("\376\0\373"), file.length() - Long.BYTES);
      }
      case "AOF" ->
          write("SET a 1 EX 5\nMULTI\nINCR b\nDEL a\nEXEC", AOF).read(".*\\.incr\\.aof")
              + read(".*\\.manifest");
      case "WAL segment" -> write("SET a 1 EX 5\nMULTI\nINCR b\nDEL a\nEXEC", WAL).read(".*\\.wal");
      case "WAL checkpoint" -> // The snapshot's size varies, and with it the checksum.
          write("SET a 1\nDISK.PURGE", WAL)
              .read("checkpoint-\\d+")
              .replaceAll("size \\d+|(?m)^\\p{XDigit}{8}$", "#");
      case "store definition" ->
          write(
                  """
                  STORE.CREATE a MAXMEMORY 10mb POLICY session:idle=5 TTL 60 COMPRESSION lz4
                  STORE.CREATE b PERSIST no
                  STORE.CREATE c MAXMEMORY 1mb ENGINE hybrid MAXDISK 1gb
                  SAVE
                  """)
              .fields("dump.rdb", "hydrion-store");
      case "catalog entry" ->
          write(
                  """
                  FT.CREATE i PREFIX 1 p: SCHEMA t TEXT SORTABLE g TAG n NUMERIC \
                  v VECTOR HNSW 6 TYPE FLOAT32 DIM 2 DISTANCE_METRIC L2
                  FT.ALIASADD other i
                  FT.SYNUPDATE i waters river brook
                  FT.DICTADD words stone
                  SAVE
                  """)
              .fields("dump.rdb", "hydrion-catalog");
      case "SQL view" ->
          write(
                  """
                  TABLE.CREATE t SCHEMA 2 id I64 name TEXT
                  TABLE.SQL 1 t "CREATE VIEW v AS SELECT id / 2 AS half, name FROM t WHERE id > 1"
                  """,
                  AOF)
              .logged("TABLE.APPLYVIEW");
      case "table rows" -> {
        String commands =
            """
            TABLE.CREATE t SCHEMA 3 id I64 name TEXT NULL n NUMERIC
            TABLE.INSERT t ROWS 3 1 a 0 2 b -1.50 3 c NaN
            TABLE.UPDATE t SET 1 name NULL WHERE "id = 2"
            """;
        String all = write(commands, AOF).logged("TABLE.APPLY");
        yield all.substring(all.indexOf("APPEND"));
      }
      case "packed integers" -> {
        try (Hydrion server = KeptSamples.start(directory)) {
          String numbers =
              " \"" + "\\x07\\x01\\x00\\x00\\x00\\x00\\x00\\x00".repeat(3) + "12345678\"";
          yield bytes(server, "CODEC.ENCODE PACK" + numbers)
              + bytes(server, "CODEC.ENCODE DELTA" + numbers);
        }
      }
      case "event record" ->
          write(EVENTS).records(code -> code != GROUP && !OF_SEGMENT.contains(code));
      case "consumer group record" -> write(GROUPS).records(code -> code == GROUP);
      case "event segment" ->
          write(EVENTS).endSegment().read(".*\\.events").substring(0, WalDirectory.SEGMENT_HEAD)
              + records(code -> code == 6 || code == 7);
      case "event index" -> eventIndex();
      case "event copy" -> backUp().fields("shard-0.rdb", "hydrion-events");
      case "backup" ->
          backUp()
              .read("manifest.json")
              .replaceAll("(\"(time|source|bytes|sha256)\" : )(\"[^\"]*\"|\\d+)|\r", "$1");
      case "search graph" -> searchGraph();
      case "replication backlog" -> backlog();
      case "disk tier" -> tier();
      case "encrypted file" -> encrypted();
      default -> throw new AssertionError("Add a sample of the format '" + format + "' here.");
    };
  }

  private WrittenFilesTest write(String commands, String... settings) {
    try (Hydrion server = KeptSamples.start(directory, settings)) {
      run(server, commands);
    }
    return this;
  }

  private WrittenFilesTest endSegment() throws IOException {
    try (EventStore store =
        EventStore.open(directory.resolve("events"), SyncPolicy.everyWrite(), new ManualClock())) {
      store.purge().join();
    }
    return this;
  }

  private WrittenFilesTest backUp() {
    try (Hydrion server = KeptSamples.start(directory)) {
      run(server, "EVENT.APPEND a x");
      ByteArrayOutputStream printed = new ByteArrayOutputStream();
      List<String> arguments =
          List.of(directory.resolve("copy").toString(), "-p", "" + server.port());
      int status = Main.run(new BackupTool(new PrintStream(printed, true, UTF_8)), arguments);
      assertThat(status).as(printed.toString(UTF_8)).isZero();
    }
    return this;
  }

  private String backlog() throws IOException {
    try (Hydrion server = KeptSamples.start(directory, "save", "3600 1");
        RawSocket replica = new RawSocket(server.port())) {
      assertThat(replica.call("PSYNC", "?", "-1")).contains("FULLRESYNC");
      run(server, "CLIENT KILL TYPE replica\nSET a 1");
    }
    return read(Replication.BACKLOG_FILE);
  }

  /** Reads the first file whose name matches a pattern. */
  private String read(String pattern) throws IOException {
    try (Stream<Path> files = Files.walk(directory)) {
      List<Path> found =
          files.filter(file -> file.getFileName().toString().matches(pattern)).sorted().toList();
      assertThat(found).as(pattern).isNotEmpty();
      return Files.readString(found.getFirst(), ISO_8859_1);
    }
  }

  /** Returns the auxiliary fields of an RDB file that have a name. Each is shorter than 16 KB. */
  private String fields(String file, String name) throws IOException {
    String all = read(file);
    String head = "\372" + (char) name.length() + name;
    StringBuilder values = new StringBuilder();
    for (int at = all.indexOf(head); at >= 0; at = all.indexOf(head, at + 1)) {
      int from = at + head.length();
      int first = all.charAt(from);
      int length = first < 64 ? 1 + first : 2 + (((first & 63) << 8) | all.charAt(from + 1));
      values.append(all, from, from + length);
    }
    return values.toString();
  }

  /** Returns the words of the AOF's commands that have a name. */
  private String logged(String name) throws IOException {
    String all = read(".*\\.incr\\.aof");
    String word = "\r\n" + name + "\r\n";
    StringBuilder words = new StringBuilder();
    for (int at = all.indexOf(word); at >= 0; at = all.indexOf(word, at + 1)) {
      byte[] rest = Bytes.of(all.substring(all.lastIndexOf('*', at)));
      List<?> command = (List<?>) Objects.requireNonNull(new RespReader(rest, rest.length).next());
      words.append(command.stream().map(each -> Bytes.string((byte[]) each)).collect(joining(" ")));
    }
    return words.toString();
  }

  /** Returns the payloads of the first event segment's records that have certain codes. */
  private String records(IntPredicate codes) throws IOException {
    byte[] segment = Bytes.of(read(".*\\.events"));
    StringBuilder payloads = new StringBuilder();
    int at = WalDirectory.SEGMENT_HEAD;
    while (at < segment.length && Bytes.getInt(segment, at) > 0) {
      int payload = at + WalDirectory.RECORD_HEAD;
      int length = Bytes.getInt(segment, at);
      if (codes.test(segment[payload])) {
        payloads.append(Bytes.string(segment, payload, length));
      }
      at = payload + length;
    }
    return payloads.toString();
  }

  /** A server would draw the seed of the digests from a {@code SecureRandom}. */
  private String eventIndex() throws IOException {
    Disk disk = new FileDisk();
    try (OpenFiles files = new OpenFiles(disk)) {
      EventIndex index = new EventIndex(disk, directory, files, () -> 7, 0, 100, () -> 1 << 20);
      Digest stream = Digest.of(Bytes.of("a"), 0, 1, index.seed());
      index.recent().add(stream, 0, 0);
      index.recent().addId(Digest.of(Bytes.of("i"), 0, 1, stream), new AppendResult(0, 0, false));
      index.recent().add(stream.ofSnapshots(), 0, 1);
      index.recent().add(stream.ofRetention(0), 0, 2);
      index.recent().add(stream.ofGroup(0), 0, 3);
      index.delete(stream, 1);
      index.added(5);
      index.next();
      index.flush();
    }
    return read(".*\\.index");
  }

  /** A server would link the vectors in the background. */
  private static String searchGraph() throws IOException {
    VectorIndex index =
        VectorIndex.hnsw(new VectorSpace(VectorType.FLOAT32, 1, VectorMetric.L2), 4, 20);
    for (int i = 0; i < 10; i++) {
      index.add(i, i, new byte[] {0, 0, (byte) (i * i), 0x40});
      assertThat(index.step()).isTrue();
    }
    ByteArrayOutputStream out = new ByteArrayOutputStream();
    index.saveGraph(out);
    return out.toString(ISO_8859_1);
  }

  /** Returns the records that a clean stop leaves in RocksDB. */
  private String tier() throws RocksDBException {
    write(
        """
        STORE.CREATE cold MAXMEMORY 1mb ENGINE disk
        SELECT cold
        SET string value EX 5
        HSET hash a 1
        """,
        "save",
        "3600 1");
    StringBuilder all = new StringBuilder();
    try (RocksDB rocks = RocksDB.openReadOnly(directory.resolve("tier/data").toString());
        RocksIterator each = rocks.newIterator()) {
      for (each.seekToFirst(); each.isValid(); each.next()) {
        all.append(Bytes.string(each.key())).append(Bytes.string(each.value()));
      }
    }
    return all.toString();
  }

  /**
   * Returns the magic and the size, since all other bytes are random. {@link EarlierDataTest} finds
   * a change in those.
   */
  private String encrypted() throws IOException {
    Path key = directory.resolve("key");
    EncryptionKeys.generate(key);
    Disk disk = new EncryptedDisk(new FileDisk(), EncryptionKeys.read(key));
    try (Disk.Output out = disk.create(directory.resolve("file"))) {
      out.write(new byte[100_000], 0, 100_000);
      out.sync();
    }
    String file = read("file");
    return file.substring(0, Long.BYTES) + file.length();
  }
}
