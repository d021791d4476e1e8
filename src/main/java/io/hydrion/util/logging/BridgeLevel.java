package io.hydrion.util.logging;

/** Stands in for Log4j's {@code Level}. */
public enum BridgeLevel {
  TRACE(System.Logger.Level.TRACE),
  DEBUG(System.Logger.Level.DEBUG),
  INFO(System.Logger.Level.INFO),
  WARN(System.Logger.Level.WARNING),
  ERROR(System.Logger.Level.ERROR);

  final System.Logger.Level platform;

  BridgeLevel(System.Logger.Level platform) {
    this.platform = platform;
  }
}
