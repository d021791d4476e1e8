package io.hydrion.security.acl;

import static org.assertj.core.api.Assertions.assertThat;

import io.hydrion.Hydrion;
import io.hydrion.TestServers;
import io.hydrion.config.Config;
import io.hydrion.config.Settings;
import io.hydrion.protocol.spec.CommandTable;
import io.hydrion.testing.RandomBytes;
import io.hydrion.testing.TestEffort;
import io.hydrion.testing.TestSeed;
import io.hydrion.util.text.QuotedWords;
import io.hydrion.util.time.Clock;
import java.io.IOException;
import java.nio.file.Files;
import java.nio.file.Path;
import java.util.ArrayList;
import java.util.List;
import java.util.Random;
import org.junit.jupiter.api.BeforeAll;
import org.junit.jupiter.api.Test;
import org.junit.jupiter.api.io.TempDir;

/** Users come back unchanged from each form in which they are saved or sent. */
class SavedUsersTest {
  private static final List<String> RULES =
      List.of("~", "%R~", "%W~", "%RW~", "&", "+select|", "db=", ">");

  private static CommandTable table;
  private final Random random = new Random(TestSeed.get());
  @TempDir Path directory;

  @BeforeAll
  static void defineCommands() {
    try (Hydrion server = Hydrion.start(Config.builder().port(0).build())) {
      table = TestServers.engine(server).context().commands();
    }
  }

  private static Settings settings(Path file) {
    return new Settings(Config.builder().file(file).build());
  }

  private static Users start(Settings settings) {
    Users users = new Users(settings, table, Clock.system(), name -> -1);
    users.start();
    return users;
  }

  private Path withAclFile(String content) throws IOException {
    Path users = Files.writeString(directory.resolve("users.acl"), content);
    return Files.writeString(
        directory.resolve("a.conf"), "aclfile " + QuotedWords.quote(users.toString()));
  }

  private String rule() {
    return RULES.get(random.nextInt(RULES.size())) + RandomBytes.word(random);
  }

  /** Tries random names and rules, and keeps those that are accepted. */
  private void addRandom(Users users) {
    assertThat(users.set("o'brien", List.of("~doc:\"*\"", "(\"~doc:'*')\" +get)"))).isNull();
    assertThat(users.set("", List.of("%R~*", "%W~*", "~a"))).isNull();
    for (int i = 0; i < TestEffort.times(200); i++) {
      String name = RandomBytes.word(random);
      users.set(name, List.of("on"));
      for (int j = 0; j < 3; j++) {
        users.set(name, List.of(rule()));
        users.set(name, List.of("(" + rule() + " " + rule() + ")"));
        users.set(name, List.of("(" + QuotedWords.join(List.of(rule(), rule())) + ")"));
      }
    }
    assertThat(users.all()).hasSizeGreaterThan(50);
  }

  /** Describes the users as ACL GETUSER does, which quotes nothing. */
  private static List<List<Object>> describe(Users users) {
    List<List<Object>> all = new ArrayList<>();
    for (User user : users.all()) {
      AclRules rules = user.rules();
      all.add(
          List.of(
              user.name(),
              rules.flags(),
              rules.passwords(),
              rules.describeRoot(),
              rules.describeSelectors()));
    }
    return all;
  }

  @Test
  void aclSave_keepsAnyBytes() throws IOException {
    Path file = withAclFile("");
    Users users = start(settings(file));
    addRandom(users);
    users.save();
    assertThat(describe(start(settings(file)))).isEqualTo(describe(users));
  }

  @Test
  void configRewrite_keepsAnyBytes() throws IOException {
    Path file = Files.createFile(directory.resolve("a.conf"));
    Settings settings = settings(file);
    Users users = start(settings);
    addRandom(users);
    assertThat(settings.rewrite()).isNull();
    assertThat(describe(start(settings(file)))).isEqualTo(describe(users));
  }

  @Test
  void definitionsForOtherNodes_keepAnyBytes() {
    Users users = start(new Settings(Config.defaults()));
    addRandom(users);
    Users copies = start(new Settings(Config.defaults()));
    for (User user : users.all()) {
      assertThat(copies.define(user.name(), user.rules().definition())).isNull();
    }
    assertThat(describe(copies)).isEqualTo(describe(users));
  }

  @Test
  void aclFile_hasNoQuoting_asInRedis() throws IOException {
    Users users = start(settings(withAclFile(" user o'brien on  ~doc:\"*\"\r\n")));
    assertThat(users.all())
        .map(User::toString)
        .contains("user o'brien on sanitize-payload ~doc:\"*\" resetchannels -@all");
  }
}
