package io.hydrion.engine;

import static org.assertj.core.api.Assertions.assertThat;

import io.hydrion.execution.change.ChangeOrigin;
import io.hydrion.execution.change.KeyChange;
import io.hydrion.execution.change.KeyListener;
import io.hydrion.store.Entry;
import io.hydrion.store.Keyspace;
import io.hydrion.testing.ManualClock;
import io.hydrion.testing.TestClient;
import io.hydrion.util.Bytes;
import java.util.List;
import java.util.concurrent.CopyOnWriteArrayList;
import java.util.stream.IntStream;
import org.junit.jupiter.api.AfterEach;
import org.junit.jupiter.api.BeforeEach;
import org.junit.jupiter.api.Test;
import org.junit.jupiter.params.ParameterizedTest;
import org.junit.jupiter.params.provider.ValueSource;

/** A feature costs nothing for the keys and commands that do not use it. */
class UnusedFeaturesTest {
  private final Engine engine = TestClient.newEngine(new ManualClock());
  private final TestClient client = new TestClient(engine);
  private final Keyspace keyspace = engine.context().keyspace();

  /** The key of each recorded change, followed by "!" if the command had locked all shards. */
  private final List<String> recorded = new CopyOnWriteArrayList<>();

  @BeforeEach
  void listen() {
    engine
        .context()
        .keyListeners()
        .add(
            new KeyListener() {
              @Override
              public boolean wants(int database, Entry key, String event) {
                return false;
              }

              @Override
              public void keyChanged(KeyChange change, ChangeOrigin origin) {
                recorded.add(Bytes.string(change.key().bytes()) + (holdsAllShards() ? "!" : ""));
              }
            });
  }

  private boolean holdsAllShards() {
    return IntStream.range(0, keyspace.shardCount()).allMatch(i -> keyspace.shard(i).isHeld());
  }

  @AfterEach
  void stop() {
    engine.close();
  }

  private void run(String... lines) {
    for (String line : lines) {
      assertThat(client.inline(line + "\r\n")).singleElement().asString().doesNotStartWith("-");
    }
  }

  @Test
  void changes_areRecordedOnlyForKeysThatAreFollowed() {
    run("WATCH w", "TS.CREATE s LABELS a b");
    for (String prefix : List.of("a", "abc", "abd", "ca")) {
      run("FT.CREATE " + prefix + " PREFIX 1 " + prefix + " SCHEMA t TAG");
    }
    recorded.clear();
    run("TS.ADD s 1 1");
    for (String key : "0 a ab abcd abe b c cab cb w {w}x {s}x s s".split(" ")) {
      run("SET " + key + " 1");
    }
    run("UNWATCH", "SET w 2", "SELECT 1", "SET a 1");
    assertThat(recorded).containsExactly("a", "ab", "abcd", "abe", "cab", "w", "s");
  }

  @ParameterizedTest
  @ValueSource(
      strings = {"TS.DELETERULE a b", "DEL a b", "MSET a 1 b 1", "FLUSHALL", "RENAME b {a}b"})
  void ruleBetweenSlots_serializesOnlyWhatMayFollowIt_andOnlyWhileItExists(String end) {
    String add = "EVAL \"return redis.call('TS.INCRBY', KEYS[1], 1)\" 1 s";
    run(
        "TS.CREATE a",
        "TS.CREATE b",
        "TS.CREATE s",
        "TS.CREATERULE a b AGGREGATION sum 10",
        "WATCH k s");
    recorded.clear();
    run("EVAL \"return redis.call('INCR', KEYS[1])\" 1 k", add);
    assertThat(recorded).containsExactly("k", "s!");
    run(end, add);
    assertThat(recorded).endsWith("s");
  }

  @Test
  void linkThatARenameHasMadeDistant_isFollowedAfterItsOtherEndIsGone() {
    run(
        "TS.CREATE a",
        "TS.CREATE {a}b",
        "TS.CREATERULE a {a}b AGGREGATION sum 10",
        "RENAME {a}b b",
        "DEL b");
    run("TS.INFO a", "TS.ADD a 1 1", "TS.ADD a 100 1");
  }

  private void loadFunction(String registration) {
    client.call("FUNCTION", "LOAD", "REPLACE", "#!lua name=l\n" + registration);
  }

  @ParameterizedTest
  @ValueSource(
      strings = {
        "redis.register_function('f', function(keys) return redis.call('INCR', keys[1]) end)",
        "local n = 0 local function f() n = n + 1 return n end"
            + " redis.register_function{function_name = 'f', callback = f, flags = {'no-writes'}}"
      })
  void boundedFunction_staysOnItsThread_unlessATransactionCouldReplaceIt(String library) {
    loadFunction(library);
    assertThat(client.call("FCALL", "f", "1", "k")).isEqualTo(1L);
    run("MULTI", "FCALL f 1 k");
    assertThat(client.call("EXEC")).isEqualTo(TestClient.BLOCKED);
  }

  @ParameterizedTest
  @ValueSource(
      strings = {
        "redis.register_function('f', function(keys) while keys[1] do end end)",
        "local function f(keys) return keys[1] and f(keys) end redis.register_function('f', f)",
        "local f = function() for i = 1, 100000 do end end redis.register_function{function_name ="
            + " 'f', callback = f}"
      })
  void functionThatMayTakeLong_leavesItsThread(String library) {
    loadFunction(library);
    assertThat(client.call("FCALL", "f", "0")).isEqualTo(TestClient.BLOCKED);
  }
}
