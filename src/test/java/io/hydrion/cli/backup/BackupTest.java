package io.hydrion.cli.backup;

import static java.util.Objects.requireNonNull;
import static org.assertj.core.api.Assertions.assertThat;
import static org.assertj.core.api.Assertions.assertThatThrownBy;
import static org.awaitility.Awaitility.await;

import io.hydrion.Hydrion;
import io.hydrion.TestServers;
import io.hydrion.cli.ImportTool;
import io.hydrion.cli.Main;
import io.hydrion.cluster.Certificates;
import io.hydrion.cluster.TwoNodes;
import io.hydrion.cluster.topology.LocalQuorum;
import io.hydrion.cluster.topology.TopologyChange;
import io.hydrion.config.Config;
import io.hydrion.persistence.rdb.ContentTypes;
import io.hydrion.persistence.rdb.encoding.RdbOutput;
import io.hydrion.persistence.wal.WalDirectory;
import io.hydrion.testing.FullDisk;
import io.hydrion.testing.Integration;
import io.hydrion.testing.KeptServers;
import io.hydrion.testing.SimulatedDisk;
import io.hydrion.testing.TestGroup;
import io.hydrion.testing.TestKeys;
import io.hydrion.testing.TestPorts;
import io.hydrion.util.Bytes;
import io.hydrion.util.io.Disk;
import io.hydrion.util.io.FileDisk;
import io.hydrion.util.io.Network;
import io.hydrion.util.io.NewerFormatException;
import io.hydrion.util.io.PortableFiles;
import java.io.ByteArrayInputStream;
import java.io.IOException;
import java.nio.file.Files;
import java.nio.file.Path;
import java.time.Duration;
import java.util.Arrays;
import java.util.List;
import java.util.Map;
import java.util.Random;
import java.util.concurrent.CompletableFuture;
import java.util.concurrent.atomic.AtomicBoolean;
import java.util.stream.Collectors;
import java.util.stream.Stream;
import org.junit.jupiter.api.Test;
import org.junit.jupiter.params.ParameterizedTest;
import org.junit.jupiter.params.provider.CsvSource;
import org.junit.jupiter.params.provider.ValueSource;
import redis.clients.jedis.Jedis;

class BackupTest extends Deployments {
  private static final List<String> STREAMS = List.of("a", "b", "c", "d", "e");

  private static final List<String> WRITES =
      List.of(
          "SET a 1",
          "SET b 2 PXAT 4102444800000",
          "RPUSH list x y z",
          "ZADD scores 1.5 x",
          "HSET hash f 1 g 2",
          "HPEXPIREAT hash 4102444800001 FIELDS 1 f",
          "XADD log 1-1 f v",
          "XGROUP CREATE log readers 0",
          "XREADGROUP GROUP readers first STREAMS log >",
          "TABLE.CREATE sales SCHEMA 2 id I64 city TEXT",
          "TABLE.INSERT sales ROWS 2 1 Rome 2 Oslo",
          "ACL SETUSER reader on >secret ~a* +get (~b* +set)");

  private static final List<String> READS =
      List.of(
          "GET a",
          "PEXPIRETIME a",
          "PEXPIRETIME b",
          "LRANGE list 0 -1",
          "ZSCORE scores x",
          "HPEXPIRETIME hash FIELDS 2 f g",
          "XINFO STREAM log FULL",
          "TABLE.QUERY 1 sales",
          "ACL GETUSER reader",
          "FCALL one 1 a",
          "FCALL one 1 b");

  private static void fill(Hydrion server) {
    WRITES.forEach(command -> call(server, command));
    server.client().call("FUNCTION", "LOAD", LIBRARY);
    for (int i = 0; i < 3; i++) {
      for (String stream : STREAMS) {
        call(server, "EVENT.APPEND %s data-%d ID id-%d TYPE type".formatted(stream, i, i));
      }
    }
    call(server, "EVENT.SNAPSHOT SAVE a 0 old");
    call(server, "EVENT.SNAPSHOT SAVE a 1 state");
    call(server, "EVENT.DELETE c");
    call(server, "EVENT.DELETE d");
    call(server, "EVENT.APPEND d again");
  }

  /** Reads back everything that {@link #fill} has written, except the positions of events. */
  private static List<String> content(Hydrion server) {
    Stream<String> events =
        STREAMS.stream()
            .flatMap(
                stream ->
                    Stream.of(
                            "EVENT.READ %s WITHDELETED", "EVENT.INFO %s", "EVENT.SNAPSHOT LOAD %s")
                        .map(command -> command.formatted(stream)));
    return Stream.concat(READS.stream(), events)
        .map(command -> call(server, command).replaceAll("position, \\d+", ""))
        .toList();
  }

  private static String allEvents(Hydrion server) {
    return call(server, "EVENT.READALL WITHDELETED");
  }

  private void backUp(Deployment source) throws IOException {
    Disk disk = new FileDisk();
    new Backup(source, disk, disk, folder(), false, progress()).run(10);
  }

  private void restoreInto(Deployment target) throws IOException {
    new Restore(new FileDisk(), null, folder(), progress()).into(target, UserRules.Mode.ADD, false);
  }

  @ParameterizedTest
  @CsvSource({"save, 3600 1", "appendonly, yes"})
  @Integration
  void restoredKeys_surviveAPowerCut(String directive, String value) throws Exception {
    Hydrion source = server();
    call(source, "SET a 1");
    backUp(deployment(source.port()));
    SimulatedDisk disk = new SimulatedDisk(new Random(1));
    Config config = KeptServers.config(directory, directive, value);
    SimulatedDisk crashed;
    try (Hydrion target = TestServers.start(config, disk)) {
      restoreInto(deployment(target.port()));
      crashed = disk.afterPowerCut();
    }
    try (Hydrion target = TestServers.start(config, crashed)) {
      assertThat(call(target, "GET a")).isEqualTo("1");
    }
  }

  @Test
  void consumerGroups_comeBackWhereEventsKeepTheirPositions() throws Exception {
    Hydrion source = server();
    call(source, "EVENT.APPEND a x EVENT y EVENT z");
    call(source, "EVENT.GROUP CREATE g");
    call(source, "EVENT.READGROUP g w COUNT 2");
    call(source, "EVENT.NACK g w 0 PARK");
    assertSucceeds(backup(source.port()));
    Hydrion target = server();
    assertSucceeds(restore(target.port()));
    assertThat(call(target, "EVENT.GROUP LIST")).contains("lag, 1, pending, 1, parked, 1");
    Hydrion used = server();
    call(used, "EVENT.GROUP CREATE other");
    assertFails(restore(used.port()), "has consumer groups");
    call(used, "EVENT.GROUP DESTROY other");
    assertFails(restore(used.port()), "1 of 1 consumer groups were not restored");
  }

  @ParameterizedTest
  @ValueSource(strings = {"event copy", "consumer group record", "TSDB-TYPE"})
  void newerFormat_isRefusedByName_beforeAnythingIsRestored(String format) throws Exception {
    Hydrion source = server("rdbcompression", "no");
    call(source, "SET a 1");
    call(source, "TS.ADD t 1 1");
    call(source, "EVENT.GROUP CREATE g");
    assertSucceeds(backup(source.port()));
    Disk disk = new FileDisk();
    Manifest.Part before = Manifest.read(disk, folder()).shards().getFirst().file();
    Path file = folder().resolve(before.name());
    byte[] bytes = Files.readAllBytes(file);
    String text = Bytes.string(bytes);
    switch (format) {
      case "event copy" -> bytes[text.indexOf("-version\300") + 9] = 10;
      case "TSDB-TYPE" -> bytes[text.indexOf("\3716\17\20\10") + 4] = 10;
      default -> {
        int payload = text.indexOf("\12\0\0\0\0\0\3\0"); // a group's kind, flags and lengths
        bytes[payload + 1] = (byte) (10 << 4);
        int sum = WalDirectory.sum(bytes, payload, Bytes.getInt(bytes, payload - 8));
        Bytes.putInt(bytes, payload - 4, sum);
      }
    }
    Bytes.putLong(bytes, bytes.length - Long.BYTES, 0); // a checksum of zero is not verified
    Files.write(file, bytes);
    Path manifest = folder().resolve(Manifest.FILE);
    String hash = Manifest.Part.of(disk, file, read -> {}).sha256();
    Files.writeString(manifest, Files.readString(manifest).replace(before.sha256(), hash));

    Hydrion target = server();
    assertFails(restore(target.port()), "failed: the format '" + format + "' has version 10");
    assertThatThrownBy(() -> new Reimport("*", false).run(disk, file, deployment(target.port())))
        .isInstanceOf(NewerFormatException.class);
    assertThat(call(target, "DBSIZE")).isEqualTo("0");
  }

  @Test
  void readModelBackedUpUnderLoad_isCompleteOnceItsGroupHasCaughtUp() throws Exception {
    int events = 1000;
    Hydrion source = server("events-durability", "async");
    call(source, "EVENT.APPEND a x" + " EVENT x".repeat(events - 1));
    call(source, "EVENT.GROUP CREATE g");
    project(source, 10);
    // These keys make the transfer begin, and keep it from ending before the worker has gone on.
    for (int i = 0; i < 50; i++) {
      call(source, "SETRANGE filler" + i + " 100000 x");
    }
    call(source, "CONFIG SET rdbcompression no rdb-key-save-delay 50000");
    CompletableFuture<Void> backup =
        CompletableFuture.runAsync(() -> assertSucceeds(backup(source.port())));
    soon().until(() -> call(source, "INFO replication").contains("state=send_bulk"));
    project(source, events);
    call(source, "EVENT.GROUP ALTER g MAXDELIVERIES 0"); // writes a new base record
    call(source, "EVENT.APPEND b x");
    call(source, "CONFIG SET rdb-key-save-delay 0");
    backup.join();

    Hydrion target = server("events-durability", "async");
    assertSucceeds(restore(target.port()));
    assertThat(call(target, "SCARD seen")).isEqualTo("10");
    project(target, events + 1);
    assertThat(call(target, "SCARD seen")).isEqualTo("" + (events + 1));
  }

  /** Adds the positions of up to {@code most} events to a set, and acknowledges them. */
  private static void project(Hydrion server, int most) {
    List<?> events;
    for (int left = most; left > 0; left -= events.size()) {
      events = (List<?>) server.client().call("EVENT.READGROUP", "g", "w", "COUNT", "" + left);
      if (events.isEmpty()) {
        return;
      }
      String positions =
          events.stream()
              .map(each -> " " + ((List<?>) each).getFirst())
              .collect(Collectors.joining());
      call(server, "SADD seen" + positions);
      call(server, "EVENT.ACK g w" + positions);
    }
  }

  @Test
  void timeSeries_comeBackWithTheirRules() throws Exception {
    Hydrion source = server();
    call(source, "TS.CREATE a");
    call(source, "TS.CREATE b LABELS l v");
    call(source, "TS.CREATERULE a b AGGREGATION sum 10");
    call(source, "TS.ADD a 1 2");
    assertSucceeds(backup(source.port()));
    Hydrion target = server();
    assertSucceeds(restore(target.port()));
    call(target, "TS.ADD a 10 1");
    assertThat(call(target, "TS.MGET FILTER l=v")).isEqualTo("[[b, [], [0, 2]]]");
  }

  @Test
  void server_comesBackWithEverything() throws Exception {
    Hydrion source = server();
    fill(source);
    call(source, "DISK.PURGE"); // leaves gaps between event positions
    byte[] typed = dump(ContentTypes.payload(Bytes.of("{}"), 0, 2, Bytes.of("application/json")));
    try (Jedis client = new Jedis("127.0.0.1", source.port(), 60_000)) {
      client.select(3);
      client.restore("typed", 0, typed);
    }
    assertSucceeds(backup(source.port()));
    assertThat(PortableFiles.mode(folder().resolve("users.acl")) & 0177).isZero();

    Hydrion target = server();
    assertSucceeds(restore(target.port()));
    assertThat(content(target)).isEqualTo(content(source));
    assertThat(allEvents(target)).isEqualTo(allEvents(source));
    assertThat(call(target, "DEBUG DIGEST")).isEqualTo(call(source, "DEBUG DIGEST"));
    for (String append :
        List.of("EVENT.APPEND a x ID id-1", "EVENT.APPEND c x ID id-1", "EVENT.APPEND b x")) {
      assertThat(direct(target.port(), append)).isEqualTo(direct(source.port(), append));
    }
    try (Jedis client = new Jedis("127.0.0.1", target.port(), 60_000)) {
      client.select(3);
      assertThat(Bytes.string(client.dump("typed"))).contains("application/json");
    }
  }

  private static byte[] dump(RdbOutput payload) {
    return Arrays.copyOf(payload.array(), payload.size());
  }

  @Test
  @Integration
  void cluster_comesBackOnMoreNodesOrOne() throws Exception {
    List<Hydrion> source = cluster(2);
    fill(source.getFirst());
    move("b", source.getFirst(), source.getLast()); // the old node keeps a copy of the event stream
    call(source.getFirst(), "DISK.PURGE");
    move("b", source.getLast(), source.getFirst()); // moving back resets the stale event stream
    call(source.getFirst(), "EVENT.APPEND b back");
    assertSucceeds(backup(source.getLast().port()));
    assertThat(output()).contains("7 keys, 14 events and 2 users");

    for (Hydrion target : List.of(cluster(3).getFirst(), server())) {
      assertSucceeds(restore(target.port()));
      assertThat(content(target)).isEqualTo(content(source.getFirst()));
      assertThat(call(target, "DBSIZE")).isEqualTo("7");
    }
  }

  @Test
  void eventsOfOneServer_keepTheirPositionsInACluster() throws Exception {
    Hydrion source = server();
    call(source, "EVENT.GROUP CREATE g");
    fill(source);
    assertSucceeds(backup(source.port()));
    Hydrion target = cluster(3).getFirst();
    assertFails(restore(target.port()), "1 of 1 consumer groups were not restored");
    assertThat(direct(target.port(), "EVENT.GROUP LIST")).contains("not a sharded cluster");
    assertThat(allEvents(target)).isEqualTo(allEvents(source));
  }

  @Test
  void gapsBetweenPositions_reachReplicasAndSurviveARestart() throws Exception {
    Hydrion source = server();
    fill(source);
    call(source, "DISK.PURGE");
    assertSucceeds(backup(source.port()));
    String home = Files.createDirectory(directory.resolve("target")).toString();
    Hydrion target = server("dir", home);
    Hydrion replica = server();
    call(replica, "REPLICAOF 127.0.0.1 " + target.port());
    soon().until(() -> call(replica, "INFO replication").contains("master_link_status:up"));
    assertFails(restore(replica.port()), "is a replica");

    assertSucceeds(restore(target.port()));
    soon().until(() -> allEvents(replica).equals(allEvents(source)));
    assertThat(call(target, "INFO stats")).contains("sync_full:1\r");
    target.close();
    assertThat(allEvents(server("dir", home))).isEqualTo(allEvents(source));
  }

  @Test
  @Integration
  void largeCollection_arrivesInPartsWithinTheLimitsOfARequest() throws Exception {
    Hydrion source = server("rdbcompression", "no");
    for (int i = 0; i < 100; i++) {
      call(source, "RPUSH list " + i + "x".repeat(100_000));
    }
    call(source, "PEXPIREAT list 4102444800000");
    call(source, "SET text " + "y".repeat(700_000));
    assertSucceeds(backup(source.port()));
    Hydrion target = server("proto-max-bulk-len", "1mb");
    assertSucceeds(restore(target.port()));
    assertThat(call(target, "DEBUG DIGEST")).isEqualTo(call(source, "DEBUG DIGEST"));
    assertThat(call(target, "PEXPIRETIME list")).isEqualTo("4102444800000");

    // An eviction between the parts would leave the end of the list.
    call(target, "FLUSHALL");
    call(target, "CONFIG SET maxmemory 6mb maxmemory-policy allkeys-lru");
    assertFails(restore(target.port(), "--allow-eviction"), "OOM");
    assertThat(call(target, "EXISTS list")).isEqualTo("0");
  }

  @Test
  void whatHasExpiredSinceTheBackup_isLeftOut() throws Exception {
    Hydrion source = server("import-mode", "yes");
    call(source, "CLIENT IMPORT-SOURCE ON");
    Stream.of(
            "SET stays 1",
            "SET key 1 PXAT 1000",
            "HSET hash f 1",
            "HPEXPIREAT hash 1000 FIELDS 1 f")
        .forEach(command -> call(source, command));
    assertSucceeds(backup(source.port()));
    assertThat(output()).contains("3 keys");
    Hydrion target = server();
    assertSucceeds(restore(target.port()));
    assertThat(call(target, "EXISTS stays key")).isEqualTo("1");
    assertThat(call(target, "HEXISTS hash f")).isEqualTo("0");
  }

  // ---- changes while a backup is running

  @Test
  @Integration
  void move_waitsUntilTheBackupHasEnded() throws Exception {
    List<Hydrion> source = cluster(2);
    call(source.getFirst(), "SET a 1");
    backUp(
        intercepted(
            source.getFirst().port(),
            "PSYNC",
            2,
            () -> TwoNodes.startMove("a", source.getLast(), source.getFirst())));
    assertThat(output()).doesNotContain("Attempt");
    soon().until(() -> call(source.getLast(), "CLUSTER MOVES").contains("moves_done:1"));
    Hydrion target = server();
    assertSucceeds(restore(target.port()));
    assertThat(call(target, "GET a")).isEqualTo("1");
  }

  /** A backup pauses migrations, but an operator can still give a slot to another node. */
  @Test
  @Integration
  void slotThatMovesBetweenTwoSnapshots_isNotLost() throws Exception {
    List<Hydrion> source = cluster(2);
    Hydrion to = source.getFirst();
    Hydrion from = source.getLast();
    call(from, "SET a 1");
    Runnable move =
        () -> {
          soon().until(() -> call(to, "INFO stats").contains("sync_full:1"));
          moveByHand("a", from, to);
        };
    backUp(intercepted(to.port(), "PSYNC", 2, move));
    assertThat(output()).contains("Attempt 1 has failed");
    Hydrion target = server();
    assertSucceeds(restore(target.port()));
    assertThat(call(target, "GET a")).isEqualTo("1");
  }

  private static void moveByHand(String key, Hydrion from, Hydrion to) {
    int slot = ShardMap.slot(Bytes.of(key));
    String value = call(from, "GET " + key);
    call(to, "CLUSTER DELSLOTS " + slot);
    call(to, "CLUSTER ADDSLOTS " + slot);
    call(to, "SET " + key + " " + value);
    soon().until(() -> direct(from.port(), "EXISTS " + key).startsWith("MOVED"));
  }

  @Test
  @Integration
  void failover_ofTheNodeThatWasNamed_isSurvived() throws Exception {
    LocalQuorum quorum = new LocalQuorum();
    List<Hydrion> source = cluster(quorum, 2);
    Hydrion old = source.getFirst();
    Hydrion replica = join(quorum);
    call(old, "SET b 1");
    call(replica, "CLUSTER REPLICATE " + call(old, "CLUSTER MYID"));
    soon().until(() -> direct(replica.port(), "DBSIZE").equals("1"));
    Runnable failOver =
        () -> {
          old.close();
          // In case the shutdown did not fail over.
          direct(replica.port(), "CLUSTER FAILOVER FORCE");
          soon().until(() -> direct(replica.port(), "SET b 2").equals("OK"));
        };
    backUp(intercepted(old.port(), "PSYNC", 1, failOver));
    Hydrion target = server();
    assertSucceeds(restore(target.port()));
    assertThat(call(target, "GET b")).isEqualTo("2");
  }

  @Test
  @Integration
  void primaryThatFreezes_isLeftOnceItHasBeenReplaced() throws Exception {
    LocalQuorum quorum = new LocalQuorum();
    Hydrion old = cluster(quorum, 2).getFirst();
    Hydrion replica = join(quorum);
    call(old, "SET b 1");
    call(replica, "CLUSTER REPLICATE " + call(old, "CLUSTER MYID"));
    soon().until(() -> direct(replica.port(), "DBSIZE").equals("1"));
    AtomicBoolean isFrozen = new AtomicBoolean();
    Network network =
        intercepting(
            (port, text) -> {
              if (text.contains("PSYNC") && !isFrozen.getAndSet(true)) {
                quorum.propose(new TopologyChange.Failed(call(old, "CLUSTER MYID"), true)).join();
                quorum
                    .propose(new TopologyChange.Promote(call(replica, "CLUSTER MYID"), true, 0))
                    .join();
                soon().until(() -> direct(replica.port(), "SET b 2").equals("OK"));
              }
              return !isFrozen.get() || port != old.port();
            });

    backUp(new Deployment(network, "127.0.0.1", old.port(), null, null));

    assertThat(output()).contains(old.port() + ": it does not answer, and has been replaced");
    Hydrion target = server();
    assertSucceeds(restore(target.port()));
    assertThat(call(target, "GET b")).isEqualTo("2");
  }

  @Test
  void serverWithAFullDisk_getsABackup() throws Exception {
    FullDisk disk = new FullDisk();
    Hydrion source = server(disk);
    fill(source);
    disk.setFreeSpace(0);
    assertSucceeds(backup(source.port(), "--attempts", "1"));
    Hydrion target = server();
    assertSucceeds(restore(target.port()));
    assertThat(content(target)).isEqualTo(content(source));
  }

  @Test
  void slotsThatAreDown_getNoBackup() throws Exception {
    List<Hydrion> source = cluster(2);
    Hydrion first = source.getFirst();
    call(first, "CLUSTER DELSLOTS 1");
    assertFails(backup(first.port(), "--attempts", "1"), "does not serve all slots");
    assertThat(folder()).isEmptyDirectory();
  }

  @Test
  @Integration
  void diskThatFailsAtAnyCall_leavesNoBackup() throws Exception {
    Hydrion source = server();
    fill(source);
    Path folder = Path.of("/backup").toAbsolutePath();
    for (int call = 1; call < 10_000; call++) {
      SimulatedDisk disk = new SimulatedDisk(new Random(1));
      disk.failAfter(call, "No space left on device");
      try {
        new Backup(deployment(source.port()), disk, disk, folder, false, progress()).run(10);
      } catch (IOException e) {
        assertThat(e).hasMessageContaining("No space left on device");
        assertThat(disk.list(folder)).isEmpty();
        continue;
      }
      assertThat(disk.lastFailed()).isEmpty();
      assertThat(call).isGreaterThan(5);
      new Restore(disk.afterPowerCut(), null, folder, progress());
      break;
    }
    assertThat(output()).contains("is intact").doesNotContain("Attempt");
  }

  // ---- cases in which a restore is refused

  @Integration
  @Test
  void damagedOrPartialBackup_changesNothing() throws Exception {
    Hydrion source = server();
    fill(source);
    assertSucceeds(backup(source.port()));
    assertFails(backup(source.port()), "is not empty");
    Hydrion target = server();
    for (String name : List.of("shard-0.rdb", "users.acl", "manifest.json")) {
      Path file = folder().resolve(name);
      byte[] whole = Files.readAllBytes(file);
      byte[] changed = whole.clone();
      changed[0] ^= 1;
      for (byte[] damaged : List.of(changed, Arrays.copyOf(whole, whole.length / 2), Bytes.EMPTY)) {
        Files.write(file, damaged);
        assertFails(restore(target.port()), name + " is damaged");
      }
      Files.delete(file);
      assertFails(restore(target.port(), "--check"), name);
      Files.write(file, whole);
    }
    Path manifest = folder().resolve("manifest.json");
    String text = Files.readString(manifest);
    for (List<String> edit :
        List.of(
            List.of("0-16383", "0-16382", "does not list each slot"),
            List.of("\"keys\" : 7", "\"keys\" : 8", "does not have what"),
            List.of("\"format\" : 1", "\"format\" : 2", "'backup' has version 2"),
            List.of("\"users.acl", "\"../users.acl", "outside"))) {
      Files.writeString(manifest, text.replace(edit.get(0), edit.get(1)));
      assertFails(restore(target.port()), edit.get(2));
    }
    Files.writeString(manifest, text);
    assertSucceeds(restore(target.port())); // proves that the target was still empty
  }

  @Test
  void targetWithData_orWithoutTheDatabase_isRefused() throws Exception {
    Hydrion source = server();
    Stream.of("SET a 1", "SELECT 1", "SET a 2").forEach(command -> call(source, command));
    assertSucceeds(backup(source.port()));
    assertFails(restore(source.port()), "has keys");

    List<Hydrion> cluster = cluster(2);
    Hydrion first = cluster.getFirst();
    assertFails(restore(first.port()), "there are keys in database 1");
    assertThat(call(first, "DBSIZE")).isEqualTo("0");
    call(first, "EVENT.APPEND a data");
    assertFails(restore(first.port()), "has events");
    first.client().call("FUNCTION", "LOAD", LIBRARY);
    assertFails(restore(first.port()), "has functions");
  }

  @Test
  @Integration
  void clientsOfTheTarget_areNeitherOverwrittenNorUnnoticed() throws Exception {
    Hydrion source = server();
    call(source, "SET a 1");
    source.client().call("FUNCTION", "LOAD", LIBRARY);
    assertSucceeds(backup(source.port()));
    Hydrion target = server();
    assertThatThrownBy(
            () ->
                restoreInto(
                    intercepted(target.port(), "RESTORE", 1, () -> call(target, "SET a own"))))
        .hasMessageContaining("BUSYKEY");
    assertThat(call(target, "GETDEL a")).isEqualTo("own");
    assertThatThrownBy(
            () ->
                restoreInto(intercepted(target.port(), "LOAD", 1, () -> call(target, "FLUSHALL"))))
        .hasMessageContaining("the target has 0 keys");
  }

  @Integration
  @ParameterizedTest
  @ValueSource(strings = {"\nRESTORE", "EVENT.RESTORE"})
  void slotThatMovesInTheTarget_getsItsData(String command) throws Exception {
    Hydrion source = server();
    fill(source);
    assertSucceeds(backup(source.port()));
    List<Hydrion> target = cluster(2);
    restoreInto(
        intercepted(
            target.getFirst().port(),
            command,
            1,
            () -> move("a", target.getLast(), target.getFirst())));
    assertThat(content(target.getFirst())).isEqualTo(content(source));
  }

  @Test
  @Integration
  void targetThatIsTooSmall_losesNoKeySilently() throws Exception {
    Hydrion source = server();
    for (int i = 0; i < 400; i++) {
      call(source, "SET key" + i + " " + "x".repeat(20_000));
    }
    assertSucceeds(backup(source.port()));
    Hydrion target = server("maxmemory", "4mb");
    assertFails(restore(target.port()), "OOM");
    call(target, "FLUSHALL");
    call(target, "CONFIG SET maxmemory-policy allkeys-lru");
    assertFails(restore(target.port()), "raise its maxmemory");
    call(target, "FLUSHALL");
    assertSucceeds(restore(target.port(), "--allow-eviction"));
    assertThat(output()).contains("The target has evicted");
  }

  @ParameterizedTest
  @ValueSource(strings = {"noeviction", "allkeys-lru"})
  @Integration
  void fullServer_comesBackWithTheSameMaxmemory(String policy) throws Exception {
    Hydrion source = server("maxmemory", "4mb", "maxmemory-policy", "allkeys-lru");
    for (int i = 0; i < 5000; i++) {
      source.client().set("key" + i, "x".repeat(1000));
    }
    call(source, "CONFIG SET maxmemory 0");
    call(source, "SETRANGE last 200000 x"); // the last write may exceed maxmemory
    assertSucceeds(backup(source.port()));
    Hydrion target = server("maxmemory", "4mb", "maxmemory-policy", policy);
    assertSucceeds(restore(target.port()));
    assertThat(output()).contains("is full");
    long keys = Long.parseLong(call(source, "DBSIZE"));
    assertThat(output()).contains("Restored " + keys + " keys");
    if (policy.equals("noeviction")) {
      assertThat(call(target, "DBSIZE")).asLong().isEqualTo(keys);
      await().untilAsserted(() -> assertThat(direct(target.port(), "SET k v")).contains("OOM"));
    } else { // the extra memory for a restore is withdrawn when the tool disconnects
      await()
          .untilAsserted(
              () -> assertThat(call(target, "DBSIZE")).asLong().isBetween(keys * 9 / 10, keys - 1));
    }
  }

  @Test
  void longestString_comesBack_althoughItsPayloadIsLonger() throws Exception {
    Hydrion source = server("rdbcompression", "no");
    call(source, "SETRANGE k 1048575 x");
    assertSucceeds(backup(source.port()));
    Hydrion target = server("proto-max-bulk-len", "1mb");
    assertSucceeds(restore(target.port()));
    assertThat(call(target, "STRLEN k")).isEqualTo("1048576");
  }

  @Test
  void bytesThatAreNoEvents_areRefused() throws Exception {
    assertThat(direct(server().port(), "EVENT.RESTORE nonsense"))
        .isEqualTo("ERR no record of an event at byte 0");
  }

  @ParameterizedTest
  @ValueSource(strings = {"~app:*", "%R~*"})
  void restoringEvents_needsTheRightToWriteAllKeys(String keys) throws Exception {
    Hydrion server = server();
    call(server, "ACL SETUSER default resetkeys " + keys);
    assertThat(direct(server.port(), "EVENT.RESTORE nonsense")).startsWith("NOPERM");
  }

  // ---- passwords and other secrets

  @Test
  void usersOfTheTarget_areReplacedOnlyOnRequest() throws Exception {
    Hydrion source = server("requirepass", "old");
    assertFails(backup(source.port(), "--password", "wrong"), "WRONGPASS");
    assertSucceeds(backup(source.port(), "--password", "old"));
    Hydrion target = server("requirepass", "new");
    assertSucceeds(restore(target.port(), "--password", "new"));
    assertThat(output())
        .contains("keep the target's own rules, without --users replace: [default]");
    assertSucceeds(restore(target.port(), "--password", "new", "--users", "replace"));
    assertThat(direct(target.port(), "AUTH old")).isEqualTo("OK");
    assertThat(direct(target.port(), "AUTH new")).startsWith("WRONGPASS");
  }

  @Test
  void serverThatHidesItsSettings_getsAPlaintextBackupWithANote() throws IOException {
    Hydrion source = server();
    call(source, "ACL SETUSER default -config");
    assertSucceeds(backup(source.port()));
    assertThat(output()).contains("The backup is not encrypted");
  }

  @Test
  @Integration
  void encryptedServer_getsAnEncryptedBackupOverTls() throws Exception {
    String key = TestKeys.write(directory.resolve("key"), 1).toString();
    String other = TestKeys.write(directory.resolve("other"), 2).toString();
    Map<String, String> files = new Certificates(directory).directives("server");
    String certificate = requireNonNull(files.get("tls-cert-file"));
    String privateKey = requireNonNull(files.get("tls-key-file"));
    int port = TestPorts.free();
    Hydrion source =
        server(
            "encryption-key-file", key,
            "tls-port", "" + port,
            "tls-cert-file", certificate,
            "tls-key-file", privateKey,
            "tls-ca-cert-file", certificate);
    fill(source);
    assertFails(backup(source.port()), "--plaintext");
    assertFails(backup(port, "--tls", "--key-file", key), "cannot connect");
    assertSucceeds(
        backup(
            port,
            "--tls",
            "--cacert",
            certificate,
            "--cert",
            certificate,
            "--key",
            privateKey,
            "--key-file",
            key));
    for (String name : List.of("shard-0.rdb", "users.acl")) {
      assertThat(Bytes.string(Files.readAllBytes(folder().resolve(name)))).doesNotContain("reader");
    }
    Hydrion target = server();
    assertFails(restore(target.port()), "--key-file");
    assertFails(restore(target.port(), "--key-file", other), "key");
    assertSucceeds(restore(target.port(), "--key-file", key));
    assertThat(content(target)).isEqualTo(content(source));
  }

  @Test
  @Integration
  void importTool_endsAtEnter() throws IOException {
    Hydrion source = server();
    call(source, "SET a 1");
    Hydrion target = server();
    ImportTool tool = new ImportTool(out, new ByteArrayInputStream(Bytes.of("\n")));

    assertSucceeds(
        Main.run(
            tool, List.of("--from", "127.0.0.1:" + source.port(), "--port", "" + target.port())));

    assertThat(call(target, "GET a")).isEqualTo("1");
  }

  @Test
  @Integration
  void stores_comeBackWithTheirNumbers_andGiveNoKeyATtl() throws IOException {
    Hydrion source = server();
    for (String store :
        List.of(
            "gone",
            "pages MAXMEMORY 5mb TTL 100",
            "logins POLICY session",
            "empty",
            "cold MAXMEMORY 8mb ENGINE disk PERSIST no")) {
      call(source, "STORE.CREATE " + store);
    }
    call(source, "STORE.DROP gone");
    call(source, "STORE.ALTER default TTL 50");
    call(source, "ACL SETUSER tenant on nopass +@all ~* db=pages");
    List<String> stores = List.of("default", "pages", "logins", "cold");
    for (String store : stores) {
      inStore(source, store, "SET k " + store);
      inStore(source, store, "PERSIST k");
    }
    for (int i = 0; i < 200; i++) {
      inStore(source, "cold", "SETRANGE large" + i + " 100000 x");
    }
    assertSucceeds(backup(source.port()));

    assertFails(
        restore(server("store", "pages").port()),
        "the store 'pages' must be database 17, but the target has the store 'pages' as database"
            + " 16");
    Hydrion taken = server("store", "mine number 18");
    assertFails(restore(taken.port()), "the target has the store 'mine' as database 18");
    assertThat(call(taken, "STORE.LIST")).isEqualTo("[default, 0, mine, 18]");

    Hydrion target = server("store", "pages number 17 ttl 1");
    assertSucceeds(restore(target.port()));
    assertThat(inStore(target, "cold", "DBSIZE")).isEqualTo("201");
    assertThat(output()).contains("store 'pages' gets the options of the source");
    for (String command : List.of("STORE.LIST", "ACL LIST")) {
      assertThat(call(target, command)).isEqualTo(call(source, command));
    }
    for (String store : stores) {
      assertThat(call(target, "STORE.INFO " + store))
          .startsWith(call(source, "STORE.INFO " + store).split("keys, ", -1)[0]);
      assertThat(inStore(target, store, "GET k")).isEqualTo(store);
      assertThat(inStore(target, store, "TTL k")).isEqualTo("-1");
    }
  }

  @Test
  @Integration
  void storesOfACluster_comeBackInAnother_andInASingleServer() throws IOException {
    Hydrion source = cluster(2).getFirst();
    fillStores(source);
    List<String> content = storesOf(source);
    assertThat(content).contains("59", "brief59", "\0cold59");
    assertSucceeds(backup(source.port()));
    for (Hydrion target : List.of(cluster(3).getLast(), server())) {
      assertSucceeds(restore(target.port()));
      assertThat(storesOf(target)).isEqualTo(content);
    }
  }

  @Test
  @Integration
  void storeThatIsTooSmall_evictsOnlyWithPermission() throws IOException {
    Hydrion source = server();
    for (int i = 0; i < 30; i++) {
      inStore(source, "3", "SETRANGE k" + i + " 100000 x");
    }
    assertSucceeds(backup(source.port()));
    String small = "small number 3 maxmemory 1mb ttl 9 policy ";
    assertFails(restore(server("store", small + "fifo").port()), "use --allow-eviction");
    assertSucceeds(restore(server("store", small + "fifo").port(), "--allow-eviction"));
    assertThat(output()).contains("The store 'small' is full, and evicts keys.");
    String[] cold = {"store", small + "fifo engine disk maxdisk 1mb"};
    assertFails(restore(server(cold).port()), "use --allow-eviction");
    assertSucceeds(restore(server(cold).port(), "--allow-eviction"));
    Hydrion queue = server("store", small + "noeviction");
    assertSucceeds(restore(queue.port()));
    assertThat(call(queue, "STORE.INFO small"))
        .contains("maxmemory, 1048576", "ttl, 9,", "keys, 30, expires, 0");
  }

  @Integration
  @Test
  void reimport_completesAnAppendOfWhichTheClusterHasSomeEvents() throws IOException {
    Hydrion source = server();
    call(source, "EVENT.APPEND s both ID 1 EVENT only ID 2");
    assertSucceeds(backup(source.port()));
    Hydrion target = server();
    call(target, "EVENT.APPEND s before EVENT both ID 1");
    new Reimport("*", false)
        .run(new FileDisk(), folder().resolve("shard-0.rdb"), deployment(target.port()));
    assertThat(call(target, "EVENT.READ s")).containsOnlyOnce("both").containsOnlyOnce("only");
  }

  @Integration
  @Test
  void reimport_hasAllEventsOfAStreamThatBeganAgainAfterAPurge() throws IOException {
    Hydrion primary = server("repl-diskless-sync-delay", "0");
    Hydrion replica = server();
    call(replica, "REPLICAOF 127.0.0.1 " + primary.port());
    call(primary, "EVENT.APPEND s old");
    await()
        .atMost(Duration.ofMinutes(1))
        .until(() -> call(replica, "EVENT.READ s").contains("old"));
    call(primary, "EVENT.DELETE s");
    call(primary, "DISK.PURGE"); // the replica keeps the records of the deleted stream
    call(primary, "EVENT.APPEND s new");
    await()
        .atMost(Duration.ofMinutes(1))
        .until(() -> call(replica, "EVENT.READ s").contains("new"));
    call(replica, "REPLICAOF NO ONE");
    assertSucceeds(backup(replica.port()));
    Hydrion target = server();
    new Reimport("*", false)
        .run(new FileDisk(), folder().resolve("shard-0.rdb"), deployment(target.port()));
    assertThat(call(target, "EVENT.READ s")).contains("data, new").doesNotContain("data, old");
  }

  @Test
  void reimport_putsNoKeyIntoAnotherStoreWithTheSameNumber() throws IOException {
    Hydrion source = server("store", "mine");
    inStore(source, "mine", "SET k v");
    assertSucceeds(backup(source.port()));
    Path file = folder().resolve("shard-0.rdb");
    Hydrion other = server("store", "theirs");
    Reimport reimport = new Reimport("*", false);
    reimport.run(new FileDisk(), file, deployment(other.port()));
    assertThat(reimport.summary()).endsWith("Keys of stores that the cluster lacks: 1.");
    assertThat(inStore(other, "theirs", "DBSIZE")).isEqualTo("0");
    inStore(source, "mine", "DEL k");
    new Reimport("*", false).run(new FileDisk(), file, deployment(source.port()));
    assertThat(inStore(source, "mine", "GET k")).isEqualTo("v");
  }

  @Integration
  @ParameterizedTest
  @ValueSource(strings = {"replica", "witness", "proxy", "sentinel"})
  void group_isSourceAndTarget_throughAnyPort(String kind) throws IOException {
    TestGroup source = group();
    TestGroup target = group();
    fillStores(source.first);
    inStore(source.first, "5", "MSET a 1 b 2");
    for (String command :
        List.of(
            "TS.CREATE raw",
            "TS.CREATE sums",
            "TS.CREATERULE raw sums AGGREGATION sum 10",
            "EVENT.APPEND log opened",
            "ACL SETUSER app on >secret")) {
      call(source.first, command);
    }
    assertSucceeds(backup(port(source, kind)));
    assertSucceeds(restore(port(target, kind)));

    target.failOver();
    assertThat(storesOf(target.second)).isEqualTo(storesOf(source.first));
    assertThat(inStore(target.second, "5", "MGET a b")).isEqualTo("[1, 2]");
    assertThat(call(target.second, "EVENT.READALL")).contains("opened");
    assertThat(call(target.witness, "ACL USERS")).contains("app");
  }

  private static int port(TestGroup group, String kind) {
    return switch (kind) {
      case "replica" -> group.second.port();
      case "witness" -> group.witness.port();
      case "proxy" -> group.proxyPort;
      default -> group.sentinelPort;
    };
  }

  @Integration
  @Test
  void failoverOfAGroup_repeatsABackup_andFailsARestore() throws IOException {
    TestGroup source = group();
    call(source.first, "MSET a 1 b 2");
    FileDisk disk = new FileDisk();
    new Backup(
            intercepted(source.proxyPort, "PSYNC", 1, source::failOver),
            disk,
            disk,
            folder(),
            false,
            progress())
        .run(2);
    assertThat(output()).contains("Attempt 1 has failed", "is complete: 2 keys");

    TestGroup target = group();
    Restore restore = new Restore(disk, null, folder(), progress());
    Deployment failing = intercepted(target.proxyPort, "RESTORE", 1, target::failOver);
    assertThatThrownBy(() -> restore.into(failing, UserRules.Mode.ADD, false))
        .isInstanceOf(IOException.class);
    assertThat(output()).contains("only a part of the backup");
  }

  @Test
  void blessedKeys_areRestoredAndReimportedAsBlessed() throws IOException {
    Hydrion source = server();
    call(source, "MSET a 1 b 2");
    call(source, "BLESS SET a NO-EVICT");
    assertSucceeds(backup(source.port()));
    Hydrion target = server();
    assertSucceeds(restore(target.port()));
    assertThat(call(target, "BLESS SCAN 0 NO-EVICT")).isEqualTo("[0, [a]]");
    call(target, "FLUSHALL");
    new Reimport("*", false)
        .run(new FileDisk(), folder().resolve("shard-0.rdb"), deployment(target.port()));
    assertThat(call(target, "BLESS SCAN 0 NO-EVICT")).isEqualTo("[0, [a]]");
  }
}
