package io.hydrion.execution.metrics;

/**
 * Something that deserves an operator's attention, in sentences.
 *
 * @param id the kind of problem, for programs
 * @param isCritical whether commands fail, or data is at risk
 * @param remedy empty if the problem's text has it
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
