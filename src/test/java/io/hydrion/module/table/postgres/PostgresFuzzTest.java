package io.hydrion.module.table.postgres;

import static io.hydrion.module.table.postgres.PostgresSocket.SSL_REQUEST;
import static io.hydrion.module.table.postgres.PostgresSocket.VERSION;
import static io.hydrion.module.table.postgres.PostgresSocket.message;
import static org.assertj.core.api.Assertions.assertThat;

import com.code_intelligence.jazzer.junit.FuzzTest;
import io.hydrion.config.Config;
import io.hydrion.testing.FuzzedServer;
import io.hydrion.testing.TestPorts;
import io.hydrion.util.Bytes;
import java.io.IOException;
import java.net.Socket;
import java.net.SocketException;
import java.nio.ByteBuffer;
import java.nio.file.Path;
import java.util.stream.Stream;
import org.junit.jupiter.api.AfterAll;
import org.junit.jupiter.api.BeforeAll;
import org.junit.jupiter.api.Tag;
import org.junit.jupiter.api.io.TempDir;
import org.junit.jupiter.params.provider.MethodSource;

/** Fuzzes the PostgreSQL port. Any input must get whole messages, and cause no internal error. */
@Tag("fuzz")
class PostgresFuzzTest {
  private static final int PORT = TestPorts.free();
  private static final byte[] STARTUP =
      message(0, VERSION, "user", "default", "options", "-c statement_timeout=100", "");
  private static FuzzedServer fuzzed;

  @BeforeAll
  static void start(@TempDir Path directory) {
    fuzzed =
        new FuzzedServer(
            directory,
            Config.builder().set("postgres-port", "" + PORT).line("user alice on >secret"));
  }

  @AfterAll
  static void stop() {
    fuzzed.close();
  }

  private static byte[] join(byte[]... messages) {
    return Stream.of(messages).reduce(Bytes.EMPTY, Bytes::concat);
  }

  static Stream<byte[]> startupSeeds() {
    return Stream.of(
        join(message(0, SSL_REQUEST), STARTUP, message('X')),
        join(
            message(0, VERSION + 1, "user", "alice", "database", "1", "_pq_.a", "b", ""),
            message('p', "secret")),
        message(0, PostgresSocket.CANCEL_REQUEST, 1, 2));
  }

  @MethodSource("startupSeeds")
  @FuzzTest(maxDuration = "10m")
  void startup(byte[] bytes) throws IOException {
    fuzzed.check(server -> exchange(bytes));
  }

  /** In these inputs, the byte 255 separates messages, which have no length fields. */
  static Stream<byte[]> messageSeeds() {
    return Stream.of(
            "QSELECT * FROM t; COPY t TO STDOUT WITH (FORMAT csv, HEADER, NULL 'x')\0",
            "P\0SELECT 1 ="
                + " ANY($1)\0\0\1\0\0\3\355\377B\0\0\0\1\0\1\0\1\0\0\0\32\0\0\0\1\0\0\0\0\0\0\0\25\0\0\0\1\0\0\0\1\0\0\0\2\0\1\0\0\377E\0\0\0\0\0\377S",
            "QBEGIN READ ONLY; SAVEPOINT a; SET LOCAL application_name = 'x'; SHOW ALL; ROLLBACK TO"
                + " a; END; DISCARD ALL\0",
            "QDECLARE c BINARY CURSOR WITH HOLD FOR SELECT * FROM t; FETCH 1 c; CLOSE c\0",
            "QCOPY t FROM STDIN CSV ESCAPE '\\'\0\377d1,\"a\\\"\",\\x00\r\n\377c",
            "QCOPY t TO STDOUT BINARY; COPY t (s) FROM STDIN BINARY\0\377dPGCOPY\n",
            "QCOPY t (y, s) FROM STDIN\0\377d\\\\001\t\\x41\\n\n\\.\n\377f\0",
            "Pq\0INSERT INTO t (m) VALUES"
                + " ($1)\0\0\1\0\0\6\244\377Bp\0q\0\0\1\0\1\0\1\0\0\0\12\0\1\0\0\0\0\0\2\0\7\0\0\377Ep\0\0\0\0\0\377CSq\0\377S",
            "P\0SELECT * FROM t WHERE s <>"
                + " $1\0\0\0\377DS\0\377B\0\0\0\0\0\1\0\0\0\1x\0\1\0\1\377DP\0\377E\0\0\0\0\1\377H\377S",
            "P\0SELECT oid FROM pg_type WHERE oid ="
                + " $1\0\0\1\0\0\0\32\377B\0\0\0\1\0\1\0\1\0\0\0\4\0\0\0\27\0\1\0\1\377E\0\0\0\0\0\377S")
        .map(Bytes::of);
  }

  @MethodSource("messageSeeds")
  @FuzzTest(maxDuration = "10m")
  void messages(byte[] bytes) throws IOException {
    byte[] request =
        Stream.of(Bytes.string(bytes).split("\377"))
            .filter(part -> !part.isEmpty())
            .map(part -> message(part.charAt(0), Bytes.of(part.substring(1))))
            .reduce(STARTUP, Bytes::concat);
    fuzzed.check(
        server -> {
          server.client().call("DEL", "t");
          server
              .client()
              .call(
                  "TABLE.CREATE t SCHEMA 3 m DECIMAL(9,2) NULL s TEXT NULL y BYTES NULL"
                      .split(" "));
          server.client().call("TABLE.INSERT t ROWS 2 1.5 a b -2 c d".split(" "));
          server.client().call("TABLE.SQL", "1", "t", "SELECT * FROM t"); // loads the planner
          ByteBuffer answers = ByteBuffer.wrap(exchange(request));
          while (answers.hasRemaining()) {
            assertThat("123CDEGHIKNRSTZcdnst").contains(Character.toString(answers.get()));
            answers.position(answers.position() + answers.getInt());
          }
        });
  }

  private static byte[] exchange(byte[] request) throws IOException {
    try (Socket socket = fuzzed.connect(PORT)) {
      socket.getOutputStream().write(request);
      socket.shutdownOutput();
      return socket.getInputStream().readAllBytes();
    } catch (SocketException reset) {
      return Bytes.EMPTY;
    }
  }
}
