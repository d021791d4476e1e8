package io.hydrion.module.event.client;

import static org.assertj.core.api.Assertions.assertThat;
import static org.assertj.core.api.Assertions.assertThatThrownBy;

import io.hydrion.module.event.NewEvent;
import io.hydrion.module.event.Selection;
import io.hydrion.module.event.store.EventStore;
import io.hydrion.testing.Integration;
import java.io.IOException;
import java.net.InetAddress;
import java.net.ServerSocket;
import java.net.URI;
import java.util.List;
import java.util.concurrent.CompletableFuture;
import org.junit.jupiter.params.ParameterizedTest;
import org.junit.jupiter.params.provider.ValueSource;

/** A client of a server that is frozen: its kernel accepts connections, but nothing answers. */
class SilentServerTest {
  @Integration
  @ParameterizedTest
  @ValueSource(strings = {"http", "grpc"})
  void requests_failAtTheirDeadline_evenWithoutAConnection(String scheme) throws IOException {
    try (ServerSocket silent = new ServerSocket(0, 10, InetAddress.getByName("127.0.0.1"));
        EventClient client =
            EventClient.open(URI.create(scheme + "://127.0.0.1:" + silent.getLocalPort()), 1)) {
      List<CompletableFuture<?>> results =
          List.of(
              client.append("a", new NewEvent("", "", new byte[0]), EventStore.ANY_VERSION),
              client.read(Selection.all(0), 1));

      for (int i = 0; i <= EventClient.TIMEOUT_MILLIS / EventClient.TICK_MILLIS; i++) {
        client.tick();
      }

      for (CompletableFuture<?> result : results) {
        assertThat(result).isDone();
        assertThatThrownBy(result::join).hasCauseInstanceOf(IOException.class);
      }
    }
  }
}
