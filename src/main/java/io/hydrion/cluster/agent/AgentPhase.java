package io.hydrion.cluster.agent;

/** The life cycle of a {@link ClusterAgent}. It only moves forward. */
enum AgentPhase {
  /** It has had no lease since it started. */
  STARTING,
  SERVING,
  /** It is shutting down, and has never had a lease. */
  ABORTING,
  /** It is shutting down, and waits for a replica to take over. */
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
