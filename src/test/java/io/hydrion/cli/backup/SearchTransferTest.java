package io.hydrion.cli.backup;

import static org.assertj.core.api.Assertions.assertThat;

import io.hydrion.Hydrion;
import io.hydrion.testing.Integration;
import io.hydrion.util.io.Disk;
import io.hydrion.util.io.FileDisk;
import java.nio.file.Files;
import java.nio.file.Path;
import java.util.List;
import org.junit.jupiter.api.Test;

/** Tests that backups and imports carry over search indexes and views. */
class SearchTransferTest extends Imports {
  private static void run(Hydrion server, String... commands) {
    for (String command : commands) {
      assertThat(direct(server.port(), command)).as(command).matches("OK|\\d+");
    }
  }

  private static String search(Hydrion server, String arguments) {
    return direct(server.port(), "FT.SEARCH " + arguments + " NOCONTENT SORTBY t");
  }

  @Integration
  @Test
  void backupOfAServer_isRestoredIntoACluster_andBack() throws Exception {
    Hydrion source = server();
    run(
        source,
        "FT.CREATE i SCHEMA t TEXT",
        "FT.ALIASADD j i",
        "FT.DICTADD i word",
        "TABLE.APPLYVIEW v TABLE\"t\" v n I64 t n I64",
        "FT.SYNUPDATE i g x y",
        "HSET a t x",
        "HSET b t y");
    assertSucceeds(backup(source.port()));
    List<Hydrion> nodes = cluster(2);
    assertSucceeds(restore(nodes.getFirst().port()));
    assertThat(search(nodes.getLast(), "j x")).isEqualTo("[2, a, b]");
    Files.move(folder(), folder().resolveSibling("earlier"));
    assertSucceeds(backup(nodes.getFirst().port()));
    Hydrion target = server();
    assertSucceeds(restore(target.port()));
    assertThat(search(target, "j x")).isEqualTo("[2, a, b]");
    assertThat(direct(target.port(), "FT.DICTDUMP i")).isEqualTo("[word]");
    assertThat(direct(target.port(), "TABLE.KEYS TABLE\"v\"")).isEqualTo("[t]");
  }

  @Test
  void backupOfRedis_isRestoredWithItsIndexes() throws Exception {
    Files.createDirectory(folder());
    Path rdb = Path.of("src/test/resources/search/search-8.0.6.rdb");
    Disk disk = new FileDisk();
    Manifest.Part keys = Manifest.Part.of(disk, Files.copy(rdb, folder().resolve("rdb")), n -> {});
    Manifest.Part users =
        Manifest.Part.of(disk, Files.createFile(folder().resolve("acl")), n -> {});
    List<Manifest.ShardFile> shards =
        List.of(new Manifest.ShardFile(keys, List.of("0-16383"), 8, 0));
    Files.write(
        folder().resolve(Manifest.FILE), new Manifest(1, "", "", false, users, shards).json());
    Hydrion target = server();
    assertSucceeds(restore(target.port()));
    assertThat(direct(target.port(), "FT._LIST")).isEqualTo("[books, notes]");
    assertThat(direct(target.port(), "FT.SEARCH library * LIMIT 0 0")).isEqualTo("[2]");
  }

  @Test
  void import_bringsIndexes_andFollowsTheirChanges() throws Exception {
    Hydrion source = server();
    Hydrion target = server();
    run(
        source,
        "FT.CREATE i PREFIX 1 a SCHEMA t TEXT",
        "FT.CREATE old PREFIX 1 o SCHEMA t TEXT",
        "FT.DICTADD i a b",
        "HSET a t x g y",
        "HSET o t x");
    Running running = follow(deployment(source.port()), target);
    run(
        source,
        "FT.ALTER i SCHEMA ADD g TAG",
        "_FT._ALIASADDIFNX j i",
        "FT.DROPINDEX old DD",
        "_FT.DICTADD i c",
        "FT.DICTDEL i a",
        "TABLE.APPLYVIEW v TABLE\"t\" v n I64 t n I64",
        "FT.CREATE new SCHEMA t TAG");
    running.finish();
    assertThat(direct(target.port(), "FT._LIST")).isEqualTo("[i, new]");
    assertThat(direct(target.port(), "FT.DICTDUMP i")).isEqualTo("[b, c]");
    assertThat(direct(target.port(), "TABLE.KEYS TABLE\"v\"")).isEqualTo("[t]");
    assertThat(search(target, "j @g:{y}")).isEqualTo("[1, a]");
    assertThat(search(target, "new *")).isEqualTo("[1, a]");
  }
}
