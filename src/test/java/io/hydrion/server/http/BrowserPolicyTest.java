package io.hydrion.server.http;

import static org.assertj.core.api.Assertions.assertThat;

import io.hydrion.TestServers;
import java.io.IOException;
import java.util.List;
import org.junit.jupiter.api.AfterEach;
import org.junit.jupiter.api.Test;
import org.junit.jupiter.api.Timeout;

/**
 * Tests the requests that a web page can trigger, sent as raw bytes. {@link ChromiumTest} sends
 * them from a real browser.
 */
@Timeout(60)
class BrowserPolicyTest {
  private static final String LOCAL = "Host: localhost";
  private static final String FOREIGN = "Host: attacker.example";

  private final HttpServerFixture http = new HttpServerFixture("protected-mode", "no");

  @AfterEach
  void close() {
    http.close();
  }

  private int status(String request, String... headers) throws IOException {
    String head = request + " HTTP/1.1\r\nConnection: close\r\n" + String.join("\r\n", headers);
    return Integer.parseInt(http.exchange(head + "\r\n\r\n").substring(9, 12));
  }

  @Test
  void getAndHead_withoutPassword_runNothingThatHasAnEffect() throws IOException {
    http.server.client().set("a", "1");
    for (String path :
        List.of(
            "/flushall",
            "/%46lushAll",
            "/flushall?_token=any",
            "/del/a/../../subscribe/x",
            "/getdel/a",
            "/touch/a",
            "/pfcount/h",
            "/publish/c/m",
            "/eval/return%201/0",
            "/eval_ro/return%201/0",
            "/config/set/maxmemory/1",
            "/script?flush",
            "/script/flush",
            "/client/pause/1",
            "/acl/setuser/x",
            "/memory/purge",
            "/event.append/s/x",
            "/event.snapshot/delete/s",
            "/table.cursor/del/t/1",
            "/ft.cursor/del/i/1",
            "/ft.cursor/read/i/1",
            "/auth/guess",
            "/monitor",
            "/save",
            "/shutdown")) {
      assertThat(status("GET " + path, LOCAL)).as(path).isEqualTo(405);
      assertThat(status("HEAD " + path, LOCAL)).as(path).isEqualTo(405);
    }
    assertThat(status("GET /flushall", LOCAL, "Authorization: Bearer any")).isEqualTo(405);
    assertThat(http.server.client().get("a")).isEqualTo("1");
  }

  @Test
  void get_withoutPassword_reads() throws IOException {
    http.server.client().set("a", "1");
    for (String path : List.of("/GET/a", "/object/ENCODING/a", "/dbsize", "/ping", "/info")) {
      assertThat(status("GET " + path, LOCAL)).as(path).isEqualTo(200);
    }
    assertThat(http.get("/nothing")).startsWith("400 {\"error\":\"ERR unknown command");
  }

  @Test
  void get_ofARenamedWrite_isRefusedToo() {
    try (HttpServerFixture renamed = new HttpServerFixture("rename-command", "flushall wipe")) {
      assertThat(renamed.get("/wipe")).startsWith("405 ");
      assertThat(renamed.post("/wipe", "")).startsWith("200 ");
    }
  }

  @Test
  void password_allowsWritesByGet_andAnyHost() throws IOException {
    TestServers.settings(http.server).set("requirepass", "secret");
    assertThat(status("GET /set/a/1?_token=secret", FOREIGN)).isEqualTo(200);
    assertThat(status("GET /set/a/1", FOREIGN, "Authorization: Bearer secret")).isEqualTo(200);
    assertThat(status("GET /set/a/1", FOREIGN)).isEqualTo(401);
    assertThat(status("GET /", FOREIGN)).isEqualTo(200);
  }

  @Test
  void host_withoutPassword_mustBeKnown() throws IOException {
    for (String host : List.of("LocalHost:80", "127.0.0.1", "10.1.2.3:9080", "[::1]:9080")) {
      assertThat(status("GET /ping", "Host: " + host)).as(host).isEqualTo(200);
    }
    for (String host :
        List.of("127.0.0.1.example", "localhost.example", "0.0.0.0", "[::]", "[::ffff:7f00:1]")) {
      assertThat(status("GET /ping", "Host: " + host)).as(host).isEqualTo(403);
    }
    assertThat(status("GET /ping", "Host: a{b}.example")).isIn(400, 403);
    for (String request :
        List.of("GET /", "GET /all", "GET /metrics", "POST /flushall", "DELETE /cache/a")) {
      assertThat(status(request, FOREIGN)).as(request).isEqualTo(403);
      assertThat(status(request, FOREIGN, "Authorization: Bearer any")).as(request).isEqualTo(403);
    }
    TestServers.settings(http.server).set("http-allowed-hosts", "cache cache.example");
    assertThat(status("GET /ping", "Host: Cache.example:9080")).isEqualTo(200);
    assertThat(status("GET /ping", FOREIGN)).isEqualTo(403);
    TestServers.settings(http.server).set("http-allowed-hosts", "*");
    assertThat(status("GET /ping", FOREIGN)).isEqualTo(200);
  }

  @Test
  void browser_thatHidesThePage_isRefused() throws IOException {
    String host = "Host: 10.1.2.3:9080";
    String browser = "User-Agent: Mozilla/5.0 (X11; Linux x86_64)";
    assertThat(status("GET /ping", host, browser)).isEqualTo(403);
    assertThat(status("GET /ping", host, browser, "Referer: http://10.1.2.3:90801/"))
        .isEqualTo(403);
    assertThat(status("POST /ping", host, browser, "Origin: null")).isEqualTo(403);
    assertThat(status("GET /ping", host, browser, "Referer: http://10.1.2.3:9080/")).isEqualTo(200);
    assertThat(status("POST /ping", host, browser, "Origin: http://10.1.2.3:9080")).isEqualTo(200);
    assertThat(status("GET /", host, browser)).isEqualTo(200);
    assertThat(status("GET /ping", host, browser + " PowerShell/7.5")).isEqualTo(200);
  }
}
