package io.hydrion.cluster.bus;

import io.hydrion.util.ThreadConfinement;
import io.hydrion.util.io.Addresses;
import io.netty.channel.Channel;
import java.util.Collections;
import java.util.HashMap;
import java.util.LinkedHashSet;
import java.util.Map;
import java.util.SequencedSet;
import org.slf4j.Logger;
import org.slf4j.LoggerFactory;

/**
 * Limits inbound cluster bus connections: the number that are in the handshake, and the memory of
 * those that are authenticated. Confined to the bus's event loop.
 */
final class AcceptedLinks {
  private static final Logger LOG = LoggerFactory.getLogger(AcceptedLinks.class);

  /**
   * The maximum number of concurrent handshakes. Beyond it the oldest is closed, since a genuine
   * handshake takes only one round trip.
   */
  static final int HANDSHAKES_MAX = 256;

  /**
   * The memory limit for all inbound bus connections, enough for three messages of the maximum
   * size.
   */
  static final long BYTES_MAX = 64L << 20;

  /** The estimated memory use of an idle bus connection. */
  private static final int LINK_BYTES = 4096;

  private final SequencedSet<Channel> handshakes = new LinkedHashSet<>();
  private final ThreadConfinement confinement = new ThreadConfinement();
  private final Map<Channel, Long> held = new HashMap<>();
  private long total;

  void accepted(Channel channel) {
    assert confinement.holds();
    handshakes.add(channel);
    channel.closeFuture().addListener(closed -> forget(channel));
    if (handshakes.size() > HANDSHAKES_MAX) {
      handshakes.removeFirst().close();
    }
  }

  void authenticated(Channel channel) {
    assert confinement.holds();
    handshakes.remove(channel);
    hold(channel, 0);
  }

  /**
   * Records a connection's buffer size, and closes the largest connections while the total exceeds
   * the limit.
   */
  void hold(Channel channel, long bufferBytes) {
    assert confinement.holds();
    if (!channel.isOpen()) {
      return;
    }
    Long old = held.put(channel, LINK_BYTES + bufferBytes);
    total += LINK_BYTES + bufferBytes - (old == null ? 0 : old);
    while (total > BYTES_MAX) {
      Channel largest = Collections.max(held.entrySet(), Map.Entry.comparingByValue()).getKey();
      LOG.warn(
          "Closing the connection from node {}: the bus holds too much memory",
          Addresses.text(largest.remoteAddress()));
      forget(largest);
      largest.close();
    }
  }

  private void forget(Channel channel) {
    assert confinement.holds();
    handshakes.remove(channel);
    Long old = held.remove(channel);
    total -= old == null ? 0 : old;
  }
}
