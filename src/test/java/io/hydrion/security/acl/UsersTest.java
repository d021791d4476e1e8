package io.hydrion.security.acl;

import static org.assertj.core.api.Assertions.assertThat;

import io.hydrion.config.Config;
import io.hydrion.config.Settings;
import io.hydrion.protocol.spec.CommandTable;
import io.hydrion.testing.LogLines;
import io.hydrion.util.time.Clock;
import org.junit.jupiter.params.ParameterizedTest;
import org.junit.jupiter.params.provider.CsvSource;

class UsersTest {
  @ParameterizedTest
  @CsvSource({
    "secret, user default on nopass, 1",
    "secret, user default on >other, 1",
    "secret, user default on >secret, 0",
    "secret, user app on >other, 0",
    "'', user default on >other, 0"
  })
  void start_warnsIfAclRulesOverrideRequirepass(String password, String user, int warnings) {
    Config config = Config.builder().line(user).set("requirepass", password).build();
    try (LogLines log = new LogLines(Users.class.getName())) {
      new Users(new Settings(config), new CommandTable(), Clock.system(), name -> -1).start();
      assertThat(log.lines())
          .filteredOn(line -> line.startsWith("requirepass has no effect"))
          .hasSize(warnings);
    }
  }
}
