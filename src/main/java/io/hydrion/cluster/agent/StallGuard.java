package io.hydrion.cluster.agent;

import java.util.concurrent.TimeUnit;
import org.jspecify.annotations.Nullable;
import org.slf4j.Logger;
import org.slf4j.LoggerFactory;

/**
 * Gives up this node's lease and leadership while the {@link Watchdog} finds a stalled server
 * component. The agent's thread runs the checks; any thread may read their result.
 */
final class StallGuard {
  private static final Logger LOG = LoggerFactory.getLogger(ClusterAgent.class);

  private final AgentState state;
  private final Watchdog watchdog;
  private final Leadership leadership;

  private volatile long checkedNanos;

  /** The name of the server component that is stalled, or null. */
  private volatile @Nullable String stalled;

  StallGuard(AgentState state, Watchdog watchdog, Leadership leadership) {
    this.state = state;
    this.watchdog = watchdog;
    this.leadership = leadership;
    checkedNanos = state.clock.nanos();
  }

  boolean isStalled() {
    return stalled != null;
  }

  /**
   * Checks whether a server component is stalled. The node then acts as if it were paused: it sends
   * no heartbeats and does not lead, so others replace it as they would after a crash.
   */
  boolean check(long now) {
    checkedNanos = now;
    String found = watchdog.check(now, state.leaseMillis());
    // Ignore stalls if no other node could take over.
    found = state.topology().nodes().size() > 1 ? found : null;
    if (found != null && stalled == null) {
      LOG.error(
          "This node gives up its lease. {} makes no progress, as on a disk that hangs.", found);
      state.lease().end();
      leadership.stepDown();
    } else if (found == null && stalled != null) {
      LOG.warn("This node is no longer stalled");
      state.lease().beginGracePeriod(now);
    }
    stalled = found;
    return found != null;
  }

  /** Whether no server component is stalled, including the agent's thread, which detects stalls. */
  boolean isResponsive() {
    long timeoutMillis = Math.max(state.leaseMillis(), Watchdog.DISK_TIMEOUT_MILLIS);
    return stalled == null
        && TimeUnit.NANOSECONDS.toMillis(state.clock.nanos() - checkedNanos) < timeoutMillis;
  }
}
