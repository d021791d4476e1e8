package io.hydrion.session;

import static org.assertj.core.api.Assertions.assertThat;

import io.hydrion.acl.Users;
import io.hydrion.commandspec.CommandTable;
import io.hydrion.config.Config;
import io.hydrion.config.Settings;
import io.hydrion.time.Clock;
import org.junit.jupiter.api.Test;

class AdmissionControlTest {
  private static final CommandTable NO_COMMANDS = new CommandTable();

  private final Settings settings = new Settings(Config.builder().set("maxclients", "1").build());
  private final Sessions sessions = new Sessions();
  private final AdmissionControl admission =
      new AdmissionControl(settings, users(), sessions, new PendingLogins(Clock.system()));

  private Users users() {
    Users users = new Users(settings, NO_COMMANDS, Clock.system());
    users.start();
    return users;
  }

  private void set(String directive, String value) {
    assertThat(settings.set(directive, value)).isNull();
  }

  private String admit(boolean isLoopback) {
    return admission.admit(isLoopback, () -> {});
  }

  @Test
  void protectedMode_refusesNodesOnOtherMachines() {
    assertThat(admission.nodeSecret(true)).isEmpty();
    assertThat(admission.nodeSecret(false)).isNull();
    set("protected-mode", "no");
    assertThat(admission.nodeSecret(false)).isEmpty();
    set("requirepass", "pässword");
    assertThat(admission.nodeSecret(false)).isEqualTo("pässword");
  }

  @Test
  void protectedMode_refusesOthersWithoutAPassword() {
    assertThat(admit(false)).startsWith("DENIED ");
    assertThat(admit(true)).isNull();
    set("requirepass", "secret");
    assertThat(admit(false)).isNull();
    set("requirepass", "");
    assertThat(admit(false)).startsWith("DENIED ");
    set("protected-mode", "no");
    assertThat(admit(false)).isNull();
  }

  @Test
  void clientsBeyondTheLimit_areRefusedAndCounted() {
    NoOutput output = new NoOutput();
    Session first = new Session(1, output, "127.0.0.1:1", "127.0.0.1:2", true, false, 0);
    assertThat(admission.admit(true, () -> sessions.add(first))).isNull();
    assertThat(admit(true)).isEqualTo("ERR max number of clients reached");
    assertThat(sessions.rejected()).isEqualTo(1);
    sessions.remove(first);
    assertThat(admit(true)).isNull();
  }
}
