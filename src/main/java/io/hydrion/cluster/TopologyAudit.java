package io.hydrion.cluster;

import io.hydrion.cluster.topology.Node;
import io.hydrion.cluster.topology.Topology;
import io.hydrion.security.audit.AuditLog;
import java.util.Objects;

/** Records in the audit log how the topology has changed, as this node sees it. */
final class TopologyAudit {
  private TopologyAudit() {}

  static void record(AuditLog audit, Topology before, Topology next) {
    if (!audit.isOn()) {
      return;
    }
    for (Node node : before.nodes()) {
      if (next.node(node.id()) == null) {
        audit.changed("node-removed", describe(node));
      }
    }
    for (Node node : next.nodes()) {
      Node old = before.node(node.id());
      if (old == null) {
        audit.changed("node-added", describe(node));
      } else if (old.hasFailed() != node.hasFailed()) {
        audit.changed(node.hasFailed() ? "node-failed" : "node-recovered", describe(node));
      }
      if (old != null && !describe(old).equals(describe(node))) {
        audit.changed("node-changed", describe(node));
      }
      if (!next.slots(node.id()).equals(before.slots(node.id()))) {
        int count = next.slots(node.id()).cardinality();
        audit.changed("slots-changed", describe(node) + " with " + count + " slots");
      }
    }
    if (!Objects.equals(before.file(), next.file())) {
      audit.changed("config-changed", "cluster-file");
    }
  }

  private static String describe(Node node) {
    String role = node.primary() == null ? "primary" : "replica of " + node.primary();
    return node.id() + " " + node.info().address() + " " + role;
  }
}
