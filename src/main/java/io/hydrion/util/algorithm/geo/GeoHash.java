package io.hydrion.util.algorithm.geo;

/**
 * Geohashes as numbers, computed like Redis: longitude and latitude are bisected alternately, and
 * each bisection yields a bit. Nearby positions mostly share their first bits, so the positions in
 * a cell form a range of numbers.
 */
public final class GeoHash {
  /*
   * Latitudes have the limits of Web Mercator (EPSG:3857). Bit 0 is of the latitude, bit 1 of the
   * longitude, and so on; with 26 steps the number has 52 bits and is exact as a double. At the
   * eastern and northern edge it has one more bit, as in Redis. The order of the floating-point
   * operations affects the last digits, so it is that of Redis.
   */
  public static final double LONGITUDE_MAX = 180;
  public static final double LATITUDE_MAX = 85.05112878;

  /** How many times each coordinate is bisected. */
  public static final int STEPS = 26;

  private static final double LONGITUDES = LONGITUDE_MAX + LONGITUDE_MAX;
  private static final double LATITUDES = LATITUDE_MAX + LATITUDE_MAX;
  private static final double TEXT_LATITUDE_MAX = 90;
  private static final int TEXT_LENGTH = 11;
  private static final String TEXT_DIGITS = "0123456789bcdefghjkmnpqrstuvwxyz";

  static final long LATITUDE_BITS = 0x5555555555555555L;
  static final long LONGITUDE_BITS = LATITUDE_BITS << 1;

  private GeoHash() {}

  public static boolean isValidPosition(double longitude, double latitude) {
    return Math.abs(longitude) <= LONGITUDE_MAX && Math.abs(latitude) <= LATITUDE_MAX;
  }

  /** The geohash of a position. */
  public static long encode(double longitude, double latitude) {
    return encode(longitude, latitude, STEPS);
  }

  /** Turns the longitude 180, which lies outside the grid, into -180: the same meridian. */
  public static double withinGrid(double longitude) {
    return longitude == LONGITUDE_MAX ? -LONGITUDE_MAX : longitude;
  }

  /**
   * Returns the geohash of the grid cell that contains a position, with {@code steps} bits per
   * coordinate.
   */
  static long encode(double longitude, double latitude, int steps) {
    return encode(longitude, latitude, LATITUDE_MAX, LATITUDES, steps);
  }

  private static long encode(
      double longitude, double latitude, double latitudeMax, double latitudes, int steps) {
    double x = (longitude + LONGITUDE_MAX) / LONGITUDES * (1L << steps);
    double y = (latitude + latitudeMax) / latitudes * (1L << steps);
    return spread((long) y) | spread((long) x) << 1;
  }

  /** Inserts a zero before each of the lower 32 bits. */
  private static long spread(long bits) {
    long x = (bits | bits << 16) & 0x0000ffff0000ffffL;
    x = (x | x << 8) & 0x00ff00ff00ff00ffL;
    x = (x | x << 4) & 0x0f0f0f0f0f0f0f0fL;
    x = (x | x << 2) & 0x3333333333333333L;
    return (x | x << 1) & LATITUDE_BITS;
  }

  /** Extracts every second bit, starting with the lowest. */
  static long gather(long bits) {
    long x = bits & LATITUDE_BITS;
    x = (x | x >>> 1) & 0x3333333333333333L;
    x = (x | x >>> 2) & 0x0f0f0f0f0f0f0f0fL;
    x = (x | x >>> 4) & 0x00ff00ff00ff00ffL;
    x = (x | x >>> 8) & 0x0000ffff0000ffffL;
    return (x | x >>> 16) & 0xffffffffL;
  }

  /**
   * Converts a sorted set score to a geohash. Out-of-range scores give the same result as C's cast.
   */
  public static long ofScore(double score) {
    if (score < 0x1p63) {
      return (long) score;
    }
    return score < 0x1p64 ? (long) (score - 0x1p63) ^ Long.MIN_VALUE : 0;
  }

  /** The longitude of the center of a geohash's cell. */
  public static double longitude(long place) {
    long x = gather(place >>> 1);
    double west = west(x, STEPS);
    double east = west(x + 1 & 0xffffffffL, STEPS);
    return clamp((west + east) / 2, LONGITUDE_MAX);
  }

  /** The latitude of the center of a geohash's cell. */
  public static double latitude(long place) {
    long y = gather(place);
    double south = south(y, STEPS);
    double north = south(y + 1 & 0xffffffffL, STEPS);
    return clamp((south + north) / 2, LATITUDE_MAX);
  }

  /** The western edge of a column of cells. */
  static double west(long column, int steps) {
    return -LONGITUDE_MAX + column * part(steps) * LONGITUDES;
  }

  /** The southern edge of a row of cells. */
  static double south(long row, int steps) {
    return -LATITUDE_MAX + row * part(steps) * LATITUDES;
  }

  /**
   * Returns 2^-steps, so that a division by 2^steps can be replaced by a multiplication with the
   * same result.
   */
  private static double part(int steps) {
    return Double.longBitsToDouble((long) (Double.MAX_EXPONENT - steps) << 52);
  }

  /**
   * Returns the interleaved latitude bits of the grid row that contains a latitude, for comparison
   * with geohashes.
   */
  static long rowBits(double latitude) {
    return spread(cell((latitude + LATITUDE_MAX) / LATITUDES));
  }

  /** Returns the interleaved longitude bits of the grid column that contains a longitude. */
  static long columnBits(double longitude) {
    return spread(cell((longitude + LONGITUDE_MAX) / LONGITUDES)) << 1;
  }

  private static long cell(double offset) {
    return Math.clamp((long) Math.floor(offset * (1L << STEPS)), 0L, (1L << STEPS) - 1);
  }

  private static double clamp(double x, double max) {
    return x > max ? max : x < -max ? -max : x;
  }

  /**
   * The standard geohash string of a position, with latitudes up to the poles, in 11 characters;
   * there are no bits for the last one, so it is 0.
   */
  public static String text(long place) {
    double longitude = longitude(place);
    double latitude = latitude(place);
    long bits = encode(longitude, latitude, TEXT_LATITUDE_MAX, 2 * TEXT_LATITUDE_MAX, STEPS);
    StringBuilder text = new StringBuilder(TEXT_LENGTH);
    for (int shift = 2 * STEPS - 5; shift >= 0; shift -= 5) {
      text.append(TEXT_DIGITS.charAt((int) (bits >>> shift) & 0x1f));
    }
    return text.append('0').toString();
  }
}
