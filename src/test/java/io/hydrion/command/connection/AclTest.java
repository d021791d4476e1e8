package io.hydrion.command.connection;

import static org.assertj.core.api.Assertions.assertThat;
import static org.assertj.core.api.Assertions.assertThatThrownBy;

import io.hydrion.Hydrion;
import io.hydrion.config.Config;
import io.hydrion.config.ConfigException;
import io.hydrion.testing.RawSocket;
import java.io.IOException;
import java.nio.file.Files;
import java.nio.file.Path;
import java.util.ArrayList;
import java.util.List;
import org.junit.jupiter.api.AfterEach;
import org.junit.jupiter.api.Test;
import org.junit.jupiter.api.Timeout;
import org.junit.jupiter.api.io.TempDir;

/** Tests ACL files, and how changing a user affects that user's connections. */
@Timeout(60)
class AclTest {
  private static final String OK = "+OK\r\n";

  @TempDir Path directory;
  private final List<AutoCloseable> open = new ArrayList<>();

  @AfterEach
  void close() throws Exception {
    for (AutoCloseable each : open.reversed()) {
      each.close();
    }
  }

  private Hydrion start(String configuration) throws IOException {
    Path file = directory.resolve("redis.conf");
    Files.writeString(file, "save \"\"\ndir " + directory + "\n" + configuration);
    Config config = Config.builder().file(file).port(0).bind("127.0.0.1").build();
    Hydrion server = Hydrion.start(config);
    open.add(server);
    return server;
  }

  private RawSocket connect(Hydrion server) throws IOException {
    RawSocket client = new RawSocket(server.port());
    open.add(client);
    return client;
  }

  @Test
  void usersOfTheConfiguration_logIn_andAreRewritten() throws Exception {
    Hydrion server =
        start("user alice on >secret ~a* &* +@all -@dangerous (~b* +get)\nuser default off\n");
    RawSocket client = connect(server);
    assertThat(client.call("GET", "a")).startsWith("-NOAUTH");
    assertThat(client.call("AUTH", "alice", "secret")).isEqualTo(OK);
    assertThat(client.call("SET", "a1", "1")).isEqualTo(OK);
    assertThat(client.call("GET", "b1")).isEqualTo("$-1\r\n");
    assertThat(client.call("SET", "b1", "1"))
        .isEqualTo("-NOPERM No permissions to access a key\r\n");
    server.client().call("ACL", "SETUSER", "bob", "on", "nopass", "+ping");
    server.client().call("CONFIG", "REWRITE");

    assertThat(Files.readAllLines(directory.resolve("redis.conf")))
        .contains("user default off sanitize-payload resetchannels -@all")
        .contains("user bob on nopass sanitize-payload resetchannels -@all +ping")
        .anyMatch(line -> line.startsWith("user alice on sanitize-payload #2bb80d537b1da3e3"));
  }

  @Test
  void wrongUsers_areErrorsOfTheConfiguration() {
    assertThatThrownBy(() -> start("user alice on\nuser alice off\n"))
        .isInstanceOf(ConfigException.class)
        .hasMessageContaining("Duplicate user found");
    assertThatThrownBy(() -> start("user alice +nonsense\n"))
        .isInstanceOf(ConfigException.class)
        .hasMessageContaining("'+nonsense': Unknown command or category name in ACL");
    assertThatThrownBy(() -> start("user alice on\naclfile users.acl\n"))
        .isInstanceOf(ConfigException.class)
        .hasMessageContaining("only one of them");
    assertThatThrownBy(() -> start("aclfile missing.acl\n"))
        .isInstanceOf(ConfigException.class)
        .hasMessageContaining("opening file 'missing.acl': No such file or directory");
  }

  @Test
  void file_isLoadedAsAWhole_andSaved() throws Exception {
    Path users = directory.resolve("users.acl");
    Files.writeString(users, "user alice on >secret ~a* +@all\n\nuser carol on nopass +ping\n");
    Hydrion server = start("aclfile users.acl\n");
    RawSocket admin = connect(server);
    RawSocket alice = connect(server);
    RawSocket carol = connect(server);
    assertThat(alice.call("AUTH", "alice", "secret")).isEqualTo(OK);
    assertThat(carol.call("AUTH", "carol", "any")).isEqualTo(OK);

    String before = admin.call("ACL", "LIST");
    Files.writeString(users, "user alice on\nuser alice\nusr x\nuser y +nonsense ~* ~x %~x\n");
    assertThat(admin.call("ACL", "LOAD"))
        .isEqualTo(
            "-ERR WARNING: Duplicate user 'alice' found on line 2. users.acl:3 should start with"
                + " user keyword followed by the username. users.acl:4: Error in applying operation"
                + " '+nonsense': Unknown command or category name in ACL. users.acl:4: Adding a"
                + " pattern after the * pattern (or the 'allkeys' flag) is not valid and does not"
                + " have any effect. Try 'resetkeys' to start with an empty list of patterns."
                + " WARNING: ACL errors detected, no change to the previously active ACL rules was"
                + " performed\r\n");
    assertThat(admin.call("ACL", "LIST")).isEqualTo(before);

    Files.writeString(users, "user alice on >secret ~b* +@all\n");
    assertThat(admin.call("ACL", "LOAD")).isEqualTo(OK);
    assertThat(alice.call("GET", "a")).startsWith("-NOPERM");
    assertThat(alice.call("GET", "b")).isEqualTo("$-1\r\n");
    assertThat(carol.rest()).isEmpty(); // disconnected because the user was deleted

    assertThat(admin.call("ACL", "SETUSER", "alice", "resetkeys")).isEqualTo(OK);
    assertThat(admin.call("ACL", "SAVE")).isEqualTo(OK);
    assertThat(Files.readAllLines(users))
        .hasSize(2)
        .contains("user default on nopass sanitize-payload ~* &* +@all");
  }

  @Test
  void changedUser_losesConnectionsThatAreNoLongerAllowed() throws Exception {
    Hydrion server = start("");
    RawSocket admin = connect(server);
    admin.call("ACL", "SETUSER", "alice", "on", "nopass", "+@all", "&news*", "&p*");
    RawSocket subscriber = connect(server);
    RawSocket patterns = connect(server);
    RawSocket other = connect(server);
    RawSocket blocked = connect(server);
    for (RawSocket client : List.of(subscriber, patterns, other, blocked)) {
      assertThat(client.call("AUTH", "alice", "")).isEqualTo(OK);
    }
    assertThat(subscriber.call("SUBSCRIBE", "news1")).contains("news1");
    assertThat(patterns.call("PSUBSCRIBE", "p*")).contains("p*");

    admin.call("ACL", "SETUSER", "alice", "&more", "~*");
    blocked.send("BLPOP", "list", "0");
    assertThat(subscriber.call("PING")).contains("pong");
    admin.call("ACL", "SETUSER", "alice", "resetchannels", "&p*");
    assertThat(subscriber.rest()).isEmpty();
    assertThat(patterns.call("PING")).contains("pong");
    assertThat(other.call("ACL", "DELUSER", "alice")).isEqualTo(":1\r\n");
    assertThat(other.rest()).isEmpty();
    assertThat(patterns.rest()).isEmpty();
    assertThat(blocked.rest()).isEmpty();
  }

  @Test
  void limitedUser_seesNoEventsOfOtherStreams() throws Exception {
    Hydrion server = start("");
    RawSocket admin = connect(server);
    RawSocket client = connect(server);
    admin.call("ACL", "SETUSER", "alice", "on", "nopass", "+@all", "~open");
    assertThat(client.call("AUTH", "alice", "")).isEqualTo(OK);
    assertThat(client.call("EVENT.READALL", "FROM", "0")).startsWith("-NOPERM");
    assertThat(client.call("EVENT.SUBSCRIBEALL", "FROM", "0")).startsWith("-NOPERM");
    assertThat(client.call("EVENT.READ", "secret", "FROM", "0")).startsWith("-NOPERM");
    assertThat(client.call("EVENT.SUBSCRIBE", "open", "FROM", "0")).doesNotStartWith("-");
    admin.call("ACL", "SETUSER", "alice", "resetkeys");
    assertThat(client.rest()).doesNotContain("secret");
  }

  @Test
  void password_isTheDefaultUsers() throws Exception {
    Hydrion server = start("requirepass one\n");
    RawSocket client = connect(server);
    assertThat(client.call("PING")).startsWith("-NOAUTH");
    assertThat(client.call("AUTH", "one")).isEqualTo(OK);
    assertThat(client.call("ACL", "SETUSER", "default", ">two")).isEqualTo(OK);
    assertThat(client.call("AUTH", "default", "two")).isEqualTo(OK);
    assertThat(client.call("CONFIG", "SET", "requirepass", "three")).isEqualTo(OK);
    assertThat(client.call("AUTH", "two")).startsWith("-WRONGPASS");
    assertThat(client.call("CONFIG", "SET", "requirepass", "")).isEqualTo(OK);
    assertThat(connect(server).call("PING")).isEqualTo("+PONG\r\n");
  }
}
