package io.hydrion.execution.session;

import static io.hydrion.config.Directives.CLIENT_OUTPUT_BUFFER_LIMIT;

import io.hydrion.config.Settings;
import io.hydrion.config.value.OutputBufferLimits;
import io.hydrion.util.time.Clock;
import org.slf4j.Logger;
import org.slf4j.LoggerFactory;
import org.slf4j.event.Level;

/**
 * Disconnects a client that does not read its output, according to client-output-buffer-limit.
 * Belongs to the thread that writes to the client.
 */
public final class OutputBufferLimiter {
  private static final Logger LOG = LoggerFactory.getLogger(OutputBufferLimiter.class);

  /** This many bytes of replies count towards no limit: Redis has a separate buffer for them. */
  private static final int UNLIMITED_MAX = 16 * 1024;

  /** How many bytes of replies may wait for a client that has not authenticated yet. */
  private static final int UNAUTHENTICATED_MAX = 17 * 1024;

  private static final OutputBufferLimits.Limit NO_LIMIT = new OutputBufferLimits.Limit(0, 0, 0);

  private final Session session;
  private final Sessions sessions;
  private final Settings settings;
  private final Clock clock;
  private long softLimitSinceMillis;

  public OutputBufferLimiter(Session session, Sessions sessions, Settings settings, Clock clock) {
    this.session = session;
    this.sessions = sessions;
    this.settings = settings;
    this.clock = clock;
  }

  /**
   * Marks the client as cut off if its pending output exceeds client-output-buffer-limit.
   *
   * @return true if this call did so, in which case the caller must close the connection
   */
  public boolean cutsOff(long waitingBytes) {
    if (waitingBytes > session.buffers().outputBytesMax) {
      session.buffers().outputBytesMax = waitingBytes;
    }
    if (!exceedsLimit(waitingBytes) || session.isCutOff()) {
      return false;
    }
    // Unauthenticated clients must not flood the log.
    LOG.atLevel(session.isAuthenticated() ? Level.WARN : Level.DEBUG)
        .log(
            "Client {} scheduled to be closed ASAP for overcoming of output buffer limits.",
            session.address());
    sessions.countClosedForOutput();
    session.cutOff();
    return true;
  }

  private boolean exceedsLimit(long bytes) {
    // The primary limits a relayed client, and the relay stops reading while that client does.
    if (bytes <= UNLIMITED_MAX || session.cluster().isRelayed()) {
      softLimitSinceMillis = 0;
      return false;
    }
    OutputBufferLimits.Limit limit = limit();
    boolean beyond = reaches(bytes, limit.hardBytes());
    beyond |= bytes > UNAUTHENTICATED_MAX && !session.decoder().isAuthenticated();
    if (reaches(bytes, limit.softBytes())) {
      long now = clock.millis();
      if (softLimitSinceMillis == 0) {
        softLimitSinceMillis = now;
      }
      beyond |= (now - softLimitSinceMillis) / 1000 > limit.softSeconds();
    } else {
      softLimitSinceMillis = 0;
    }
    return beyond;
  }

  /** Returns the output buffer limits for the client's class: normal, replica or pubsub. */
  public OutputBufferLimits.Limit limit() {
    OutputBufferLimits limits = settings.get(CLIENT_OUTPUT_BUFFER_LIMIT);
    if (session.peer() == Session.Peer.REPLICA) {
      return limits.replica();
    } else if (session.subscriptions().isSubscribed() || session.modes().isMonitor) {
      return limits.pubsub();
    }
    // Another node's connection carries the replies of many clients, which that node limits one by
    // one. Its commands are paused while it does not read.
    return session.peer() == Session.Peer.NODE ? NO_LIMIT : limits.normal();
  }

  private static boolean reaches(long bytes, long limit) {
    return limit != 0 && Long.compareUnsigned(Math.max(0, bytes - UNLIMITED_MAX), limit) >= 0;
  }
}
