package io.hydrion.execution;

import static org.assertj.core.api.Assertions.assertThat;
import static org.awaitility.Awaitility.await;

import io.hydrion.testing.TestSocket;
import java.io.IOException;
import java.util.stream.Stream;

/** A script that holds the shards of its keys until it is killed. */
final class SlowScript implements AutoCloseable {
  static final String ENDLESS = "while true do end";

  private final TestSocket caller;

  /** A connection that needs no shard, and so must always be served. */
  final TestSocket control;

  SlowScript(int port, String... keys) throws IOException {
    this(ENDLESS, port, keys);
  }

  SlowScript(String source, int port, String... keys) throws IOException {
    caller = new TestSocket(port);
    control = new TestSocket(port);
    caller.send(
        Stream.concat(Stream.of("EVAL", source, "" + keys.length), Stream.of(keys))
            .toArray(String[]::new));
    awaitRunning(control);
  }

  /** Waits until a script runs, which makes FUNCTION STATS fail. */
  static void awaitRunning(TestSocket client) {
    await().until(() -> String.valueOf(client.call("FUNCTION", "STATS")).contains("BUSY"));
  }

  /** Returns once the only event loop has read everything that other clients have sent so far. */
  void awaitLoop() throws IOException {
    for (int i = 0; i < 2; i++) {
      assertThat(String.valueOf(control.call("PING"))).containsAnyOf("PONG", "BUSY");
    }
  }

  void kill() throws IOException {
    assertThat(control.call("SCRIPT", "KILL")).isEqualTo("OK");
    assertThat(String.valueOf(caller.read())).contains("Script killed by user");
  }

  @Override
  public void close() throws IOException {
    caller.close();
    control.close();
  }
}
