package io.hydrion.execution.pubsub;

import static org.assertj.core.api.Assertions.assertThat;
import static org.awaitility.Awaitility.await;

import io.hydrion.execution.session.NoOutput;
import io.hydrion.execution.session.Session;
import io.hydrion.execution.session.SessionAddresses;
import io.hydrion.protocol.RespWriter;
import io.hydrion.util.Bytes;
import java.nio.ByteBuffer;
import java.util.ArrayList;
import java.util.List;
import java.util.stream.Stream;
import org.junit.jupiter.params.ParameterizedTest;
import org.junit.jupiter.params.provider.EnumSource;

/** Tests what a publisher sees while other threads change the subscribers. */
class PubSubTest {
  private static final byte[] NAME = Bytes.of("news");

  private final PubSub pubSub = new PubSub();

  private List<Session> subscribe(PubSub.Kind kind) {
    SessionAddresses addresses = new SessionAddresses("a:1", "b:2", true, false);
    List<Session> clients =
        Stream.generate(() -> new Session(1, new NoOutput(), addresses, 0)).limit(100).toList();
    clients.forEach(client -> pubSub.subscribe(client, kind, NAME, new RespWriter()));
    return clients;
  }

  @ParameterizedTest
  @EnumSource
  void clientsThatAreReplacedDuringAMessage_getItOnce(PubSub.Kind kind) throws Exception {
    List<Session> old = subscribe(kind);
    Thread replacer =
        new Thread(
            () -> {
              subscribe(kind);
              old.forEach(client -> pubSub.unsubscribe(client, kind, NAME, new RespWriter()));
            });
    List<Session> receivers = new ArrayList<>();
    MessageSender sender =
        (to, bytes, wanted) -> {
          bytes.release();
          receivers.add(to);
          if (receivers.size() == 1) {
            replacer.start();
            await().until(() -> replacer.getState() != Thread.State.RUNNABLE);
          }
        };

    PubSub.Kind sent = kind == PubSub.Kind.PATTERN ? PubSub.Kind.CHANNEL : kind;
    int count = pubSub.publish(sender, sent, NAME, ByteBuffer.allocate(0));
    replacer.join();

    assertThat(receivers).containsExactlyInAnyOrderElementsOf(old).hasSize(count);
  }
}
