package io.hydrion.module.table.data;

import static io.hydrion.module.table.data.Times.SECOND_MICROS;

import io.hydrion.util.Bytes;
import io.hydrion.util.text.Printable;
import java.time.Instant;
import java.time.ZoneId;
import java.time.ZoneOffset;
import java.util.Map;
import java.util.Objects;
import java.util.regex.Matcher;
import java.util.regex.Pattern;
import java.util.stream.Collectors;
import org.jspecify.annotations.Nullable;

/** Reads time zones as PostgreSQL writes them, and converts times with the JDK's rules. */
public final class TimeZones {

  /** The JDK's zones by their names in lower case. */
  private static final Map<String, String> NAMES =
      ZoneId.getAvailableZoneIds().stream()
          .collect(Collectors.toUnmodifiableMap(Bytes::lower, name -> name));

  private static final Pattern UTC = Pattern.compile("(?i)Z|ZULU|UTC|GMT");
  private static final Pattern ABBREVIATION = Pattern.compile("[A-Za-z]{1,4}");
  private static final Pattern HOURS = Pattern.compile("[+-]?\\d{1,2}(\\.\\d{1,2})?");

  /** A zone in POSIX's notation, whose offset counts westwards: UTC+3 is behind Greenwich. */
  private static final Pattern POSIX =
      Pattern.compile(
          "(?:<[-+:\\w]{1,12}>|[A-Za-z]{3,6})?([+-]?)(\\d{1,2})(?::([0-5]\\d))?(?::([0-5]\\d))?");

  private TimeZones() {}

  /**
   * Returns the name that SHOW reports for a value of the setting TimeZone, which {@link
   * #ofSetting} reads. A plain number is an offset in hours that counts eastwards.
   *
   * @throws TableException if there is no such zone
   */
  public static String settingName(String value) {
    if (HOURS.matcher(value).matches()) {
      return settingName(offset(value, (int) Math.round(Double.parseDouble(value) * 3600)));
    }
    ofSetting(value);
    return NAMES.getOrDefault(Bytes.lower(value), Bytes.upper(value));
  }

  /** Returns the name of a fixed offset, such as {@code <+02>-02}. */
  public static String settingName(ZoneOffset offset) {
    String east = format(offset);
    return "<" + east + ">" + (east.startsWith("+") ? "-" : "+") + east.substring(1);
  }

  /** Returns the zone for a result of {@link #settingName}. */
  public static ZoneId ofSetting(String name) {
    String known = NAMES.get(Bytes.lower(name));
    if (known != null) {
      return ZoneId.of(known).normalized();
    }
    Matcher posix = POSIX.matcher(name);
    if (!posix.matches()) {
      throw unknown(name);
    }
    int seconds = 0;
    for (int group = 2; group <= 4; group++) {
      seconds =
          60 * seconds + Integer.parseInt(Objects.requireNonNullElse(posix.group(group), "0"));
    }
    return offset(name, posix.group(1).equals("-") ? seconds : -seconds);
  }

  /**
   * Returns the zone that AT TIME ZONE names. Abbreviations are refused, because PostgreSQL takes
   * CET for a fixed offset there, and not for the zone of that name.
   */
  public static ZoneId of(String name) {
    if (UTC.matcher(name).matches()) {
      return ZoneOffset.UTC;
    } else if (ABBREVIATION.matcher(name).matches()) {
      throw unknown(name);
    }
    return ofSetting(name);
  }

  /** Returns the zone whose name ends the text of a timestamp, or null if there is none. */
  static @Nullable ZoneId find(String name) {
    boolean isKnown =
        UTC.matcher(name).matches() || (name.contains("/") && NAMES.containsKey(Bytes.lower(name)));
    return isKnown ? of(name) : null;
  }

  private static ZoneOffset offset(String name, int seconds) {
    if (Math.abs(seconds) > ZoneOffset.MAX.getTotalSeconds()) {
      throw unknown(name);
    }
    return ZoneOffset.ofTotalSeconds(seconds);
  }

  private static TableException unknown(String name) {
    return SqlState.INVALID_PARAMETER_VALUE.error(
        "time zone '%s' is not recognized: use a name such as 'Europe/Rome' or 'UTC'",
        Printable.abbreviate(name, 60));
  }

  /** Writes an offset without the fields that are zero: +00, +05:30. */
  public static String format(ZoneOffset offset) {
    String id = offset.getId();
    return id.equals("Z") ? "+00" : id.endsWith(":00") ? id.substring(0, id.length() - 3) : id;
  }

  /** Returns a zone's offset at a TIMESTAMPTZ. */
  public static ZoneOffset offsetAt(long instant, ZoneId zone) {
    return zone instanceof ZoneOffset fixed
        ? fixed
        : zone.getRules().getOffset(Instant.ofEpochSecond(Math.floorDiv(instant, SECOND_MICROS)));
  }

  /** Converts a TIMESTAMPTZ to the TIMESTAMP that the clocks of a zone show. */
  public static long toLocal(long instant, ZoneId zone) {
    return Times.checked(instant + SECOND_MICROS * offsetAt(instant, zone).getTotalSeconds());
  }

  /**
   * Converts a TIMESTAMP in a zone to a TIMESTAMPTZ. As in PostgreSQL, a time that occurs twice is
   * the later one, and a time that is skipped has the offset from before the change.
   */
  public static long toInstant(long local, ZoneId zone) {
    long seconds =
        zone instanceof ZoneOffset fixed
            ? Math.floorDiv(local, SECOND_MICROS) - fixed.getTotalSeconds()
            : Times.dateTime(local).atZone(zone).withLaterOffsetAtOverlap().toEpochSecond();
    return Times.checked(seconds * SECOND_MICROS + Math.floorMod(local, SECOND_MICROS));
  }
}
