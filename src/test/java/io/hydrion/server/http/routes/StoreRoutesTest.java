package io.hydrion.server.http.routes;

import static java.nio.charset.StandardCharsets.UTF_8;
import static org.assertj.core.api.Assertions.assertThat;
import static org.awaitility.Awaitility.await;

import io.hydrion.server.http.HttpServerFixture;
import java.net.http.HttpRequest;
import java.net.http.HttpRequest.BodyPublishers;
import java.util.Base64;
import java.util.stream.IntStream;
import org.junit.jupiter.api.AfterEach;
import org.junit.jupiter.api.Test;

/** Tests named stores over HTTP and in {@code /metrics}. */
class StoreRoutesTest {
  private final HttpServerFixture http =
      new HttpServerFixture(
          "store", "own maxmemory 1mb policy fifo",
          "store", "other",
          "user", "tenant on >pw +@all -@admin ~* db=own");

  private String login = "default:any";

  @AfterEach
  void stop() {
    http.close();
  }

  /**
   * Sends an HTTP request given as method, path and optional body. Single quotes are replaced with
   * double quotes.
   */
  private String send(String line) {
    String[] words = (line.replace('\'', '"') + " ").split(" ", 3);
    HttpRequest.Builder request =
        http.request(words[1])
            .header(
                "authorization",
                "Basic " + Base64.getEncoder().encodeToString(login.getBytes(UTF_8)))
            .method(words[0], BodyPublishers.ofString(words[2].strip()));
    return HttpServerFixture.text(http.send(request)).replace('"', '\'');
  }

  @Test
  void store_isCreatedShownAlteredAndDropped() {
    assertThat(send("POST /stores {'name':'s','maxmemory':'2mb','ttl':5,'persist':false}"))
        .isEqualTo("201 {'name':'s','number':18}");
    assertThat(send("POST /stores {'name':'s'}")).startsWith("409");
    assertThat(send("POST /stores {'name':'t','number':18}")).startsWith("409");
    assertThat(send("PATCH /stores/s {'ttl':7}")).isEqualTo("204 ");
    for (String wrong :
        new String[] {
          "POST /stores {}",
          "POST /stores {'name':'a\\r\\nb'}",
          "POST /stores {'name':'t','ttl':[1]}",
          "POST /stores {'name':'t','colour':'red'}",
          "PATCH /stores/s {'name':'t','ttl':1}",
          "DELETE /stores/default"
        }) {
      assertThat(send(wrong)).as(wrong).startsWith("400");
    }
    assertThat(send("GET /stores/s"))
        .contains("'maxmemory':2097152", "'ttl':7", "'persist':'no'", "'keys':0");
    assertThat(send("GET /stores/s/filter")).startsWith("404").contains("no filter");
    assertThat(send("PUT /stores/s {}")).startsWith("405");
    assertThat(send("DELETE /stores/s")).isEqualTo("204 ");
    assertThat(send("GET /stores/s")).isEqualTo("404 {'error':'ERR no such store'}");
  }

  @Test
  void document_goesToTheStoreThatIsNamed_orNowhere() {
    assertThat(send("PUT /cache/k?store=own&ttl=1h text")).isEqualTo("204 ");
    assertThat(send("PUT /cache/k?store=missing text")).startsWith("404").contains("no such store");
    assertThat(send("PUT /cache/k?store=99 text")).startsWith("404").contains("no such store");
    assertThat(send("GET /cache/k?store=16")).isEqualTo("200 text");
    assertThat(send("GET /cache/k")).startsWith("404");
    assertThat(send("GET /stores/own")).contains("'keys':1,'expires':1");
    assertThat(send("DELETE /cache/k?store=own")).isEqualTo("204 ");
    assertThat(send("GET /cache/k?store=own")).contains("no such key");
  }

  @Test
  void commands_runInTheStoreThatIsNamed_orNowhere() {
    for (String request :
        new String[] {
          "POST /?store=%s ['SET','a',1]",
          "POST /pipeline?store=%s [['SET','b',1]]",
          "POST /multi-exec?store=%s [['SET','c',1]]",
          "POST /v1/execute?store=%s {'commands':[{'cmd_type':'SET','key':'d','value':'1'}]}"
        }) {
      assertThat(send(request.replace("%s", "own"))).as(request).startsWith("200");
      assertThat(send(request.replace("%s", "missing"))).as(request).startsWith("404");
    }
    assertThat(send("GET /stores/own")).contains("'keys':4,");
    assertThat(send("POST / ['DBSIZE']")).isEqualTo("200 {'result':0}");
  }

  @Test
  void tenant_reachesOnlyItsStore() {
    send("PUT /cache/k text");
    send("PUT /cache/k?store=other text");
    login = "tenant:pw";
    for (String request :
        new String[] {
          "GET /cache/k",
          "GET /cache/k?store=other",
          "GET /stores/other",
          "GET /stores/other/filter",
          "GET /stores/other/filter/k",
          "DELETE /stores/own",
          "GET /all",
          "GET /streams/a"
        }) {
      assertThat(send(request)).as(request).startsWith("403");
    }
    assertThat(send("GET /get/k")).contains("NOPERM");
    assertThat(send("GET /stores")).isEqualTo("200 {'stores':[{'name':'own','number':16}]}");
    assertThat(send("PUT /cache/k?store=own mine")).isEqualTo("204 ");
    assertThat(send("POST /multi-exec [['SELECT','own'],['GET','k']]")).contains("mine");
    assertThat(send("GET /metrics"))
        .contains("store='own'", "db16")
        .doesNotContain("store='other'", "'db17'", "'db0'");
  }

  @Test
  void metrics_haveEachNumberOfAStore_forABoundedNumberOfStores() {
    send("PUT /cache/k?store=own text");
    send("GET /cache/k?store=own");
    for (int i = 0; i < 300; i++) {
      http.server.client().call("STORE.CREATE", "s" + i);
    }
    String metrics = send("GET /metrics");
    assertThat(metrics.lines())
        .contains(
            "redis_stores 302",
            "redis_store_keys{store='own'} 1",
            "redis_store_maxmemory{store='own'} 1048576",
            "# TYPE redis_store_hits_total counter",
            "redis_store_hits_total{store='own'} 1",
            "redis_store_estimated_hit_ratio{store='own',scale='1'} 1.0000",
            "redis_store_rejected_writes_total{store='other'} 0");
    assertThat(metrics.lines()).allMatch(line -> line.matches("(200 )?(#|\\w+[{ ]).*"));
    assertThat(metrics).contains("redis_store_info{store='own',db='db16',policy='fifo',engine=");
    assertThat(metrics.lines().filter(line -> line.startsWith("redis_store_keys{"))).hasSize(256);
  }

  @Test
  void filter_hasEachKeyThatIsOnlyOnDisk() {
    send("POST /stores {'name':'cold','maxmemory':'1mb','engine':'disk'}");
    assertThat(send("GET /stores/cold/filter/a/0")).isEqualTo("200 {'may_be_on_disk':false}");
    for (int i = 0; i < 40; i++) {
      assertThat(send("PUT /cache/a/%FF" + i + "?store=cold " + "x".repeat(100_000)))
          .isEqualTo("204 ");
    }
    await()
        .untilAsserted(
            () -> {
              long found =
                  IntStream.range(0, 40)
                      .filter(i -> send("GET /stores/cold/filter/a/%FF" + i).endsWith("true}"))
                      .count();
              assertThat(found).isGreaterThan(25);
              assertThat(send("GET /stores/cold/filter")).startsWith("200 {'filter_keys':" + found);
            });
    assertThat(send("GET /stores/missing/filter/k")).startsWith("404");
    assertThat(send("GET /metrics"))
        .contains("redis_store_used_disk{store='cold'} ", "\nredis_tier_writes_total ");
  }

  @Test
  void commandInThePath_runsInTheStoreOfItsQuery() {
    try (HttpServerFixture own = new HttpServerFixture()) {
      own.server.client().call("STORE.CREATE", "pages");
      assertThat(own.post("/rpush/h/1?store=pages", "")).isEqualTo("200 {\"result\":1}");
      assertThat(own.post("/rpush/h/1?store=none", "")).startsWith("404 ");
      assertThat(own.post("/sort/h?STORE=sorted&store=pages", "")).isEqualTo("200 {\"result\":1}");
      assertThat(own.get("/dbsize?store=pages")).isEqualTo("200 {\"result\":2}");
      assertThat(own.post("/sort/h?STORE=sorted", "")).isEqualTo("200 {\"result\":0}");
      assertThat(own.get("/dbsize")).isEqualTo("200 {\"result\":0}");
    }
  }
}
