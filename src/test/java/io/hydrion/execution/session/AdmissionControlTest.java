package io.hydrion.execution.session;

import static io.hydrion.config.Directives.IP_DENY;
import static io.hydrion.config.Directives.MAXCOMMANDS_USERS;
import static org.assertj.core.api.Assertions.assertThat;

import io.hydrion.config.Config;
import io.hydrion.config.Settings;
import io.hydrion.protocol.spec.CommandTable;
import io.hydrion.security.acl.Users;
import io.hydrion.security.audit.AuditLog;
import io.hydrion.util.time.Clock;
import java.io.IOException;
import java.nio.file.Files;
import java.nio.file.Path;
import org.jspecify.annotations.Nullable;
import org.junit.jupiter.api.Test;
import org.junit.jupiter.api.io.TempDir;
import org.junit.jupiter.params.ParameterizedTest;
import org.junit.jupiter.params.provider.CsvSource;
import org.junit.jupiter.params.provider.ValueSource;

class AdmissionControlTest {
  private static final CommandTable NO_COMMANDS = new CommandTable();

  private final Settings settings = new Settings(Config.builder().set("maxclients", "1").build());
  private final Sessions sessions = new Sessions();
  private final AdmissionControl admission =
      new AdmissionControl(
          settings,
          users(),
          sessions,
          new AuditLog(settings, Clock.system()),
          new PendingLogins(Clock.system()));

  private Users users() {
    Users users = new Users(settings, NO_COMMANDS, Clock.system(), name -> -1);
    users.start();
    return users;
  }

  private void set(String directive, String value) {
    assertThat(settings.set(directive, value)).isNull();
  }

  private String admit(boolean isLoopback) {
    return admission.admit("192.0.2.1:1", isLoopback, () -> {});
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

  private @Nullable String connect(String address) {
    Session session =
        new Session(
            sessions.nextId(), new NoOutput(), new SessionAddresses(address, "", true, false), 0);
    return admission.admit(address, true, () -> sessions.add(session));
  }

  @ParameterizedTest
  @CsvSource({
    "10.0.0.0/8, '', 10.255.0.1:1, true",
    "10.0.0.0/8, '', 11.0.0.0:1, false",
    "10.0.0.0/8, '', 127.0.0.1:1, false",
    "10.0.0.0/8, 10.1.128.0/17, 10.1.200.3:1, false",
    "10.0.0.0/8, 10.1.128.0/17, 10.1.127.255:1, true",
    "'', 192.0.2.7, [::ffff:192.0.2.7]:1, false",
    "'', ::ffff:192.0.2.0/120, 192.0.2.7:1, false",
    "'', ::ffff:c000:207, 192.0.2.7:1, false",
    "'', ::ffff:192.0.2.0/120, 192.0.3.7:1, true",
    "::/0, '', 192.0.2.7:1, false",
    "0.0.0.0/0, '', [0:0:0:0:0:0:0:1]:1, false",
    "10.0.0.1 fc00::/7, '', [fdff:0:0:0:0:0:0:1]:1, true",
    "fc00::/7, '', [fe00:0:0:0:0:0:0:1]:1, false",
    "'', fe80::/10, [fe80:0:0:0:0:0:0:1%eth0]:1, false",
    "10.0.0.1, 0.0.0.0/0 ::/0, /run/hydrion.sock:0, true"
  })
  void ipLists_decideByAddress(String allow, String deny, String address, boolean isAdmitted) {
    set("ip-allow", allow);
    set("ip-deny", deny);
    assertThat(connect(address)).isEqualTo(isAdmitted ? null : AdmissionControl.DENIED_ADDRESS);
    assertThat(sessions.denied()).isEqualTo(isAdmitted ? 0 : 1);
  }

  @ParameterizedTest
  @ValueSource(
      strings = {
        "localhost",
        "10.0.0.1/8",
        "10.0.0.0/33",
        "::/129",
        "10.0.0.0/",
        "10.0.0/8",
        "/8",
        "1.2.3.4/+32",
        "1.2.3.256",
        "::ffff:0:0/95",
        "fe80::1%1",
        "abc"
      })
  void ipLists_refuseWhatIsNoRange(String range) {
    assertThat(settings.set("ip-deny", range)).contains("'" + range + "'");
  }

  @Test
  void ipLists_addUpInAFile_andAreReplacedByConfigSet(@TempDir Path directory) throws IOException {
    Path file =
        Files.writeString(directory.resolve("a.conf"), "ip-deny 10.0.0.1 ::1\nip-deny 10.0.0.2\n");
    Settings read = new Settings(Config.builder().file(file).build());
    assertThat(read.text(IP_DENY)).isEqualTo("10.0.0.1 ::1 10.0.0.2");
    assertThat(read.set("ip-deny", "10.0.0.3 ::2", "maxcommands-users", "a\"b=1 c=0")).isNull();
    assertThat(read.rewrite()).isNull();
    Settings again = new Settings(Config.builder().file(file).build());
    assertThat(again.text(IP_DENY)).isEqualTo("10.0.0.3 ::2");
    assertThat(again.text(MAXCOMMANDS_USERS)).isEqualTo("a\"b=1 c=0");
  }

  @Test
  void maxclientsPerIp_countsEarlierClients_andWholeIpv6Networks_butNoReplicas() {
    set("maxclients", "100");
    assertThat(connect("[2001:db8:0:1:0:0:0:1]:1")).isNull();
    set("maxclients-per-ip", "1");
    assertThat(connect("[2001:db8:0:1:0:0:0:2]:1")).isEqualTo(AdmissionControl.TOO_MANY_PER_IP);
    assertThat(connect("[2001:db8:0:2:0:0:0:1]:1")).isNull();
    sessions.sorted().getFirst().setPeer(Session.Peer.REPLICA);
    assertThat(connect("[2001:db8:0:1:0:0:0:2]:1")).isNull();
    assertThat(connect("[2001:db8:0:1:0:0:0:2]:2")).isNotNull();
    sessions.remove(sessions.sorted().getLast());
    assertThat(connect("[2001:db8:0:1:0:0:0:2]:2")).isNull();
    set("ip-exempt", "2001:db8::/32");
    assertThat(connect("[2001:db8:0:1:0:0:0:2]:3")).isNull();
    assertThat(sessions.overLimitPerIp()).isEqualTo(2);
  }

  @Test
  void maxclientsPerIp_seesWhatHappenedWhileItWasOff() {
    set("maxclients", "100");
    set("maxclients-per-ip", "1");
    assertThat(connect("192.0.2.1:1")).isNull();
    set("maxclients-per-ip", "0");
    assertThat(connect("192.0.2.2:1")).isNull();
    sessions.remove(sessions.sorted().getFirst());
    set("maxclients-per-ip", "1");
    assertThat(connect("192.0.2.1:2")).isNull();
    assertThat(connect("192.0.2.2:2")).isEqualTo(AdmissionControl.TOO_MANY_PER_IP);
  }

  @Test
  void clientsBeyondTheLimit_areRefusedAndCounted() {
    NoOutput output = new NoOutput();
    Session first =
        new Session(1, output, new SessionAddresses("127.0.0.1:1", "127.0.0.1:2", true, false), 0);
    assertThat(admission.admit(first.address(), true, () -> sessions.add(first))).isNull();
    assertThat(admit(true)).isEqualTo("ERR max number of clients reached");
    assertThat(sessions.rejected()).isEqualTo(1);
    sessions.remove(first);
    assertThat(admit(true)).isNull();
  }
}
