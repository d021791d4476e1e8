package io.hydrion.cluster.bus;

import io.hydrion.util.io.Addresses;
import io.netty.channel.Channel;
import java.util.Collections;
import java.util.HashMap;
import java.util.LinkedHashSet;
import java.util.Map;
import java.util.SequencedSet;
import org.apache.logging.log4j.LogManager;
import org.apache.logging.log4j.Logger;

/**
 * Bounds the connections that others have opened to the bus: the number of those in the handshake,
 * and the memory of those beyond it. Belongs to the bus's event loop.
 */
final class AcceptedLinks {
  private static final Logger LOG = LogManager.getLogger(AcceptedLinks.class);

  /** A handshake takes one round trip, so the oldest gives way. */
  static final int HANDSHAKES_MAX = 256;

  /** Has space for three of the longest messages at once. */
  static final long BYTES_MAX = 64L << 20;

  /** What an idle connection takes. */
  private static final int LINK_BYTES = 4096;

  private final SequencedSet<Channel> handshakes = new LinkedHashSet<>();
  private final Map<Channel, Long> held = new HashMap<>();
  private long total;

  void accepted(Channel channel) {
    handshakes.add(channel);
    channel.closeFuture().addListener(closed -> forget(channel));
    if (handshakes.size() > HANDSHAKES_MAX) {
      handshakes.removeFirst().close();
    }
  }

  void authenticated(Channel channel) {
    handshakes.remove(channel);
    hold(channel, 0);
  }

  /** Sets what a connection's buffers hold, and closes the largest while the sum is too high. */
  void hold(Channel channel, long bufferBytes) {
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
    handshakes.remove(channel);
    Long old = held.remove(channel);
    total -= old == null ? 0 : old;
  }
}
