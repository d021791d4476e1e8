package io.hydrion.config;

import static io.hydrion.config.Directives.CLUSTER_ANNOUNCE_IP;
import static io.hydrion.config.Directives.CLUSTER_ENABLED;
import static io.hydrion.config.Directives.CLUSTER_SEEDS;
import static io.hydrion.config.Directives.PORT;
import static java.nio.charset.StandardCharsets.UTF_8;
import static org.assertj.core.api.Assertions.assertThat;
import static org.assertj.core.api.Assertions.assertThatThrownBy;

import java.nio.file.Files;
import java.nio.file.Path;
import java.util.List;
import java.util.Map;
import org.junit.jupiter.api.Test;
import org.junit.jupiter.api.io.TempDir;
import org.junit.jupiter.params.ParameterizedTest;
import org.junit.jupiter.params.provider.CsvSource;

class ClusterFileTest {
  @TempDir Path directory;

  private static String node(String name, int port) {
    return "{\"Host\":{\"Name\":\"%s\",\"IP\":\"10.0.0.1\",\"Port\":%d},\"Path\":{\"Data\":\"\"},\"Entities\":[{\"Name\":\"sales\"}]}"
        .formatted(name, port);
  }

  private static String file(String... nodes) {
    return "{\"ClusterName\":\"main\",\"Nodes\":[" + String.join(",", nodes) + "]}";
  }

  private static ClusterFile parse(String json) {
    return ClusterFile.parse(json.getBytes(UTF_8));
  }

  @Test
  void file_survivesWritingAndReading() {
    ClusterFile file = parse(file(node("a", 1), node("b", 2)));

    assertThat(file.members()).extracting(ClusterFile.Member::host).containsExactly("a", "b");
    assertThat(parse(file.toJson())).isEqualTo(file);
  }

  @Test
  void differences_nameTheFields() {
    ClusterFile file = parse(file(node("a", 1), node("b", 2)));

    assertThat(file.differences(file)).isEmpty();
    assertThat(file.differences(parse(file(node("a", 1), node("b", 3)))))
        .containsExactly("Nodes[1].Host.Port (2 here, 3 there)");
    assertThat(file.differences(parse(file(node("a", 1)))))
        .containsExactly("Nodes (2 nodes here, 1 nodes there)");
  }

  @ParameterizedTest
  @CsvSource(
      delimiter = '|',
      quoteCharacter = '`',
      value = {
        "{                                                     | invalid JSON",
        "{}                                                    | ClusterName",
        "{\"ClusterName\":\"a\"}                               | Nodes: there are none",
        "{\"ClusterName\":\"a\",\"Nodes\":[{}]}                | Nodes[0].Host.Port",
        "{\"ClusterName\":\"a\",\"Nodes\":[{\"Host\":{\"Port\":1}}]} | Nodes[0].Host.Name",
      })
  void invalidFile_isRefusedWithTheField(String json, String field) {
    assertThatThrownBy(() -> parse(json))
        .isInstanceOf(ConfigException.class)
        .hasMessageStartingWith(field);
  }

  @Test
  void node_takesWhatItsEntrySays_unlessAnotherSourceDoes() throws Exception {
    Path file = directory.resolve("cluster.json");
    Files.writeString(file, file(node("a", 7001), node("b", 7002)));

    Config config =
        Config.builder()
            .baseDirectory(directory)
            .set("cluster-file", "cluster.json")
            .set("cluster-file-node", "b")
            .set("cluster-announce-ip", "10.0.0.9")
            .build();

    assertThat(new Settings(config).get(PORT)).isEqualTo(7002);
    assertThat(new Settings(config).get(CLUSTER_ENABLED)).isTrue();
    assertThat(new Settings(config).get(CLUSTER_SEEDS)).isEqualTo("10.0.0.1:7001 10.0.0.1:7002");
    assertThat(new Settings(config).get(CLUSTER_ANNOUNCE_IP)).isEqualTo("10.0.0.9");
  }

  @Test
  void file_isNamedByAnEnvironmentVariable_unlessAnotherSourceNamesOne() throws Exception {
    Files.writeString(directory.resolve("one.json"), file(node("a", 7001)));
    Files.writeString(directory.resolve("two.json"), file(node("a", 7002)));
    Config.Builder config =
        Config.builder()
            .baseDirectory(directory)
            .set("cluster-file-node", "a")
            .environment(Map.of("HyperionPathConfig", "one.json"));
    assertThat(new Settings(config.build()).get(PORT)).isEqualTo(7001);
    config.arguments(List.of("--cluster-file", "two.json"));
    assertThat(new Settings(config.build()).get(PORT)).isEqualTo(7002);
  }

  @Test
  void node_withoutAnEntryOrFile_doesNotStart() throws Exception {
    Path file = directory.resolve("cluster.json");
    Files.createFile(file);
    Config.Builder config =
        Config.builder().set("cluster-file", file.toString()).set("cluster-file-node", "c");

    assertThatThrownBy(config::build).hasMessageContaining("is empty");
    Files.writeString(file, file(node("a", 1)));
    assertThatThrownBy(config::build).hasMessageContaining("Host.Name is c");
  }
}
