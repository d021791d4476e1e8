package io.hydrion.cluster;

import io.hydrion.cluster.topology.ChangeRefusedException;
import io.hydrion.cluster.topology.TopologyChange;
import io.hydrion.execution.ServerContext;
import java.util.BitSet;
import java.util.concurrent.CancellationException;
import java.util.concurrent.ExecutionException;
import java.util.concurrent.Semaphore;
import java.util.concurrent.TimeUnit;
import java.util.concurrent.TimeoutException;
import java.util.concurrent.locks.LockSupport;
import org.jspecify.annotations.Nullable;
import org.slf4j.Logger;
import org.slf4j.LoggerFactory;

/** The final step of giving slots to another node, during which their commands pause. */
public final class SlotHandover {
  private static final Logger LOG = LoggerFactory.getLogger(SlotHandover.class);

  private static final long RETRY_NANOS = 20_000_000;

  private final Cluster cluster;
  private final ServerContext context;

  /** Handovers take turns, because the node holds only one set of slots. */
  private final Semaphore turn = new Semaphore(1);

  SlotHandover(Cluster cluster, ServerContext context) {
    this.cluster = cluster;
    this.context = context;
  }

  /**
   * Holds all commands that may use the given slots until {@link #end}. Returns when none of them
   * is running.
   */
  public void begin(BitSet slots) {
    turn.acquireUninterruptibly();
    cluster.hold(slots);
    context.keyspace().awaitRunningCommands();
  }

  /**
   * Gives the slots of {@link #begin} to another node, which has all their keys.
   *
   * @param change the idempotent change that transfers them
   * @return the reason they stay here; null on success
   * @throws CancellationException if the server closes before the outcome is known
   */
  public @Nullable String commit(TopologyChange change) {
    while (true) {
      try {
        cluster.adopt(
            cluster.quorum().propose(change).get(Cluster.CHANGE_SECONDS_MAX, TimeUnit.SECONDS));
        return null;
      } catch (ExecutionException e) {
        if (e.getCause() instanceof ChangeRefusedException refused) {
          return String.valueOf(refused.getMessage());
        }
        LOG.warn("No answer whether slots may be handed over: {}", Cluster.reason(e.getCause()));
      } catch (TimeoutException e) {
        LOG.warn("No answer whether slots may be handed over");
      } catch (InterruptedException e) {
        Thread.currentThread().interrupt();
      }
      // Retry until the outcome is known. The slot handover may have been committed despite the
      // failure, so neither node may serve the slots meanwhile.
      if (cluster.isClosed() || Thread.currentThread().isInterrupted()) {
        throw new CancellationException("the server is shutting down");
      }
      LockSupport.parkNanos(RETRY_NANOS);
    }
  }

  /**
   * Ends the pause for a slot handover. Waiting commands now run here or go to the slots' new
   * owner.
   */
  public void end() {
    cluster.hold(new BitSet());
    turn.release();
    context.pause().tryAgain();
  }
}
