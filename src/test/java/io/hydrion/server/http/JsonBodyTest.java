package io.hydrion.server.http;

import static org.assertj.core.api.Assertions.assertThat;
import static org.assertj.core.api.Assertions.assertThatThrownBy;

import com.fasterxml.jackson.databind.JsonNode;
import com.sun.management.ThreadMXBean;
import io.hydrion.util.Bytes;
import io.vertx.ext.web.handler.HttpException;
import java.io.IOException;
import java.lang.management.ManagementFactory;
import org.junit.jupiter.api.Test;
import org.junit.jupiter.params.ParameterizedTest;
import org.junit.jupiter.params.provider.CsvSource;
import org.junit.jupiter.params.provider.ValueSource;

class JsonBodyTest {
  private static JsonNode parse(String json) {
    return JsonBody.DATA.object(new OutputBuffer(0).add(Bytes.of(json.replace('\'', '"'))));
  }

  @ParameterizedTest
  @CsvSource({"'', ''", "YQ==, a", "YQ, a", "YWI, ab", "Pz8\\/, ???"})
  void data_isDecoded(String base64, String bytes) throws IOException {
    JsonNode json = parse("{'a': {'data': '!'}, 'data': '" + base64 + "', 'b': null, 'c': 1}");
    assertThat(json.get("data").binaryValue()).isEqualTo(Bytes.of(bytes));
    assertThat(json.at("/a/data").asText()).isEqualTo("!");
    assertThat(json.get("b").isNull()).isTrue();
    assertThat(json.get("c").asInt()).isOne();
  }

  @ParameterizedTest
  @ValueSource(
      strings = {
        "",
        "[]",
        "{",
        "{'a'}",
        "{'a':}",
        "{'a':1,}",
        "{} 1",
        "{'data':'!'}",
        "{'data':'Y'}",
        "{'data':'YQ='}",
        "{'data':'YQ",
        "{'data':'YQ\\u20acx'}",
        "{'data':'YQ=x'}"
      })
  void invalidBody_isABadRequest(String json) {
    assertThatThrownBy(() -> parse(json))
        .isInstanceOfSatisfying(
            HttpException.class, e -> assertThat(e.getStatusCode()).isEqualTo(400));
  }

  @Test
  void longData_isNeverAString() throws IOException {
    byte[] body = Bytes.of("{\"data\":\"" + "A".repeat(20_000_000) + "\"}");
    ThreadMXBean threads = (ThreadMXBean) ManagementFactory.getThreadMXBean();
    parse("{'data': 'YQ'}"); // loads classes before allocations are measured
    long before = threads.getCurrentThreadAllocatedBytes();
    JsonNode json = JsonBody.DATA.object(new OutputBuffer(body, body.length));
    assertThat(threads.getCurrentThreadAllocatedBytes() - before)
        .isLessThan(JsonBody.DATA.memory(body.length));
    assertThat(JsonBody.DATA.memory(body.length)).isLessThan(3L * body.length);
    assertThat(json.get("data").binaryValue().length).isEqualTo(15_000_000);
  }
}
