package io.hydrion.execution.metrics;

/**
 * A human-readable description of a problem that needs an operator's attention.
 *
 * @param id a machine-readable name for the kind of problem
 * @param isCritical whether commands fail or data is at risk
 * @param remedy what to do; empty if the problem text already says so
 */
public record HealthWarning(String id, boolean isCritical, String problem, String remedy) {
  /** The remedy when a file cannot be written. */
  public static final String REPAIR_DISK =
      "Free space on the disk, or repair it. The server's log has the error.";

  public static HealthWarning critical(String id, String problem, String remedy) {
    return new HealthWarning(id, true, problem, remedy);
  }

  public static HealthWarning warning(String id, String problem, String remedy) {
    return new HealthWarning(id, false, problem, remedy);
  }
}
