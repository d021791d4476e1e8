package io.hydrion.cli;

import static io.hydrion.config.Directives.BIND;
import static io.hydrion.config.Directives.CLUSTER_BOOTSTRAP_EXPECT;
import static io.hydrion.config.Directives.CLUSTER_ENABLED;
import static io.hydrion.config.Directives.CLUSTER_SEEDS;
import static io.hydrion.config.Directives.CLUSTER_SPLIT_COMMANDS;
import static io.hydrion.config.Directives.PROTECTED_MODE;
import static org.assertj.core.api.Assertions.assertThat;

import com.fasterxml.jackson.databind.JsonNode;
import com.fasterxml.jackson.dataformat.yaml.YAMLMapper;
import io.hydrion.config.Config;
import io.hydrion.config.Settings;
import java.io.ByteArrayInputStream;
import java.io.IOException;
import java.nio.file.Files;
import java.nio.file.Path;
import java.util.ArrayList;
import java.util.HashMap;
import java.util.List;
import java.util.Map;
import java.util.regex.MatchResult;
import java.util.regex.Pattern;
import org.junit.jupiter.api.Test;
import org.junit.jupiter.params.ParameterizedTest;
import org.junit.jupiter.params.provider.ValueSource;
import org.yaml.snakeyaml.Yaml;

/** The files for Docker Compose start servers that find each other; systemd's finds a GPU. */
class DeploymentTest {
  private static final YAMLMapper YAML = new YAMLMapper();

  private static List<String> texts(JsonNode list) {
    List<String> texts = new ArrayList<>();
    list.forEach(item -> texts.add(item.asText()));
    return texts;
  }

  private static Config load(List<String> arguments, Map<String, String> environment) {
    return Config.load(arguments, environment, new ByteArrayInputStream(new byte[0]));
  }

  private static void assertFindsOthers(Config config, String seeds) {
    assertThat(new Settings(config).get(CLUSTER_ENABLED)).isTrue();
    assertThat(new Settings(config).get(CLUSTER_SEEDS)).isEqualTo(seeds);
    assertThat(new Settings(config).get(CLUSTER_BOOTSTRAP_EXPECT)).isEqualTo(6);
    assertThat(new Settings(config).get(PROTECTED_MODE)).isFalse();
    assertThat(new Settings(config).get(BIND)).contains("*");
    assertThat(new Settings(config).httpAddresses()).contains("*");
  }

  private static JsonNode compose(String file) throws IOException {
    // Jackson does not resolve YAML anchors.
    return YAML.valueToTree(new Yaml().load(Files.readString(Path.of(file))));
  }

  private static JsonNode sharedVariables() throws IOException {
    return compose("docker/server.yml").at("/services/server/environment");
  }

  @ParameterizedTest
  @ValueSource(
      strings = {"docker-compose.yml", "compose.single.yml", "compose.ha.yml", "compose.gpu.yml"})
  void services_shareTheirSettings_andAPlainDownFindsThem(String name) throws IOException {
    JsonNode file = compose(name);
    assertThat(file.get("services").fieldNames()).toIterable().isSubsetOf("hydrion", "node");
    for (JsonNode service : file.get("services")) {
      assertThat(service.has("profiles")).isFalse();
      assertThat(texts(service.get("extends"))).containsExactly("docker/server.yml", "server");
      assertThat(texts(service.get("volumes")))
          .contains(file.get("volumes").fieldNames().next() + ":/data");
    }
  }

  @Test
  void variablesThatTheGuideShows_reachTheContainers() throws IOException {
    String guide = Files.readString(Path.of("docs/start/containers.md"));
    assertThat(Pattern.compile("HYDRION_\\w+").matcher(guide).results().map(MatchResult::group))
        .contains("HYDRION_REQUIREPASS")
        .allMatch(sharedVariables()::has);
  }

  @Test
  void composeFile_hasANodeWithFixedPorts_andFiveThatScale() throws IOException {
    JsonNode services = compose("docker-compose.yml").get("services");
    assertThat(texts(services.at("/hydrion/ports")))
        .containsExactly("127.0.0.1:6379:6380", "127.0.0.1:9080:9080");
    JsonNode service = services.get("node");
    assertThat(service.at("/deploy/replicas").asInt()).isEqualTo(5);

    Map<String, String> environment = new HashMap<>();
    environment.put("HYDRION_HTTP_BIND", sharedVariables().get("HYDRION_HTTP_BIND").asText());
    service
        .get("environment")
        .properties()
        .forEach(
            each -> // replace ${NAME:-default} with its default
            environment.put(
                    each.getKey(), each.getValue().asText().replaceAll("\\$\\{\\w+:-(.*)}", "$1")));
    List<String> arguments = texts(service.get("command"));
    for (JsonNode mount : service.get("volumes")) {
      String[] parts = mount.asText().split(":", -1);
      arguments.replaceAll(argument -> argument.equals(parts[1]) ? parts[0] : argument);
    }

    Config config = load(arguments, environment);
    assertFindsOthers(config, "hydrion:6379 node:6379");
    assertThat(new Settings(config).get(CLUSTER_SPLIT_COMMANDS)).isFalse();
    assertThat(service.has("ports") || service.has("container_name")).isFalse();
    for (String program : List.of("entrypoint", "node", "healthcheck")) {
      assertThat(Files.isExecutable(Path.of("docker", program))).isTrue();
      assertThat(Files.readString(Path.of("Dockerfile"))).contains("docker/" + program);
    }
  }

  /** In a prefix, "+" lifts the unit's restrictions, and "-" lets machines without a GPU start. */
  @Test
  void systemdUnit_createsTheGpusDeviceFiles_outsideItsSandbox() throws IOException {
    assertThat(Files.readAllLines(Path.of("release/hydrion.service")))
        .contains("NoNewPrivileges=yes")
        .anyMatch(
            line -> line.matches("ExecStartPre=-\\+.*nvidia-smi .*nvidia-modprobe -u -c 0.*"));
  }
}
