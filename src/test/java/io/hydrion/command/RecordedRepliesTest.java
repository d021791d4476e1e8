package io.hydrion.command;

import static org.assertj.core.api.Assertions.assertThat;

import io.hydrion.Hydrion;
import io.hydrion.config.Config;
import io.hydrion.testing.RecordedReplies;
import io.hydrion.testing.Transcript;
import java.nio.file.Files;
import java.nio.file.Path;
import java.util.List;
import java.util.stream.Stream;
import org.junit.jupiter.api.DynamicContainer;
import org.junit.jupiter.api.DynamicNode;
import org.junit.jupiter.api.DynamicTest;
import org.junit.jupiter.api.TestFactory;
import org.junit.jupiter.params.AfterParameterizedClassInvocation;
import org.junit.jupiter.params.BeforeParameterizedClassInvocation;
import org.junit.jupiter.params.Parameter;
import org.junit.jupiter.params.ParameterizedClass;
import org.junit.jupiter.params.provider.ValueSource;

/** All transcripts are answered as {@link RecordedReplies}; this needs no other server. */
@ParameterizedClass
@ValueSource(strings = {"memory", "hybrid", "disk"})
class RecordedRepliesTest {
  /** Where all values go after each command. */
  @Parameter String engine;

  private static Hydrion server;

  @BeforeParameterizedClassInvocation
  static void start(String engine) throws Exception {
    Config.Builder config = Config.builder().port(0).bind("127.0.0.1").set("shards", "4");
    server =
        Hydrion.start(
            config
                .set("io-threads", "1") // so that it sees connections end and begin in their order
                .set("enable-protected-configs", "yes")
                .set("tier-every-value", engine)
                .set("enable-debug-command", "yes")
                .build());
  }

  @AfterParameterizedClassInvocation
  static void stop() {
    server.close();
  }

  @TestFactory
  Stream<DynamicNode> commands_answeredAsRecorded() throws Exception {
    Path directory = Path.of(getClass().getResource("/transcripts").toURI());
    List<Path> files;
    try (Stream<Path> all = Files.walk(directory)) {
      files = all.filter(Files::isRegularFile).sorted().toList();
    }
    assertThat(files).isNotEmpty();
    return files.stream().map(RecordedRepliesTest::tests);
  }

  private static DynamicNode tests(Path file) {
    return DynamicContainer.dynamicContainer(
        file.getFileName().toString(),
        Transcript.read(file).stream()
            .map(
                section ->
                    DynamicTest.dynamicTest(
                        section.title(),
                        () ->
                            assertThat(
                                    RecordedReplies.differences(
                                        server.port(), Files.readAllLines(file), section))
                                .isEmpty())));
  }
}
