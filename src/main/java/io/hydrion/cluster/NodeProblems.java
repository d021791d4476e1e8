package io.hydrion.cluster;

import static io.hydrion.config.Directives.CLUSTER_NODE_TIMEOUT;

import io.hydrion.cluster.topology.ClusterHealth;
import io.hydrion.cluster.topology.Node;
import io.hydrion.cluster.topology.TopologyView;
import io.hydrion.execution.ServerContext;
import io.hydrion.replication.PrimaryLink;
import io.hydrion.replication.Replication;
import io.hydrion.util.io.Addresses;
import java.util.List;
import java.util.Map;
import java.util.Objects;
import java.util.stream.Stream;
import org.jspecify.annotations.Nullable;

/**
 * Describes this node's problems and their remedies for operators. Each text continues a sentence
 * that begins with the node's address. Thread-safe.
 */
public final class NodeProblems {
  /**
   * The number of node timeouts after which a normally transient state is reported as a problem.
   */
  private static final int LASTING_TIMEOUTS = 5;

  private final Cluster cluster;
  private final ServerContext context;
  private final Replication replication;

  public NodeProblems(Cluster cluster, ServerContext context, Replication replication) {
    this.cluster = cluster;
    this.context = context;
    this.replication = replication;
  }

  /** Returns descriptions of this node's current problems. Does not block. */
  public List<String> list() {
    Stream<String> own =
        Stream.of(
                writeError(),
                replication.quarantine().problem(),
                brokenLink(),
                importMode(),
                cluster.libraries().problem(),
                splitSlot())
            .filter(Objects::nonNull);
    return Stream.of(own.toList(), cluster.stores().problems(), cluster.sharedSettings().problems())
        .flatMap(List::stream)
        .toList();
  }

  private boolean hasLasted(long sinceMillis) {
    return context.clock().monotonicMillis() - sinceMillis
        >= LASTING_TIMEOUTS * context.settings().get(CLUSTER_NODE_TIMEOUT);
  }

  private @Nullable String writeError() {
    String error = context.flags().diskError();
    return error == null
        ? null
        : ClusterHealth.diskProblem("refuses writes", error.split("\\. ", 2)[0]);
  }

  private @Nullable String brokenLink() {
    PrimaryLink link = replication.link();
    PrimaryLink.Failure failure = link != null ? link.failure() : null;
    return link != null
            && failure != null
            && !cluster.view().hasLeft()
            && hasLasted(failure.sinceMillis())
        ? "cannot follow its primary %s, and keeps trying. The last error is: %s"
            .formatted(Addresses.text(link.host(), link.port()), failure.reason())
        : null;
  }

  private @Nullable String importMode() {
    return context.flags().isImporting()
            && context.sessions().all().stream().noneMatch(each -> each.modes().isImportSource)
        ? "neither expires nor evicts keys, although no import is connected. Send it CONFIG SET"
            + " import-mode no."
        : null;
  }

  private @Nullable String splitSlot() {
    TopologyView view = cluster.view();
    for (Map.Entry<Integer, String> split : view.topology().splitSlots().entrySet()) {
      Node other = view.topology().node(split.getValue());
      if (other != null && view.isSelf(view.topology().owner(split.getKey()))) {
        return "does not serve slot %s until %s has returned the keys of an unfinished move. Start or upgrade that node."
            .formatted(split.getKey(), other.info().address());
      }
    }
    return null;
  }
}
