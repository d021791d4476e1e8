package io.hydrion.server;

import static org.assertj.core.api.Assertions.assertThat;

import io.netty.channel.Channel;
import io.netty.channel.embedded.EmbeddedChannel;
import java.util.List;
import org.junit.jupiter.api.Test;

/** Tests the bound on the open sockets of all ports. */
class AcceptBackpressureTest {
  private final AcceptBackpressure backpressure = new AcceptBackpressure();
  private final Channel resp = new EmbeddedChannel();
  private final Channel http = new EmbeddedChannel();

  private Channel accept(Channel listener) {
    assertThat(listener.config().isAutoRead()).isTrue();
    Channel socket = new EmbeddedChannel();
    backpressure.count(listener, socket);
    return socket;
  }

  @Test
  void listeners_pauseAtTheBound_untilEnoughSocketsHaveClosed() {
    backpressure.limitTo(2);
    Channel first = accept(resp);
    Channel second = accept(http);
    accept(resp);

    first.close();
    assertThat(List.of(resp, http)).noneMatch(listener -> listener.config().isAutoRead());

    second.close();
    assertThat(List.of(resp, http)).allMatch(listener -> listener.config().isAutoRead());
  }
}
