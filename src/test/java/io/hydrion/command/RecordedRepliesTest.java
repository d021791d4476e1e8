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
import org.jspecify.annotations.Nullable;
import org.junit.jupiter.api.AfterEach;
import org.junit.jupiter.api.DynamicContainer;
import org.junit.jupiter.api.DynamicNode;
import org.junit.jupiter.api.DynamicTest;
import org.junit.jupiter.api.TestFactory;

/** All transcripts are answered as {@link RecordedReplies}; this needs no other server. */
class RecordedRepliesTest {
  private @Nullable Hydrion server;

  /** Where all values go after each command. */
  String engine() {
    return "memory";
  }

  boolean runs(Transcript.Section section) {
    return true;
  }

  private int start() {
    Config.Builder config = Config.builder().port(0).bind("127.0.0.1").set("shards", "4");
    server =
        Hydrion.start(
            config
                .set("io-threads", "1") // so that it sees connections end and begin in their order
                .set("enable-protected-configs", "yes")
                .set("enable-debug-command", "yes")
                .set("tier-every-value", engine())
                .build());
    return server.port();
  }

  @AfterEach
  void stop() {
    if (server != null) {
      server.close();
    }
  }

  @TestFactory
  Stream<DynamicNode> commands_answeredAsRecorded() throws Exception {
    Path directory = Path.of(getClass().getResource("/transcripts").toURI());
    List<Path> files;
    try (Stream<Path> all = Files.walk(directory)) {
      files = all.filter(Files::isRegularFile).sorted().toList();
    }
    assertThat(files).isNotEmpty();
    int port = start();
    return files.stream().map(file -> tests(file, port));
  }

  private DynamicNode tests(Path file, int port) {
    return DynamicContainer.dynamicContainer(
        file.getFileName().toString(),
        Transcript.read(file).stream()
            .filter(this::runs)
            .map(
                section ->
                    DynamicTest.dynamicTest(
                        section.title(),
                        () ->
                            assertThat(
                                    RecordedReplies.differences(
                                        port, Files.readAllLines(file), section))
                                .isEmpty())));
  }
}
