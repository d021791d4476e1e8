package io.hydrion.command.info;

/**
 * Something that deserves an operator's attention, in sentences.
 *
 * @param id the kind of problem, for programs
 * @param isCritical whether commands fail, or data is at risk
 * @param remedy empty if the problem's text has it
 */
record HealthWarning(String id, boolean isCritical, String problem, String remedy) {
  static HealthWarning critical(String id, String problem, String remedy) {
    return new HealthWarning(id, true, problem, remedy);
  }

  static HealthWarning warning(String id, String problem, String remedy) {
    return new HealthWarning(id, false, problem, remedy);
  }
}
