package io.hydrion.module;

import static io.hydrion.testing.CommandTest.run;
import static org.assertj.core.api.Assertions.assertThat;
import static org.assertj.core.api.Assertions.assertThatThrownBy;
import static org.awaitility.Awaitility.await;

import io.hydrion.Hydrion;
import io.hydrion.HydrionClient;
import io.hydrion.TestServers;
import io.hydrion.config.Config;
import io.hydrion.engine.Modules;
import io.hydrion.execution.CommandDefinition;
import io.hydrion.execution.metrics.HealthWarning;
import io.hydrion.execution.metrics.InfoSection;
import io.hydrion.execution.metrics.MetricFamily;
import java.io.IOException;
import java.net.URI;
import java.net.http.HttpClient;
import java.net.http.HttpRequest;
import java.net.http.HttpResponse;
import java.nio.file.Files;
import java.nio.file.Path;
import java.util.List;
import java.util.concurrent.CopyOnWriteArrayList;
import org.junit.jupiter.api.Test;
import org.junit.jupiter.api.io.TempDir;

/**
 * Tests that the core works without any module, and that the module API gives a module everything
 * it needs.
 */
class ModulesTest {
  @TempDir Path directory;

  private Config.Builder config(String folder) throws IOException {
    return Config.builder()
        .port(0)
        .bind("127.0.0.1")
        .dir(Files.createDirectories(directory.resolve(folder)));
  }

  private static String get(Hydrion server, String path) throws IOException, InterruptedException {
    try (HttpClient http = HttpClient.newHttpClient()) {
      URI uri = URI.create("http://127.0.0.1:" + server.httpPort() + path);
      return http.send(HttpRequest.newBuilder(uri).build(), HttpResponse.BodyHandlers.ofString())
          .body();
    }
  }

  @Test
  void serverWithoutModules_servesPersistsAndReplicates() throws Exception {
    Config config = config("primary").httpPort(0).set("appendonly", "yes").build();
    try (Hydrion server = TestServers.start(config, List.of(), null);
        Hydrion replica = TestServers.start(config("replica").build(), List.of(), null)) {
      HydrionClient client = server.client();
      assertThat(run(client, "SET", "k", "v")).isEqualTo("OK");
      assertThat(run(client, "MODULE", "LIST")).isEqualTo(List.of());
      for (String command : List.of("JSON.GET", "BF.ADD", "TABLE.SQL", "EVENT.READ")) {
        assertThat(run(client, command, "k")).asString().startsWith("-ERR unknown command");
      }
      assertThat(run(client, "INFO", "everything"))
          .asString()
          .doesNotContain("gpu_", "events_", "module:");
      assertThat(run(client, "INFO.WARNINGS")).asString().doesNotContain("critical");
      assertThat(get(server, "/metrics")).contains("redis_up 1").doesNotContain("gpu_");
      assertThat(run(client, "DISK.PURGE")).isEqualTo("OK");
      run(replica.client(), "REPLICAOF", "127.0.0.1", "" + server.port());
      await().until(() -> "v".equals(run(replica.client(), "GET", "k")));
    }
    try (Hydrion restarted = TestServers.start(config, List.of(), null)) {
      assertThat(run(restarted.client(), "GET", "k")).isEqualTo("v");
    }
  }

  @Test
  void serverWithoutAModule_refusesItsValues() throws IOException {
    Config config = config("data").build();
    try (Hydrion server = TestServers.start(config, Modules.ALL, null)) {
      run(server.client(), "JSON.SET", "k", "$", "1");
      run(server.client(), "SAVE");
    }
    assertThatThrownBy(() -> TestServers.start(config, List.of(), null).close())
        .hasMessageContaining("ReJSON-RL");
  }

  @Test
  void moduleList_followsFromTheList() throws IOException {
    try (Hydrion server = TestServers.start(config("data").build(), Modules.ALL, null)) {
      assertThat(run(server.client(), "MODULE", "LIST"))
          .asString()
          .containsSubsequence(Modules.ALL.stream().map(ServerModule::name).toList());
      assertThat(run(server.client(), "COMMAND", "LIST", "FILTERBY", "MODULE", "event"))
          .asString()
          .contains("event.append", "event.snapshot|save")
          .doesNotContain("json");
    }
  }

  /** A test module that uses every part of the module API that does not need a cluster. */
  private record Probe(List<String> calls) implements ServerModule {
    @Override
    public String name() {
      return "probe";
    }

    @Override
    public void load(ModuleContext context) {
      context.addCommands(
          List.of(
              CommandDefinition.row("PROBE", 1, "probe", "1.0.0", 0)
                  .summary("Answers.")
                  .run((request, out) -> out.integer(7))));
      context.addInfo(
          new InfoSection(
              "Probe",
              InfoSection.Shown.WITH_ALL,
              out -> out.put(MetricFamily.counter("probes", "Probes"), 3)));
      context.addHealthCheck(() -> HealthWarning.warning("probe-warns", "It warns.", "Wait."));
      context.addReadinessCheck(() -> "ERR the probe is not ready");
      context.addRoutes(
          gateway -> router -> router.get("/probed").handler(call -> call.end("yes")));
      context.onPurge(() -> calls.add("purge"));
      context.onClientReset(session -> calls.add("reset"));
      context.onClose(() -> calls.add("close"));
    }
  }

  @Test
  void module_addsToEachPartOfItsServer() throws Exception {
    List<String> calls = new CopyOnWriteArrayList<>();
    try (Hydrion server =
        TestServers.start(config("data").httpPort(0).build(), List.of(new Probe(calls)), null)) {
      HydrionClient client = server.client();
      run(client, "DISK.PURGE");
      run(client, "RESET");
      assertThat(calls).containsSubsequence("purge", "reset");
      assertThat(run(client, "PROBE")).isEqualTo(7L);
      assertThat(run(client, "INFO"))
          .asString()
          .contains("module:name=probe,ver=1,")
          .doesNotContain("probes");
      assertThat(run(client, "INFO", "probe")).isEqualTo("# Probe\r\nprobes:3\r\n");
      assertThat(run(client, "INFO.WARNINGS")).asString().contains("probe-warns");
      assertThat(get(server, "/metrics"))
          .contains("# TYPE redis_probes_total counter\nredis_probes_total 3\n");
      assertThat(get(server, "/ready")).contains("the probe is not ready");
      assertThat(get(server, "/probed")).isEqualTo("yes");
    }
    assertThat(calls).containsOnlyOnce("close");
  }
}
