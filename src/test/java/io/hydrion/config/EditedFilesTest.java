package io.hydrion.config;

import static org.assertj.core.api.Assertions.assertThat;
import static org.assertj.core.api.Assertions.assertThatThrownBy;

import io.hydrion.Hydrion;
import io.hydrion.testing.CommandTest;
import io.hydrion.util.io.EncryptionKeys;
import java.io.IOException;
import java.nio.charset.Charset;
import java.nio.charset.StandardCharsets;
import java.nio.file.Files;
import java.nio.file.Path;
import java.util.Map;
import org.junit.jupiter.api.io.TempDir;
import org.junit.jupiter.params.ParameterizedTest;
import org.junit.jupiter.params.provider.CsvSource;

/** Tests configuration files as editors and shells save them. */
class EditedFilesTest {
  @TempDir Path directory;

  private Path write(String name, String text, Charset encoding) throws IOException {
    return Files.writeString(directory.resolve(name), text, encoding);
  }

  @ParameterizedTest
  @CsvSource({"UTF-8, '\r\n'", "UTF-16LE, '\r\n'", "UTF-16BE, '\n'", "UTF-8, '\r'"})
  void byteOrderMarkAndLineEnds_changeNothing(Charset encoding, String end) throws IOException {
    Path users = write("users.acl", "\ufeffuser a on" + end + "user b on" + end, encoding);
    Path secret = write("secret", "\ufeffZoë" + end, encoding);
    Path keys = write("keys", "\ufeff" + "ab".repeat(32) + end, encoding);
    String text = String.join(end, "\ufeff# note", "maxmemory 1gb", "aclfile '" + users + "'");
    Path file = write("redis.conf", text, encoding);
    Config.Builder config =
        Config.builder()
            .file(file)
            .port(0)
            .environment(Map.of("HYDRION_MASTERAUTH_FILE", secret.toString()));

    try (Hydrion server = Hydrion.start(config.build())) {
      assertThat(String.valueOf(CommandTest.run(server.client(), "ACL", "USERS")))
          .isEqualTo("[a, b, default]");
      server.client().call("CONFIG", "REWRITE");
    }
    EncryptionKeys.rotate(keys);

    assertThat(new Settings(config.build()).get(Directive.of("masterauth"))).isEqualTo("Zoë");
    assertThat(Files.readString(file)).startsWith("# note\nmaxmemory 1gb\n");
    assertThat(Files.readString(keys)).matches("(\\p{XDigit}{64}\\R){2}");
    assertThat(EncryptionKeys.read(keys)).isNotNull();
  }

  @ParameterizedTest
  @CsvSource({
    "'maxmemory\u00a01gb', 'NO-BREAK SPACE, U+00A0'",
    "maxmemory \u201c1gb\u201d, LEFT DOUBLE QUOTATION MARK",
    "maxmemory 1gb # enough, a comment needs a line of its own"
  })
  void error_namesACauseThatIsHardToSee(String line, String cause) throws IOException {
    Path file = write("redis.conf", line, StandardCharsets.UTF_8);
    assertThatThrownBy(() -> Config.builder().file(file).build()).hasMessageContaining(cause);
  }
}
