package io.hydrion.server.http.routes;

import static org.assertj.core.api.Assertions.assertThat;

import io.hydrion.Hydrion;
import io.hydrion.config.ClusterFile;
import io.hydrion.config.Config;
import io.hydrion.server.http.HttpServerFixture;
import java.net.URI;
import java.net.http.HttpClient;
import java.net.http.HttpRequest;
import java.net.http.HttpRequest.BodyPublishers;
import java.net.http.HttpResponse.BodyHandlers;
import java.nio.file.Files;
import java.nio.file.Path;
import java.util.List;
import java.util.stream.Stream;
import org.junit.jupiter.api.Test;
import org.junit.jupiter.api.io.TempDir;

/** Tests the HTTP route {@code /config} on a standalone server. */
class ConfigRoutesTest {
  private static String nodes(String... hosts) {
    List<ClusterFile.Member> members =
        Stream.of(hosts).map(host -> new ClusterFile.Member(host, host, 1, "", List.of())).toList();
    return new ClusterFile("main", members).toJson();
  }

  @Test
  void directives_areSetAllOrNone_andAFileOfOneNodeIsKept() {
    try (HttpServerFixture http = new HttpServerFixture()) {
      assertThat(http.post("/config", "{\"storage\": {\"maxmemory\": \"1gb\"}, \"save\": [5, 6]}"))
          .startsWith("200 {\"applied\":true,\"saved\":false,\"reason\":\"ERR The server is");
      assertThat(http.post("/config", "{\"maxmemory\": 5, \"databases\": 2}"))
          .startsWith("400")
          .contains("databases", "immutable");
      assertThat(http.post("/config", "{\"maxmemory\": 5")).startsWith("400");
      assertThat(http.post("/config", "[]")).startsWith("400");
      assertThat(http.post("/config/get/maxmemory/save", "")).contains("1073741824", "5 6");

      assertThat(http.get("/config")).startsWith("404");
      assertThat(http.post("/config", nodes("a"))).startsWith("200");
      assertThat(http.post("/config", nodes("a", "b"))).startsWith("400").contains("no cluster");
      assertThat(http.post("/config", "{\"ClusterName\": \"x\"}")).contains("there are none");
      assertThat(http.get("/config")).isEqualTo("200 " + nodes("a"));
    }
  }

  @Test
  void filesOfTheServer_areWritten(@TempDir Path directory) throws Exception {
    Path nodes = Files.writeString(directory.resolve("nodes.json"), nodes("a"));
    Path file =
        Files.writeString(
            directory.resolve("hydrion.conf"),
            "cluster-file nodes.json\ncluster-file-node a\ncluster-enabled no\n");
    Config.Builder config = Config.builder().baseDirectory(directory).file(file);
    try (Hydrion server = Hydrion.start(config.port(0).httpPort(0).bind("127.0.0.1").build());
        HttpClient http = HttpClient.newHttpClient()) {
      assertThat(post(http, server, "{\"timeout\": 77}")).contains("\"saved\":true");
      assertThat(Files.readAllLines(file)).contains("timeout 77");
      assertThat(post(http, server, nodes("b"))).contains("this server is a");
      String renamed = nodes("a").replace("main", "other");
      assertThat(post(http, server, renamed)).isEqualTo(renamed);
      assertThat(nodes).hasContent(renamed);
    }
  }

  private static String post(HttpClient http, Hydrion server, String body) throws Exception {
    URI uri = URI.create("http://127.0.0.1:" + server.httpPort() + "/config");
    HttpRequest request = HttpRequest.newBuilder(uri).POST(BodyPublishers.ofString(body)).build();
    return http.send(request, BodyHandlers.ofString()).body();
  }
}
