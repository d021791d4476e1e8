package io.hydrion.cli;

import static io.hydrion.config.Directives.BIND;
import static io.hydrion.config.Directives.CLUSTER_BOOTSTRAP_EXPECT;
import static io.hydrion.config.Directives.CLUSTER_ENABLED;
import static io.hydrion.config.Directives.CLUSTER_SECRET;
import static io.hydrion.config.Directives.CLUSTER_SEEDS;
import static io.hydrion.config.Directives.CLUSTER_SPLIT_COMMANDS;
import static io.hydrion.config.Directives.PROTECTED_MODE;
import static org.assertj.core.api.Assertions.assertThat;

import com.fasterxml.jackson.databind.JsonNode;
import com.fasterxml.jackson.databind.MappingIterator;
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
import org.junit.jupiter.api.Test;
import org.yaml.snakeyaml.Yaml;

/** The files for Docker and Kubernetes start servers that find each other. */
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

  @Test
  void image_servesThePortsThatItExposes() throws IOException {
    List<String> lines = Files.readAllLines(Path.of("Dockerfile"));
    List<String> arguments = texts(YAML.readTree(lines.getLast().substring("CMD ".length())));
    assertThat(arguments.removeFirst()).isEqualTo("server");
    Settings settings = new Settings(load(arguments, Map.of()));
    assertThat(settings.get(BIND)).contains("*");
    assertThat(settings.httpAddresses()).contains("*");
  }

  @Test
  void composeFile_hasANodeWithFixedPorts_andFiveThatScale() throws IOException {
    Map<String, Object> file = new Yaml().load(Files.readString(Path.of("docker-compose.yml")));
    // Jackson does not resolve YAML anchors.
    JsonNode services = YAML.valueToTree(file.get("services"));
    assertThat(services).filteredOn(each -> !each.has("profiles")).hasSize(2);
    assertThat(services)
        .noneMatch(each -> each.has("image") || each.get("healthcheck").has("start_interval"));
    assertThat(services).allMatch(each -> each.path("mem_limit").asText().contains("${MEMORY:-"));
    assertThat(texts(services.at("/hydrion/ports")))
        .containsExactly("127.0.0.1:6379:6380", "127.0.0.1:9080:9080");
    JsonNode service = services.get("node");
    assertThat(service.at("/deploy/replicas").asInt()).isEqualTo(5);

    Map<String, String> environment = new HashMap<>();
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
    assertThat(new Settings(config).get(CLUSTER_SPLIT_COMMANDS)).isTrue();
    assertThat(service.has("ports") || service.has("container_name")).isFalse();
    for (String program : List.of("node", "healthcheck")) {
      assertThat(Files.isExecutable(Path.of("docker", program))).isTrue();
      assertThat(Files.readString(Path.of("Dockerfile"))).contains("docker/" + program);
    }
  }

  @Test
  void kubernetesFile_startsServersThatFindEachOther() throws IOException {
    Map<String, JsonNode> byKind = new HashMap<>();
    List<String> services = new ArrayList<>();
    try (MappingIterator<JsonNode> documents =
        YAML.readerFor(JsonNode.class).readValues(Path.of("conf/kubernetes.yaml").toFile())) {
      documents.forEachRemaining(
          document -> {
            byKind.put(document.get("kind").asText(), document);
            if (document.at("/spec/clusterIP").asText().equals("None")) {
              services.add(document.at("/metadata/name").asText());
            }
          });
    }
    JsonNode set = byKind.get("StatefulSet");
    String name = set.at("/spec/serviceName").asText();
    assertThat(services).containsExactly(name);
    JsonNode container = set.at("/spec/template/spec/containers/0");
    List<String> arguments = texts(container.get("args"));
    assertThat(arguments.removeFirst()).isEqualTo("server");
    int dir = arguments.indexOf("--dir");
    assertThat(arguments.remove(dir + 1))
        .isEqualTo(container.at("/volumeMounts/0/mountPath").asText());
    arguments.remove(dir);
    Map<String, String> environment = new HashMap<>();
    container.get("env").forEach(each -> environment.put(each.get("name").asText(), "x"));

    Config config = load(arguments, environment);

    assertFindsOthers(config, name + ":6379");
    assertThat(set.at("/spec/template/spec/enableServiceLinks").asBoolean(true)).isFalse();
    assertThat(new Settings(config).get(CLUSTER_SECRET)).isEqualTo("x");
    assertSpreadsOverZones(set.at("/spec/template"));
  }

  private static void assertSpreadsOverZones(JsonNode pod) {
    String zone = "topology.kubernetes.io/zone";
    JsonNode constraints = pod.at("/spec/topologySpreadConstraints");
    assertThat(constraints.findValuesAsText("topologyKey")).contains(zone);
    assertThat(constraints.findValues("matchLabels")).containsOnly(pod.at("/metadata/labels"));

    JsonNode container = pod.at("/spec/containers/0");
    Map<String, String> fields = new HashMap<>();
    for (JsonNode variable : container.get("env")) {
      fields.put(variable.get("name").asText(), variable.findPath("fieldPath").asText());
    }
    assertThat(fields)
        .containsEntry("ZONE", "metadata.labels['" + zone + "']")
        .containsEntry("MACHINE", "spec.nodeName");
    assertThat(container.at("/command/2").asText())
        .isEqualTo("HYDRION_CLUSTER_ZONE=${ZONE:-$MACHINE} exec /opt/hydrion/hydrion \"$@\"");
  }
}
