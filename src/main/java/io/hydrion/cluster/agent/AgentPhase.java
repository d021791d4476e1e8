package io.hydrion.cluster.agent;

/** The life cycle of a {@link ClusterAgent}. It only moves forward. */
enum AgentPhase {
  /** The node has not held a lease since it started. */
  STARTING,
  SERVING,
  /** The node is shutting down without ever having held a lease. */
  ABORTING,
  /** The node is shutting down and waiting for a replica to take over. */
  LEAVING,
  CLOSED;

  AgentPhase onLease() {
    return this == STARTING ? SERVING : this;
  }

  AgentPhase onShutdown() {
    return switch (this) {
      case STARTING -> ABORTING;
      case SERVING -> LEAVING;
      case ABORTING, LEAVING, CLOSED -> this;
    };
  }

  boolean isShuttingDown() {
    return this != STARTING && this != SERVING;
  }

  boolean hasServed() {
    return this == SERVING || this == LEAVING;
  }
}
