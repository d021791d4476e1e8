package io.hydrion.cluster.proxy;

import static io.hydrion.config.Directives.CLUSTER_NODE_TIMEOUT;

import com.google.errorprone.annotations.concurrent.GuardedBy;
import io.hydrion.config.Settings;
import io.hydrion.protocol.Errors;
import io.hydrion.util.time.Clock;
import java.util.function.LongSupplier;

/**
 * Decides how long the proxy holds commands during an outage, waiting for a failover. Thread-safe.
 */
public final class FailoverWait {
  /*
   * The time limit for holding commands applies to each command, and also to the outage as a whole,
   * as in a circuit breaker. Otherwise a shard that stays down would delay every command by the
   * full limit, and clients with shorter timeouts would never see the error. An outage counts as
   * over when the topology changes, or when no command has run into it for one
   * cluster-node-timeout, and at least a second.
   */

  /**
   * The retry interval for a command held during a failover. It is not shorter because all clients
   * retry at once, and the election needs CPU time.
   */
  public static final long POLL_MILLIS = 20;

  /**
   * The longest wait for a failover, in multiples of cluster-node-timeout. A failover takes two
   * timeouts if the Raft leader has failed too.
   */
  private static final int TIMEOUTS_MAX = 3;

  private static final long QUIET_MILLIS_MIN = 1000;

  private final Settings settings;
  private final Clock clock;
  private final LongSupplier epoch;

  @GuardedBy("this")
  private long outageEpoch = -1;

  @GuardedBy("this")
  private long outageBeganMillis;

  @GuardedBy("this")
  private long outageSeenMillis;

  /**
   * @param epoch supplies the epoch of this node's current topology
   */
  FailoverWait(Settings settings, Clock clock, LongSupplier epoch) {
    this.settings = settings;
    this.clock = clock;
    this.epoch = epoch;
  }

  /**
   * Whether an error means that the command did not run, and may succeed once a failover or restart
   * completes.
   */
  public static boolean isOutage(String error) {
    return error.startsWith(Errors.CLUSTER_DOWN)
        || error.startsWith(Errors.SLOT_NOT_SERVED)
        || error.startsWith(ForwardingTransport.UNREACHABLE)
        || error.startsWith("LOADING ");
  }

  /** Starts timing a client's wait for a failover. */
  public Wait begin() {
    return new Wait(clock.monotonicMillis());
  }

  private synchronized long recordOutage(long nowMillis, long timeoutMillis) {
    long current = epoch.getAsLong();
    if (current != outageEpoch
        || nowMillis - outageSeenMillis > Math.max(timeoutMillis, QUIET_MILLIS_MIN)) {
      outageEpoch = current;
      outageBeganMillis = nowMillis;
    }
    outageSeenMillis = nowMillis;
    return outageBeganMillis;
  }

  /** Tracks how long one client has been waiting for a failover. */
  public final class Wait {
    private final long beganMillis;

    private Wait(long beganMillis) {
      this.beganMillis = beganMillis;
    }

    /** Records a failed attempt to run the held command, and returns whether to retry. */
    public boolean mayRetry() {
      long now = clock.monotonicMillis();
      long timeout = settings.get(CLUSTER_NODE_TIMEOUT);
      long began = Math.min(beganMillis, recordOutage(now, timeout));
      return (now - began) / TIMEOUTS_MAX < timeout;
    }
  }
}
