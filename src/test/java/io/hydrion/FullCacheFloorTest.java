package io.hydrion;

import static java.util.stream.Collectors.joining;
import static org.assertj.core.api.Assertions.assertThat;
import static org.assertj.core.api.Assertions.assertThatThrownBy;

import java.io.IOException;
import java.util.SplittableRandom;
import org.junit.jupiter.api.BeforeEach;
import org.junit.jupiter.api.Test;
import redis.clients.jedis.exceptions.JedisDataException;

/** What a full heap loses to commands that store nothing in the end. */
class FullCacheFloorTest extends FullCacheFixture {
  @BeforeEach
  void startServer() throws IOException {
    start(true, "--maxmemory 100% --maxmemory-policy allkeys-lru");
  }

  @Test
  void tableThatCannotFit_costsOnlyTheRoomToReceiveIt() {
    fill();
    String csv =
        new SplittableRandom(1).longs(1_850_000).mapToObj(n -> "x" + n).collect(joining("\n"));
    assertThatThrownBy(() -> table("LOAD", "t", csv)).hasMessageStartingWith("OOM");
    assertThat(info("used_memory_dataset"))
        .isGreaterThan(info("maxmemory_effective") - 2L * csv.length());
  }

  @Test
  void scriptThatListsAllKeys_leavesThem() {
    assertThat(write(170 * MB, 200)).isZero();
    try {
      client.eval("return #redis.call('keys', '*')");
    } catch (JedisDataException e) {
      assertThat(e).hasMessageContaining("memory");
    }
    assertThat(info("used_memory")).isGreaterThan(info("maxmemory_effective") / 100 * 85);
  }
}
