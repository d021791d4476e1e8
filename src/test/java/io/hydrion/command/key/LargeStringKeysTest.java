package io.hydrion.command.key;

import static java.util.Objects.requireNonNull;
import static org.assertj.core.api.Assertions.assertThat;

import io.hydrion.engine.Engine;
import io.hydrion.memory.SlabAllocator;
import io.hydrion.memory.Span;
import io.hydrion.persistence.snapshot.Snapshot;
import io.hydrion.protocol.LargeArgument;
import io.hydrion.store.Entry;
import io.hydrion.store.Keyspace;
import io.hydrion.store.Partition;
import io.hydrion.store.Shard;
import io.hydrion.testing.ManualClock;
import io.hydrion.testing.SnapshotFiles;
import io.hydrion.testing.TestClient;
import io.hydrion.util.Buffers;
import io.hydrion.util.Bytes;
import java.nio.file.Path;
import java.util.List;
import java.util.function.BiFunction;
import org.junit.jupiter.api.AutoClose;
import org.junit.jupiter.api.Test;
import org.junit.jupiter.api.io.TempDir;
import org.junit.jupiter.params.ParameterizedTest;
import org.junit.jupiter.params.provider.ValueSource;

/** Tests that a large string stays where it is when its key gets another name or expiry. */
class LargeStringKeysTest {
  private static final String VALUE = "0123456789".repeat(120_000);
  private static final String LONG_NAME = "n".repeat(900);

  @AutoClose private final Engine engine = TestClient.newEngine(new ManualClock());
  private final TestClient client = new TestClient(engine);
  private final Keyspace keyspace = engine.context().keyspace();
  private final SlabAllocator slabs = keyspace.slabs();

  private <T> T withRecord(int database, String key, BiFunction<Partition, Entry, T> action) {
    Entry entry = new Entry().key(Bytes.of(key), 0, key.length(), keyspace.seed());
    Shard shard = keyspace.shardOfSlot(entry.slot());
    shard.lock();
    try {
      Partition partition = shard.partitionForWrite(database);
      partition.find(entry);
      return action.apply(partition, entry);
    } finally {
      shard.unlock();
    }
  }

  private Span spanOf(int database, String key) {
    return withRecord(
        database, key, (keys, entry) -> requireNonNull(keys.arena().spanOf(entry.place())));
  }

  private void setFromArgument(String key) {
    LargeArgument large = requireNonNull(LargeArgument.tryAllocate(slabs, 30, VALUE.length()));
    large.bytes().put(0, Bytes.of(VALUE));
    String head = "*3\r\n$3\r\nSET\r\n$1\r\n" + key + "\r\n$" + VALUE.length() + "\r\n";
    client.inline(head);
    client.session.decoder().detach(large);
    assertThat(client.inline(head + "\r\n")).containsExactly("OK");
    assertThat(spanOf(0, key)).isSameAs(large.span());
  }

  @ParameterizedTest
  @ValueSource(strings = {"argument", "SET", "APPEND"})
  void newNameDatabaseOrExpiry_doesNotCopyTheValue(String origin) {
    if (origin.equals("argument")) {
      setFromArgument("k");
    } else {
      client.call(origin, "k", VALUE.substring(0, 10));
      client.call(origin, "k", origin.equals("SET") ? VALUE : VALUE.substring(10));
    }
    Span span = spanOf(0, "k").retain(); // as a reply that is still being sent does
    client.call("SET", "{k}old", "v");

    assertThat(client.inline("EXPIRE k 100\r\nPERSIST k\r\nEXPIRE k 200\r\nRENAME k {k}old\r\n"))
        .containsExactly(1L, 1L, 1L, "OK");
    assertThat(client.call("RENAME", "{k}old", LONG_NAME)).isEqualTo("OK");
    assertThat(client.call("MOVE", LONG_NAME, "1")).isEqualTo(1L);

    assertThat(spanOf(1, LONG_NAME)).isSameAs(span);
    span.release();
    assertThat(slabs.retainedBytes()).isZero();
    assertThat(client.inline("DBSIZE\r\nSELECT 1\r\nTTL " + LONG_NAME + "\r\n"))
        .containsExactly(0L, "OK", 200L);
    assertThat(client.call("APPEND", LONG_NAME, "!")).isEqualTo(VALUE.length() + 1L);
    assertThat(VALUE.concat("!").equals(client.call("GET", LONG_NAME))).isTrue();
    client.call("DEL", LONG_NAME);
    assertThat(keyspace.memory()).isZero();
    assertThat(slabs.spanBytes()).isZero();
  }

  @Test
  void nameThatDoesNotFitBeforeTheValue_getsACopy() {
    String name = "n".repeat(5000);
    client.call("SET", "k", VALUE);
    client.call("RENAME", "k", name);
    assertThat(VALUE.equals(client.call("GET", name))).isTrue();
    assertThat(client.call("DBSIZE")).isEqualTo(1L);
  }

  @Test
  void contentType_staysWithTheValue() {
    byte[] type = Bytes.of("text/plain");
    withRecord(
        0,
        "k",
        (keys, entry) -> {
          keys.storeTyped(entry, VALUE.length(), type, Partition.NEVER, 0, false);
          Buffers.copy(Bytes.of(VALUE), 0, entry.bytes(), entry.valueOffset(), VALUE.length());
          return entry;
        });
    Span span = spanOf(0, "k");
    client.inline("EXPIRE k 100\r\nRENAME k other\r\n");
    assertThat(spanOf(0, "other")).isSameAs(span);
    byte[] kept = withRecord(0, "other", (keys, entry) -> entry.contentType());
    assertThat(kept).isEqualTo(type);
    assertThat(VALUE.equals(client.call("GET", "other"))).isTrue();
  }

  @Test
  void secureDelete_leavesNothingOfTheOldName() {
    client.call("CONFIG", "SET", "secure-delete", "yes");
    client.call("SET", "secret".repeat(20), VALUE);
    client.call("RENAME", "secret".repeat(20), "k");
    Span span = spanOf(0, "k");
    assertThat(Buffers.string(span.buffer(), span.offset(), 2000)).doesNotContain("secret");
  }

  @Test
  void snapshot_hasTheOldNamesAndExpiries(@TempDir Path directory) {
    SnapshotFiles files = new SnapshotFiles(engine, directory);
    List.of("a", "b", "c").forEach(key -> client.call("SET", key, VALUE));
    client.call("EXPIRE", "c", "100");
    Path before = files.write(files.begin(), "before");

    Snapshot snapshot = files.begin();
    client.inline("RENAME a other\r\nEXPIRE b 100\r\nRENAME b more\r\nPERSIST c\r\n");

    assertThat(files.digest(files.write(snapshot, "after"))).isEqualTo(files.digest(before));
  }
}
