package io.hydrion.server.http.routes;

import static org.assertj.core.api.Assertions.assertThat;

import io.hydrion.server.http.HttpServerFixture;
import io.hydrion.util.Bytes;
import java.util.Base64;
import java.util.HashSet;
import java.util.List;
import java.util.Set;
import java.util.regex.Pattern;
import org.junit.jupiter.api.Test;
import org.junit.jupiter.api.Timeout;

/**
 * Tests that the metrics are in valid Prometheus format and match what redis_exporter's dashboards
 * expect.
 */
@Timeout(60)
class MetricsRoutesTest {
  private static final Pattern SAMPLE =
      Pattern.compile(
          "((?:redis|jvm)_\\w+?)(_sum|_count|_bucket)?(\\{\\w+=\"([^\"\\\\\\n"
              + "]|\\\\.)*\"(,\\w+=\"[^\"\\n"
              + "]*\")*\\})? -?\\d+(\\.\\d+)?(E-?\\d+)?");

  /**
   * The metrics that the two redis_exporter dashboards use, except those that only replicas have.
   */
  private static final List<String> ON_DASHBOARDS =
      List.of(
          "redis_blocked_clients ",
          "redis_commands_duration_seconds_total{cmd=\"get\"} ",
          "redis_commands_total{cmd=\"get\"} 2\n",
          "redis_connected_clients ",
          "redis_connected_slaves ",
          "redis_db_keys{db=\"db0\"} 2\n",
          "redis_db_keys_expiring{db=\"db0\"} 1\n",
          "redis_evicted_keys_total 0\n",
          "redis_expired_keys_total 0\n",
          "redis_keyspace_hits_total 1\n",
          "redis_keyspace_misses_total 1\n",
          "redis_memory_max_bytes ",
          "redis_memory_used_bytes ",
          "redis_memory_used_rss_bytes ",
          "redis_net_input_bytes_total ",
          "redis_net_output_bytes_total ",
          "redis_uptime_in_seconds ",
          "redis_up 1\n");

  @Test
  void metrics_ofAUserWithOnlyInfo_causeNoDenials() {
    try (HttpServerFixture http = new HttpServerFixture()) {
      http.server.client().call("ACL", "SETUSER", "m", "on", ">p", "+info");
      // Base64 for the credentials m:p.
      assertThat(http.get("/metrics", "authorization", "Basic bTpw"))
          .contains("redis_up 1")
          .doesNotContain("redis_slowlog_length");
      assertThat(http.info("acl_access_denied_cmd")).isZero();
    }
  }

  @Test
  void metrics_areThoseOfInfo() {
    try (HttpServerFixture http = new HttpServerFixture("slowlog-log-slower-than", "0")) {
      for (String path : List.of("/set/a/1", "/set/b/1/EX/100", "/get/a", "/get/none", "/nosuch")) {
        http.post(path, "");
      }
      var response = http.send(http.request("/metrics"));
      assertThat(response.headers().firstValue("content-type").orElse(""))
          .startsWith("text/plain; version=0.0.4");
      assertThat(response.body()).contains(ON_DASHBOARDS);
      assertThat(response.body())
          .contains("redis_instance_info{role=\"master\",redis_version=\"8.0.6\"")
          .contains("redis_errors_total{err=\"ERR\"} 1\n")
          .contains("redis_latency_percentiles_usec{cmd=\"get\",quantile=\"99.9\"} ")
          .contains("redis_latency_percentiles_usec_count{cmd=\"get\"} 2\n")
          .contains("# TYPE redis_commands_latencies_usec histogram\n")
          .contains("redis_commands_latencies_usec_bucket{cmd=\"get\",le=\"1\"} ")
          .contains("redis_commands_latencies_usec_bucket{cmd=\"get\",le=\"+Inf\"} 2\n")
          .contains("redis_commands_latencies_usec_count{cmd=\"get\"} 2\n")
          .contains("\nredis_total_system_memory_bytes ")
          .contains("redis_slowlog_length ");
      assertIsWellFormed(response.body());
    }
  }

  @Test
  void metrics_haveTheJvmAndPauses_andTheUsersThatTheReaderMayList() {
    try (HttpServerFixture http = new HttpServerFixture()) {
      http.server.client().call("ACL", "SETUSER", "m", "on", ">p", "+info");
      http.server.client().call("ACL", "SETUSER", "é\"}\\", "on", ">p", "+ping");
      String login = "Basic " + Base64.getEncoder().encodeToString(Bytes.utf8("é\"}\\:p"));
      http.get("/ping", "authorization", login);
      http.get("/get/a", "authorization", login);

      String all = http.send(http.request("/metrics")).body();
      assertThat(all)
          .contains("\njvm_gc_collection_seconds_count{gc=\"")
          .contains("\njvm_memory_used_bytes{area=\"heap\"} ")
          .contains("\nredis_pauses_total{event_name=\"gc-pause\"} 0\n")
          .contains("\nredis_user_commands_total{user=\"é\\\"}\\\\\"} 1\n")
          .contains("\nredis_user_errors_total{user=\"é\\\"}\\\\\"} 1\n");
      assertIsWellFormed(all);
      assertThat(http.get("/metrics", "authorization", "Basic bTpw"))
          .contains("redis_user_commands_total{user=\"m\"} 1\n")
          .doesNotContain("user=\"default", "user=\"é");
    }
  }

  /**
   * Each metric has one HELP and one TYPE line, right before its samples, and no sample comes
   * twice.
   */
  private static void assertIsWellFormed(String text) {
    Set<String> seen = new HashSet<>();
    String current = "";
    for (String line : text.split("\n")) {
      if (line.startsWith("# HELP ")) {
        current = line.split(" ")[2];
        assertThat(seen.add(current)).as(line).isTrue();
      } else if (line.startsWith("# TYPE ")) {
        assertThat(line.split(" ")[2]).isEqualTo(current);
      } else {
        assertThat(line).matches(SAMPLE).startsWith(current);
        assertThat(seen.add(line.substring(0, line.lastIndexOf(' ')) + " ")).as(line).isTrue();
      }
    }
  }
}
