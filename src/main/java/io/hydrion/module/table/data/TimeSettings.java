package io.hydrion.module.table.data;

import java.time.ZoneId;
import java.time.ZoneOffset;

/** The settings of a session that decide how dates and times are read, converted and written. */
public record TimeSettings(ZoneId zone, DateOrder order) {
  /** The settings of a statement that is given none, which are also PostgreSQL's defaults. */
  public static final TimeSettings DEFAULT = new TimeSettings(ZoneOffset.UTC, DateOrder.MDY);

  /** The settings outside SQL, where a date such as 03/04/2026 is refused instead of guessed. */
  public static final TimeSettings ISO = new TimeSettings(ZoneOffset.UTC, DateOrder.YMD);

  /**
   * The order of the fields in a date that does not begin with its year. YMD allows no such date.
   */
  public enum DateOrder {
    MDY,
    DMY,
    YMD
  }

  public TimeSettings {
    zone = zone.normalized();
  }
}
