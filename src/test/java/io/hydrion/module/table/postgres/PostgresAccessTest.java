package io.hydrion.module.table.postgres;

import static io.hydrion.module.table.postgres.PostgresSocket.NONE;
import static io.hydrion.module.table.postgres.PostgresSocket.SSL_REQUEST;
import static io.hydrion.module.table.postgres.PostgresSocket.VERSION;
import static io.hydrion.module.table.postgres.PostgresSocket.message;
import static java.nio.charset.StandardCharsets.UTF_8;
import static org.assertj.core.api.Assertions.assertThat;

import io.hydrion.Hydrion;
import io.hydrion.TestServers;
import io.hydrion.engine.EngineParts;
import io.hydrion.security.tls.TestAuthority;
import io.hydrion.server.Backend;
import io.hydrion.server.BlockingConnection;
import io.hydrion.server.ModulePort;
import io.hydrion.testing.Integration;
import io.hydrion.testing.Program;
import io.hydrion.testing.TestPorts;
import io.hydrion.util.Bytes;
import io.netty.channel.Channel;
import io.netty.channel.ChannelOption;
import io.netty.channel.EventLoopGroup;
import io.netty.channel.MultiThreadIoEventLoopGroup;
import io.netty.channel.nio.NioIoHandler;
import io.netty.channel.socket.nio.NioSocketChannel;
import java.io.IOException;
import java.net.InetSocketAddress;
import java.net.SocketAddress;
import java.nio.file.Path;
import java.util.List;
import java.util.Map;
import java.util.concurrent.TimeUnit;
import java.util.stream.Stream;
import org.junit.jupiter.api.Test;

/** Who may use the PostgreSQL port, and for what. */
class PostgresAccessTest extends PostgresFixture {
  private String answersTo(byte[]... messages) throws IOException {
    try (PostgresSocket client = new PostgresSocket(port)) {
      String answers =
          client.write(Stream.of(messages).reduce(Bytes.EMPTY, Bytes::concat)).answers();
      return answers.equals("R3") ? answers + " " + client.answers() : answers;
    }
  }

  private static byte[] startup(String user, String database) {
    return message(0, VERSION, "user", user, "database", database, "");
  }

  @Test
  void clientThatHasNotLoggedIn_runsNothing() throws IOException {
    start("requirepass", "secret");
    byte[] hello = startup("default", "");
    byte[] create = message('Q', "CREATE TABLE t (n int)");
    assertThat(answersTo(create)).isEqualTo("E08P01 closed");
    assertThat(answersTo(hello, create)).isEqualTo("R3 E08P01 closed");
    assertThat(answersTo(hello, message('p', "wrong"), create)).isEqualTo("R3 E28P01 closed");
    assertThat(answersTo(startup("nobody", ""), message('p', "secret"), create))
        .isEqualTo("R3 E28P01 closed");
    assertThat(answersTo(hello, Bytes.of("p\0\1\0\0"))).isEqualTo("R3 E08P01 closed");
    assertThat(answersTo(hello, message('p', "secret"))).isEqualTo("R3 R0 ZI");
    assertThat(command("DBSIZE")).isEqualTo("0");
    assertThat(command("ACL", "LOG")).contains("nobody");
  }

  @Test
  void connections_areLimitedAsOnOtherPorts() throws IOException {
    start("maxclients", "2");
    command("ACL", "SETUSER", "slow", "on", ">secret");
    try (PostgresSocket slow = new PostgresSocket(port)) {
      assertThat(slow.startUp("user", "slow")).isEqualTo("R3");
      try (PostgresSocket client = PostgresSocket.open(port, "default")) {
        assertThat(slow.answers()).isEqualTo("closed");
        assertThat(answersTo(startup("default", ""))).isEqualTo("E53300 closed");
        command("CLIENT", "KILL", "ID", "" + client.processId);
        assertThat(client.answers()).isEqualTo("closed");
      }
    }
    command("CONFIG", "SET", "ip-deny", "127.0.0.1");
    assertThat(answersTo(startup("default", ""))).isEqualTo("E28000 closed");
  }

  @Test
  @Integration
  void silentClient_isClosedAfterTheLoginTimeout() throws IOException {
    start("auth-timeout", "1");
    assertThat(answersTo()).isEqualTo("closed");
  }

  @Test
  void startup_negotiatesAndSelectsADatabase() throws IOException {
    start();
    command("STORE.CREATE", "shop");
    for (String database : List.of("shop", "3", "postgres")) {
      try (PostgresSocket client = new PostgresSocket(port)) {
        assertThat(client.send(0, SSL_REQUEST + 1).send(0, SSL_REQUEST).in.readNBytes(2))
            .isEqualTo(Bytes.of("NN"));
        client.send(
            0,
            VERSION + 2,
            "_pq_.x",
            "1",
            "database",
            database,
            "TimeZone",
            "Asia/Tokyo",
            "options",
            "-c application_name=a\\ b",
            "");
        assertThat(client.answers()).isEqualTo("v R0 ZI");
        assertThat(client.settings)
            .containsEntry("application_name", "a b")
            .containsEntry("TimeZone", "Asia/Tokyo");
        assertThat(client.query("CREATE TABLE t (n int)")).isEqualTo("<CREATE TABLE> ZI");
      }
    }
    assertThat(answersTo(startup("default", "missing"))).isEqualTo("R0 E3D000 closed");
    assertThat(answersTo(message(0, 2 << 16))).isEqualTo("E0A000 closed");
  }

  @Test
  void restrictedUser_getsNothingMoreThroughAView() throws IOException {
    start();
    command("ACL", "SETUSER", "reader", "on", "nopass", "+@read", "~open*");
    command("HSET", "secret:1", "n", "42");
    try (PostgresSocket owner = PostgresSocket.open(port, "default");
        PostgresSocket reader = PostgresSocket.open(port, "reader")) {
      assertThat(
              owner.query(
                  "CREATE TABLE secret AS SELECT 42 AS n; CREATE VIEW open_view AS SELECT * FROM"
                      + " secret; CREATE VIEW open_live AS SELECT n FROM hashes('secret:*')"))
          .isEqualTo("<SELECT 1> <CREATE VIEW> <CREATE VIEW> ZI");
      for (String query :
          List.of(
              "SELECT * FROM secret",
              "SELECT * FROM open_view",
              "COPY open_view TO STDOUT",
              "COPY secret FROM STDIN",
              "CREATE TABLE open2 (n int)")) {
        assertThat(reader.query(query)).as(query).isEqualTo("E42501 ZI");
      }
      assertThat(reader.send('P', "", "SELECT * FROM open_view", NONE).send('D', 'S', "").sync())
          .isEqualTo("1 E42501 ZI");
      assertThat(reader.query("SELECT * FROM open_live")).doesNotContain("[42]");

      owner.query("CREATE VIEW open_outer AS TABLE open_view; CREATE VIEW other AS SELECT 1");
      assertThat(
              reader.query(
                  "SELECT table_name FROM information_schema.views WHERE table_schema = 'public'"))
          .isEqualTo("T [open_live] <SELECT 1> ZI");

      command("ACL", "SETUSER", "reader", "~secret*");
      assertThat(reader.query("SELECT * FROM open_view, open_live"))
          .isEqualTo("T [42, 42] <SELECT 1> ZI");
      assertThat(reader.query("DECLARE c CURSOR WITH HOLD FOR SELECT * FROM open_live"))
          .isEqualTo("<DECLARE CURSOR> ZI");
      command("ACL", "SETUSER", "reader", "resetkeys");
      assertThat(reader.query("FETCH c")).isEqualTo("T E42501 ZI");
      assertThat(answersTo(startup("mistyped", ""), message('p', "any")))
          .isEqualTo("R3 E28P01 closed");
      command("ACL", "DELUSER", "reader");
      assertThat(reader.answers()).isEqualTo("closed");
    }
  }

  @Test
  void otherHost_isNotAskedForAPasswordWithoutTls() throws Exception {
    start();
    assertThat(answersToOtherHost()).contains("protected mode");
    command("CONFIG", "SET", "requirepass", "secret");
    assertThat(answersToOtherHost()).startsWith("E").contains("postgres-allow-cleartext");
    command("CONFIG", "SET", "postgres-allow-cleartext", "yes");
    assertThat(answersToOtherHost()).isEqualTo(Bytes.string(message('R', 3)));
  }

  /** Connects through loopback, with a channel that reports another address to the server. */
  private String answersToOtherHost() throws Exception {
    EventLoopGroup loop = new MultiThreadIoEventLoopGroup(1, NioIoHandler.newFactory());
    try (var listener =
            java.nio.channels.ServerSocketChannel.open()
                .bind(new InetSocketAddress("127.0.0.1", 0));
        PostgresSocket client = new PostgresSocket(listener.socket().getLocalPort())) {
      Channel channel =
          new NioSocketChannel(listener.accept()) {
            @Override
            protected SocketAddress remoteAddress0() {
              return new InetSocketAddress("192.0.2.1", 1);
            }
          };
      channel.config().setOption(ChannelOption.ALLOW_HALF_CLOSURE, true);
      loop.register(channel).sync();
      Backend backend = TestServers.backend(server);
      ModulePort postgres = EngineParts.ports(TestServers.engine(server)).getFirst();
      loop.submit(() -> BlockingConnection.accept(backend, backend.newWorker(), channel, postgres))
          .sync();
      client.write(startup("default", "")).socket.shutdownOutput();
      return Bytes.string(client.in.readAllBytes());
    } finally {
      loop.shutdownGracefully(0, 2, TimeUnit.SECONDS).sync();
    }
  }

  @Test
  @Integration
  void withATlsPort_onlyEncryptedClientsAreServed() throws Exception {
    TestAuthority authority = new TestAuthority(directory.resolve("tls"));
    Map<String, String> settings = authority.directives(TestPorts.free());
    settings.putAll(Map.of("requirepass", "secret", "tls-auth-clients-user", "CN"));
    start(
        settings.entrySet().stream()
            .flatMap(e -> Stream.of(e.getKey(), e.getValue()))
            .toArray(String[]::new));
    command("ACL", "SETUSER", "alice", "on", "+@all");

    assertThat(answersTo(startup("default", ""))).isEqualTo("E28000 closed");
    try (PostgresSocket injected = new PostgresSocket(port)) {
      assertThat(
              injected.write(Bytes.concat(message(0, SSL_REQUEST), startup("alice", ""))).in.read())
          .isEqualTo(-1);
    }
    String verified = "host=127.0.0.1 sslmode=verify-full sslrootcert=tls/ca.crt port=" + port;
    String certified = verified + " sslcert=tls/alice.crt sslkey=tls/alice.key";
    assertThat(userOf(certified + " user=alice")).isEqualTo("alice");
    assertThat(userOf(certified + " user=default")).contains("no password supplied");
    assertThat(userOf(verified + " user=default password=secret")).contains("error");
    command("CONFIG", "SET", "tls-auth-clients", "no");
    assertThat(userOf(verified + " user=default password=secret")).isEqualTo("default");
  }

  private String userOf(String connection) throws IOException {
    Process psql =
        Program.PSQL
            .command("-XAtw", "-c", "SHOW session_authorization", connection)
            .directory(directory.toFile())
            .redirectErrorStream(true)
            .start();
    return new String(psql.getInputStream().readAllBytes(), UTF_8).strip();
  }

  @Test
  @Integration
  void whileThePortIsOff_noneOfItsClassesLoad() throws Exception {
    Process java =
        new ProcessBuilder(
                Path.of(System.getProperty("java.home"), "bin", "java").toString(),
                "-verbose:class",
                "-XX:TieredStopAtLevel=1",
                "-cp",
                System.getProperty("java.class.path"),
                WithoutPort.class.getName())
            .redirectErrorStream(true)
            .start();
    List<String> loaded =
        java.inputReader(UTF_8)
            .lines()
            .filter(line -> line.contains("] io.hydrion.") && !line.contains("Test"))
            .toList();
    assertThat(java.waitFor()).isZero();
    assertThat(loaded).anyMatch(line -> line.contains("TableReplies"));
    assertThat(
            loaded.stream()
                .filter(line -> line.matches("(?i).*] \\S*(postgres|server.Blocking).*")))
        .isEmpty();
  }

  static final class WithoutPort {
    public static void main(String[] arguments) {
      try (Hydrion server = Hydrion.start()) {
        server.client().call("TABLE.CREATE", "t", "SCHEMA", "1", "n", "I32");
        server.client().call("TABLE.QUERY", "1", "t");
      }
    }
  }
}
