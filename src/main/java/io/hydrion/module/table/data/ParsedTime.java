package io.hydrion.module.table.data;

import java.time.ZoneId;
import java.time.ZoneOffset;
import org.jspecify.annotations.Nullable;

/**
 * The fields of a date or timestamp as they were written.
 *
 * @param day the days since 1970-01-01
 * @param micros the time of day, which may be 24:00
 * @param zone null if none was written
 * @param isRounded whether the seconds had more than six decimals
 */
public record ParsedTime(long day, long micros, @Nullable ZoneId zone, boolean isRounded) {
  /**
   * Returns the stored value for a type. As in PostgreSQL, a DATE ignores the time of day, and only
   * a TIMESTAMPTZ uses the zone.
   *
   * @param otherwise the zone of a time that was written without one
   * @throws TableException if the value is out of range
   */
  public long as(Type type, ZoneId otherwise) {
    if (type.equals(Type.DATE)) {
      return day;
    }
    long local = Times.checked(day * Times.DAY_MICROS + micros);
    return type.equals(Type.TIMESTAMP)
        ? local
        : TimeZones.toInstant(local, zone == null ? otherwise : zone);
  }

  /** Whether a column of a type can hold this time without losing a part of its time of day. */
  public boolean fits(Type type) {
    return !isRounded && (micros == 0 || !type.equals(Type.DATE));
  }

  /** Whether a column of a type, read as UTC, has the instant that was written. */
  public boolean keepsZone(Type type) {
    return zone == null
        || type.equals(Type.TIMESTAMPTZ)
        || zone.normalized().equals(ZoneOffset.UTC);
  }
}
