package io.hydrion.command;

import static org.assertj.core.api.Assertions.assertThat;

import io.hydrion.Hydrion;
import io.hydrion.config.Config;
import io.hydrion.testing.RecordedReplies;
import io.hydrion.testing.Transcript;
import io.hydrion.testing.Transcript.Section;
import java.io.IOException;
import java.nio.file.Files;
import java.nio.file.Path;
import java.util.ArrayList;
import java.util.List;
import java.util.concurrent.ExecutorService;
import java.util.concurrent.Executors;
import java.util.stream.Stream;
import org.junit.jupiter.api.AutoClose;
import org.junit.jupiter.api.DynamicNode;
import org.junit.jupiter.api.TestFactory;
import org.junit.jupiter.api.io.TempDir;

/**
 * Checks the replies to all command transcripts against {@link RecordedReplies}, so no real Redis
 * is needed.
 */
class RecordedRepliesTest {
  /** Most of the time goes into waiting, so several files run at once, each on its own server. */
  @AutoClose private final ExecutorService threads = Executors.newFixedThreadPool(4);

  @TempDir Path directory;

  /** Returns the storage engine to which every value is moved after each command. */
  String engine() {
    return "memory";
  }

  boolean runs(Section section) {
    return true;
  }

  private Hydrion start() throws IOException {
    Config.Builder config = Config.builder().port(0).bind("127.0.0.1").set("shards", "4");
    return Hydrion.start(
        config
            .dir(Files.createTempDirectory(directory, "server"))
            .set("io-threads", "1") // one I/O thread sees connects and disconnects in order
            .set("enable-protected-configs", "yes")
            .set("enable-debug-command", "yes")
            .set("tier-every-value", engine())
            .build());
  }

  @TestFactory
  List<DynamicNode> commands_answeredAsRecorded() throws Exception {
    List<Path> files;
    try (Stream<Path> all = Files.walk(Path.of(getClass().getResource("/transcripts").toURI()))) {
      files = all.filter(Files::isRegularFile).sorted().toList();
    }
    assertThat(files).isNotEmpty();
    return files.stream().map(this::tests).toList();
  }

  private DynamicNode tests(Path file) {
    List<Section> sections = Transcript.read(file).stream().filter(this::runs).toList();
    return TranscriptTest.tests(file, sections, threads.submit(() -> differences(file, sections)));
  }

  /** Returns the differences from the recorded replies for each section of a transcript file. */
  private List<List<String>> differences(Path file, List<Section> sections) throws Exception {
    List<String> lines = Files.readAllLines(file);
    List<List<String>> differences = new ArrayList<>();
    try (Hydrion server = start()) {
      for (Section section : sections) {
        differences.add(RecordedReplies.differences(server.port(), lines, section));
      }
    }
    return differences;
  }
}
