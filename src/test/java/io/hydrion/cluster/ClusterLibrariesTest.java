package io.hydrion.cluster;

import static org.assertj.core.api.Assertions.assertThat;
import static org.assertj.core.api.Assertions.assertThatThrownBy;

import io.hydrion.Hydrion;
import io.hydrion.cluster.topology.SharedLibraries;
import io.hydrion.script.FunctionLibrary;
import io.hydrion.util.Bytes;
import java.io.IOException;
import java.util.List;
import java.util.Map;
import org.junit.jupiter.api.Test;
import redis.clients.jedis.Jedis;

/** Tests that the function libraries of a cluster are the same on all of its nodes. */
class ClusterLibrariesTest extends TwoNodes {
  static String library(String name, String function, int result) {
    return "#!lua name=%s\nredis.register_function('%s', function() return %d end)"
        .formatted(name, function, result);
  }

  static void load(Hydrion node, String code) {
    try (Jedis client = direct(node)) {
      client.functionLoadReplace(code);
    }
  }

  @Test
  void changeOnOneNode_holdsOnAll_alsoOnThoseThatJoinLater() throws IOException {
    load(first, library("old", "f", 1));
    assertThat(call(second, "FCALL f 1 a")).isEqualTo("1");

    try (Jedis client = direct(second)) {
      client.functionDelete("old");
    }
    assertThat(call(first, "FCALL f 1 b")).contains("not found");

    load(second, library("new", "f", 2));
    try (Jedis client = direct(join())) {
      assertThat(call(client, "FCALL f 0")).isEqualTo("2");
    }
  }

  @Test
  void libraryThatIsLargerThanTheTopologyMayBe_reachesAllNodes() {
    load(first, library("large", "f", 1) + "\n--" + "x".repeat(2_500_000));
    assertThat(call(second, "FCALL f 1 a")).isEqualTo("1");
  }

  @Test
  void commandThatAClusterClientSendsToEachPrimary_succeedsOnceOnEach() {
    String code = library("lib", "f", 1);
    try (Jedis one = direct(first);
        Jedis two = direct(second)) {
      one.functionLoad(code);
      assertThatThrownBy(() -> two.functionLoad(library("lib", "f", 2)))
          .hasMessageContaining("already exists");
      assertThat(two.functionLoad(code)).isEqualTo("lib");
      for (Jedis client : List.of(one, two)) {
        assertThatThrownBy(() -> client.functionLoad(code)).hasMessageContaining("already exists");
      }

      byte[] dump = one.functionDump();
      for (String reply : List.of("OK", "ERR Library not found")) {
        assertThat(call(one, "FUNCTION DELETE lib")).isEqualTo(reply);
        assertThat(call(two, "FUNCTION DELETE lib")).isEqualTo(reply);
      }

      assertThat(two.functionRestore(dump)).isEqualTo("OK");
      assertThat(one.functionRestore(dump)).isEqualTo("OK");
    }
  }

  @Test
  void libraries_takeAtMostAQuarterOfTheMemory() {
    callDirect(first, "CONFIG SET maxmemory 4mb");
    assertThatThrownBy(() -> load(first, library("large", "f", 1) + "--" + "x".repeat(1 << 20)))
        .hasMessageStartingWith("OOM");
  }

  @Test
  void refusedLibrary_changesNoNode() {
    load(first, library("one", "f", 1));
    assertThatThrownBy(() -> load(second, library("two", "f", 2)))
        .hasMessageContaining("Function f already exists");
    assertThat(call(second, "FUNCTION LIST")).contains("one").doesNotContain("two");
  }

  @Test
  void libraryWhoseCodeNoNodeHas_isReported_untilItIsLoadedAgain() {
    String code = library("lost", "f", 1);
    Map<String, String> digests = Map.of("lost", FunctionLibrary.digestOf(Bytes.of(code)));
    authority.propose(SharedLibraries.of(Map.of()).change(digests, "1")).join();

    assertThat(call(first, "FCALL f 1 b")).startsWith("TRYAGAIN");
    assertThat(call(first, "CLUSTER PROBLEMS")).contains("lacks the function library lost");

    load(second, code);
    assertThat(call(first, "FCALL f 1 b")).isEqualTo("1");
    assertThat(call(first, "CLUSTER PROBLEMS")).isEmpty();
  }
}
