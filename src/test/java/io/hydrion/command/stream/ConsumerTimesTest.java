package io.hydrion.command.stream;

import static java.nio.charset.StandardCharsets.ISO_8859_1;
import static org.assertj.core.api.Assertions.assertThat;

import io.hydrion.testing.CommandTest;
import java.io.IOException;
import java.nio.file.Files;
import java.nio.file.Path;
import org.junit.jupiter.api.Test;
import org.junit.jupiter.api.io.TempDir;

/** Tests a stream consumer's last-active time, which RDB files store only since version 11. */
class ConsumerTimesTest extends CommandTest {
  @TempDir Path directory;

  @Override
  protected String[] directives() {
    return new String[] {"dir " + directory, "enable-debug-command yes"};
  }

  private String reload() throws IOException {
    check("OK", "DEBUG", "RELOAD");
    return Files.readString(directory.resolve("dump.rdb"), ISO_8859_1);
  }

  @Test
  void inactive_survivesFilesAndPayloads_whoseVersionSaysSo() throws IOException {
    run("XGROUP", "CREATE", "s", "g", "$", "MKSTREAM");
    assertThat(reload()).startsWith("REDIS0010");
    run("XREADGROUP", "GROUP", "g", "c", "STREAMS", "s", ">");
    Object consumers = run("XINFO", "CONSUMERS", "s", "g");
    assertThat(consumers).asString().contains("inactive, -1");
    assertThat(reload()).startsWith("REDIS0011");
    String payload = String.valueOf(run("DUMP", "s"));
    assertThat((int) payload.charAt(payload.length() - 10)).isEqualTo(11);

    run("FLUSHALL");
    run("RESTORE", "s", "0", payload);
    run("COPY", "s", "t", "DB", "1");
    run("FLUSHDB");
    assertThat(reload()).startsWith("REDIS0011");
    run("SELECT", "1");
    check(consumers, "XINFO", "CONSUMERS", "t", "g");
  }
}
