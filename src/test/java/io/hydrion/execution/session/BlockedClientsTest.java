package io.hydrion.execution.session;

import static org.assertj.core.api.Assertions.assertThat;

import io.hydrion.store.Keyspace;
import io.hydrion.store.type.ValueTypes;
import java.util.List;
import java.util.concurrent.CompletableFuture;
import org.junit.jupiter.api.Test;

class BlockedClientsTest {
  @Test
  void firstDeadline_whileAnotherThreadRemovesTheLastWaiter() {
    BlockedClients clients = new BlockedClients(new Keyspace(1, 1, 1, ValueTypes.BUILT_IN));
    BlockedClient waiter =
        new BlockedClient(InternalSession.SESSION, null, null, List.of(), 0, 7, out -> {}, 1);
    var churn =
        CompletableFuture.runAsync(
            () -> {
              for (int i = 0; i < 1_000_000; i++) {
                clients.add(waiter);
                clients.remove(waiter);
              }
            });
    long earliest = Long.MAX_VALUE;
    while (!churn.isDone()) {
      earliest = Math.min(earliest, clients.firstDeadlineMillis());
    }
    churn.join();
    assertThat(earliest).isIn(7L, Long.MAX_VALUE);
    clients.add(waiter);
    assertThat(clients.firstDeadlineMillis()).isEqualTo(7);
  }
}
