package io.hydrion.store;

import static org.assertj.core.api.Assertions.assertThat;

import io.hydrion.engine.Engine;
import io.hydrion.memory.BufferPool;
import io.hydrion.memory.Fragmentation;
import io.hydrion.memory.Span;
import io.hydrion.memory.VirtualMemory;
import io.hydrion.testing.Integration;
import io.hydrion.testing.ManualClock;
import io.hydrion.testing.TestClient;
import io.hydrion.testing.TestSeed;
import io.hydrion.util.Buffers;
import io.hydrion.util.Bytes;
import java.nio.ByteBuffer;
import java.util.ArrayList;
import java.util.Arrays;
import java.util.HashSet;
import java.util.List;
import java.util.Objects;
import java.util.Random;
import java.util.Set;
import java.util.regex.MatchResult;
import java.util.regex.Pattern;
import java.util.stream.Collectors;
import org.jspecify.annotations.Nullable;
import org.junit.jupiter.api.AfterEach;
import org.junit.jupiter.api.BeforeEach;
import org.junit.jupiter.api.Test;
import org.junit.jupiter.params.ParameterizedTest;
import org.junit.jupiter.params.provider.CsvSource;

/**
 * Tests that with secure-delete, the store's memory contains only data that commands can still
 * read.
 */
class ZeroingTest {
  private static final Pattern MARKER = Pattern.compile("<#[0-9]+>");

  private static final int MARKER_MAX = 16;

  private final ManualClock clock = new ManualClock();
  private final ByteBuffer slab = ByteBuffer.allocate(24 << 20);
  private final Engine engine =
      TestClient.newEngine(
          clock,
          new VirtualMemory() {
            private boolean isReserved;

            @Override
            public @Nullable ByteBuffer reserve(int bytes) {
              ByteBuffer only = isReserved ? null : slab;
              isReserved = true;
              return only;
            }

            /**
             * Does nothing, because the operating system is not required to clear discarded pages.
             */
            @Override
            public void discard(ByteBuffer reserved, int offset, int length) {}
          });
  private final TestClient client = new TestClient(engine);

  private final long seed = TestSeed.get();
  private final Random random = new Random(seed);
  private final List<String> made = new ArrayList<>();

  @BeforeEach
  void turnOn() {
    assertThat(call("CONFIG SET secure-delete yes")).isEqualTo("OK");
  }

  @AfterEach
  void close() {
    engine.close();
  }

  private String call(String command) {
    Object reply = client.call(command.split(" "));
    return String.valueOf(TestClient.BLOCKED.equals(reply) ? client.awaitReply() : reply);
  }

  private static Set<String> markers(String text) {
    return MARKER.matcher(text).results().map(MatchResult::group).collect(Collectors.toSet());
  }

  private Set<String> inMemory() {
    Keyspace keyspace = engine.context().keyspace();
    Set<String> found = new HashSet<>();
    // Keeps defragmentation from moving data during the search.
    keyspace.locks().lock(keyspace.allShards());
    try {
      byte[] all = slab.array();
      for (int at = 0; (at = Bytes.indexOf(all, at, all.length - MARKER_MAX, '<')) >= 0; at++) {
        found.addAll(markers(Bytes.string(all, at, MARKER_MAX)));
      }
    } finally {
      keyspace.locks().unlock(keyspace.allShards());
    }
    return found;
  }

  private void assertOnly(String readable) {
    Set<String> found = inMemory();
    Set<String> live = markers(readable);
    assertThat(found.stream().filter(marker -> !live.contains(marker))).as("left").isEmpty();
    assertThat(live.stream().filter(marker -> !found.contains(marker))).as("missed").isEmpty();
  }

  /**
   * Fills in a command template, replacing NEW with a new marker string, OLD with an earlier one,
   * and NUM and FEW with numbers.
   */
  private String fill(String template, int padding) {
    List<String> words = new ArrayList<>();
    for (String word : template.split(" ")) {
      if (word.equals("NEW") || (word.equals("OLD") && made.isEmpty())) {
        made.add("x".repeat(random.nextInt(padding)) + "<#" + made.size() + ">");
        words.add(made.getLast());
      } else {
        words.add(
            switch (word) {
              case "OLD" -> made.get(random.nextInt(made.size()));
              case "NUM" -> Integer.toString(random.nextInt(made.size() + 1));
              case "FEW" -> Integer.toString(random.nextInt(3));
              case "TAIL" -> Integer.toString(-1 - random.nextInt(3));
              default -> word;
            });
      }
    }
    return String.join(" ", words);
  }

  @ParameterizedTest
  @CsvSource({
    "SET k NEW, SET k x|DEL k|APPEND k NEW|SET k NEW EX 1000|GETDEL k, GET k",
    "SET NEW x, DEL OLD|RENAME OLD NEW|EXPIRE OLD 1000|UNLINK OLD, KEYS *",
    "HSET k NEW NEW, HDEL k OLD|HSET k OLD x|HSET k OLD NEW|HPEXPIRE k 0 FIELDS 1 OLD, HGETALL k",
    "SADD k NEW, SREM k OLD|SPOP k|SPOP k FEW, SMEMBERS k",
    "ZADD k NUM NEW, ZREM k OLD|ZPOPMIN k|ZREMRANGEBYRANK k 1 FEW|ZADD k XX NUM OLD, ZRANGE k 0 -1",
    "RPUSH k NEW, LPUSH k NEW|LPOP k|RPOP k FEW|LREM k 1 OLD|LTRIM k FEW TAIL|LSET k NUM x"
        + "|LINSERT k BEFORE OLD NEW|LMOVE k k LEFT RIGHT, LRANGE k 0 -1",
    "XADD k 0-* f NEW, XTRIM k MAXLEN NUM|XDEL k NTH|XTRIM k MAXLEN NUM ACKED, XRANGE k - +",
    "ARSET k NUM NEW, ARDEL k NUM|ARSET k NUM x, ARGETRANGE k 0 20000"
  })
  @Integration
  void slabs_haveOnlyWhatCanBeRead(String add, String changes, String read) throws Exception {
    String[] templates = changes.split("\\|");
    // The sizes cover all storage layouts: packed, in blocks, with separately stored elements, and
    // in a dedicated arena.
    for (int[] shape : new int[][] {{12, 4}, {600, 30}, {600, 3000}}) {
      made.clear();
      for (int round = 0; round < 4; round++) {
        for (int i = 0; i < shape[0] / 2; i++) {
          assertThat(call(fill(add, shape[1]))).doesNotStartWith("-");
        }
        assertThat(inMemory()).isNotEmpty();
        assertOnly(call(read));
        for (int i = 0; i < shape[0] / 3; i++) {
          String template = templates[random.nextInt(templates.length)];
          String reply =
              call(fill(template.replace("NTH", "0-" + random.nextInt(made.size())), shape[1]));
          assertThat(reply).doesNotContain("syntax", "unknown", "wrong number");
        }
        assertOnly(call(read));
        engine.context().keyspace().defragmenter().request(Fragmentation.Effort.EVERYTHING);
        engine.context().keyspace().defragmenter().step(Integer.MAX_VALUE);
      }
      assertOnly(call(read));
      call("FLUSHALL");
      assertThat(inMemory()).isEmpty();
    }
  }

  @Test
  void shorterValue_leavesTheOldEndOnlyWhenItIsOff() throws Exception {
    call("SET k " + "x".repeat(5000) + "<#1>");
    call("SET k " + "x".repeat(5000));
    assertThat(inMemory()).isEmpty();
    call("CONFIG SET secure-delete no");
    call("SET k " + "x".repeat(5000) + "<#2>");
    call("SET k " + "x".repeat(5000));
    assertThat(inMemory()).containsExactly("<#2>");
  }

  @Test
  void expiredAndEvictedKeys_areZeroed() throws Exception {
    call("SET expires <#1> PX 10");
    call("SET large " + "x".repeat(9 << 20) + "<#2>");
    assertThat(inMemory()).containsExactlyInAnyOrder("<#1>", "<#2>");
    clock.advanceMillis(1000);
    assertThat(call("GET expires")).isEqualTo("null");
    assertThat(inMemory()).containsExactly("<#2>");
    call("CONFIG SET maxmemory-policy allkeys-lru maxmemory 4mb");
    call("SET other x");
    assertThat(call("EXISTS large")).isEqualTo("0");
    assertThat(inMemory()).isEmpty();
  }

  @Test
  void span_isZeroedWithItsLastReference() {
    Span span = Objects.requireNonNull(engine.context().keyspace().slabs().tryAllocate(1024));
    int from = span.offset();
    Buffers.fill(span.buffer(), from, from + 1024, (byte) 1);
    span.retain().release();
    assertThat(Buffers.copy(span.buffer(), from, 1024)).containsOnly(1);
    span.release();
    assertThat(Buffers.copy(span.buffer(), from, 1024)).containsOnly(0);
  }

  @Test
  void pooledBuffer_isZeroed() {
    byte[] buffer = BufferPool.take(1 << 20);
    Arrays.fill(buffer, (byte) 1);
    BufferPool.release(buffer);
    assertThat(Arrays.mismatch(buffer, new byte[buffer.length])).isEqualTo(-1);
  }
}
