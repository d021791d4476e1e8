package io.hydrion.server.http.routes;

import static org.assertj.core.api.Assertions.assertThat;

import io.hydrion.server.http.HttpServerFixture;
import io.hydrion.util.Bytes;
import java.io.IOException;
import java.net.Socket;
import java.net.http.HttpResponse;
import java.nio.charset.StandardCharsets;
import java.util.ArrayList;
import java.util.List;
import java.util.Scanner;
import java.util.regex.Pattern;
import org.junit.jupiter.api.AutoClose;
import org.junit.jupiter.api.Test;

/** Tests the HTTP routes that the web console needs. ConsoleTest tests the console in a browser. */
class ConsoleRoutesTest {
  private static final Pattern FILE = Pattern.compile("(?:console|\\.)/([a-z-]+\\.(js|css|svg))");

  @AutoClose private final HttpServerFixture http = new HttpServerFixture("requirepass", "secret");

  @Test
  void everyFileThatThePageNames_isServedWithoutThePassword() {
    List<String> paths = new ArrayList<>(List.of("/"));
    for (int i = 0; i < paths.size(); i++) {
      String response = http.get(paths.get(i));
      assertThat(response).as(paths.get(i)).startsWith("200 ");
      FILE.matcher(response)
          .results()
          .map(file -> "/console/" + file.group(1))
          .filter(path -> !paths.contains(path))
          .forEach(paths::add);
    }
    assertThat(paths).contains("/console/preact.js", "/console/uplot.js", "/console/sql.js");
    assertThat(paths).contains("/console/codemirror.js", "/console/codemirror.css");
    assertThat(http.post("/", "[\"DBSIZE\"]")).startsWith("401 ");
  }

  @Test
  void otherPathsBelowTheConsole_needThePassword_andRunNoCommand() {
    for (String path : List.of("../get/a.js", "%2e%2e/get/a.js", "../openapi.json", "index.html")) {
      assertThat(http.get("/console/" + path)).as(path).startsWith("401 ");
    }
    assertThat(http.get("/console/none.js")).startsWith("404 ");
    assertThat(http.get("/console/index.html?_token=secret")).startsWith("404 ");
    assertThat(http.post("/console/app.js?_token=secret", "")).startsWith("405 ");
  }

  @Test
  void page_allowsOnlyItsOwnScripts_byANewNonce() {
    HttpResponse<String> page = http.send(http.request("/"));
    String policy = page.headers().firstValue("content-security-policy").orElseThrow();
    String nonce = policy.replaceAll(".*script-src 'nonce-([^']+)';.*", "$1");
    assertThat(policy).contains("default-src 'none'", "frame-ancestors 'none'");
    assertThat(policy).doesNotContain("unsafe");
    assertThat(page.body()).contains("nonce=\"" + nonce + "\"");
    assertThat(http.get("/")).doesNotContain(nonce);
  }

  @Test
  void fileThatTheBrowserHas_isNotSentAgain() {
    String tag =
        http.send(http.request("/console/app.js")).headers().firstValue("etag").orElseThrow();
    assertThat(http.get("/console/app.js", "if-none-match", tag)).isEqualTo("304 ");
    assertThat(http.get("/console/api.js", "if-none-match", tag)).startsWith("200 ");
  }

  @Test
  void askingForTheClusterOfASingleServer_needsThePassword_andIsNoErrorOfTheServer() {
    assertThat(http.get("/cluster/members")).startsWith("401 ");
    assertThat(http.get("/cluster/members?_token=secret"))
        .startsWith("400 ")
        .contains("cluster support disabled");
    assertThat(http.info("total_error_replies")).isZero();
  }

  @Test
  void pipelineInAStore_runsThereOrNotAtAll() {
    http.server.client().call("STORE.CREATE", "pages");
    String set = "[[\"SET\",\"a\",1],[\"DBSIZE\"]]";
    assertThat(http.post("/pipeline?_token=secret&store=pages", set))
        .isEqualTo("200 [{\"result\":\"OK\"},{\"result\":1}]");
    assertThat(http.post("/pipeline?_token=secret&store=gone", set)).startsWith("404 ");
    assertThat(http.get("/dbsize?_token=secret")).isEqualTo("200 {\"result\":0}");
  }

  @Test
  void connection_isNamedByTheConsolesFiles_orByAHeader() {
    http.get("/console/app.js");
    assertThat(Bytes.string((byte[]) http.server.client().call("CLIENT", "LIST")))
        .contains(" name=hydrion-console ");

    String path = "/?_token=secret";
    String name = "[\"CLIENT\",\"GETNAME\"]";
    assertThat(http.post(path, name, "x-client-name", "shop")).contains("\"shop\"");
    assertThat(http.post(path, name)).contains("null");
    assertThat(http.post(path, name, "x-client-name", "a user=root")).contains("null");
  }

  @Test
  void namedConnection_keepsItsSession() throws IOException {
    String request =
        "GET /client/id?_token=secret HTTP/1.1\r\nHost: localhost\r\nX-Client-Name: shop\r\n";
    try (Socket socket = http.connect();
        Scanner responses =
            new Scanner(socket.getInputStream(), StandardCharsets.UTF_8).useDelimiter("}")) {
      socket.getOutputStream().write(Bytes.of(request + "\r\n"));
      String first = responses.next();
      socket.getOutputStream().write(Bytes.of(request + "\r\n"));

      assertThat(responses.next()).contains("result").isEqualTo(first);
    }
  }
}
