package io.hydrion.util.algorithm.geo;

import org.jspecify.annotations.Nullable;

/**
 * A circle, box or polygon on the globe, computed like Redis and Valkey: the {@link GeoHash} cells
 * that cover it, and which positions it contains, with their distance from the center. Lengths are
 * in meters.
 */
public final class GeoShape {
  /*
   * The cells are the one that contains the center, of such a size that it and its eight neighbors
   * cover the shape, without the neighbors that the shape does not reach. Each cell is a range of
   * numbers. The cells have Redis's order, which determines the order of unsorted replies.
   *
   * Distances are great circles of a sphere (haversine); the order of the floating-point operations
   * affects the last digits, so it is that of Redis. Most positions in the cells lie outside the
   * shape, and most of these outside its range of latitudes or longitudes. They are rejected by
   * their bits alone, which sort like a coordinate when the other one's bits are masked. The ranges
   * are slightly too wide, by far more than rounding errors, and the exact distance decides.
   */
  private static final double EARTH_RADIUS = 6372797.560856;
  private static final double RADIANS = Math.PI / 180.0;
  private static final double MERCATOR_MAX = 20037726.37;

  /** The factor by which the shape's bounding ranges are widened to absorb rounding errors. */
  private static final double WIDER = 1 + 1e-9;

  private static final double WIDER_DEGREES = 1e-9;
  private static final int CELLS_MAX = 9;

  private double longitude;
  private double latitude;
  private double longitudeRadians;
  private double latitudeRadians;
  private double latitudeCosine;
  private boolean circle;
  private @Nullable GeoPolygon polygon;
  private double width;
  private double height;
  private double radius;
  private double boxWidth;
  private double boxHeight;
  private long southBits;
  private long northBits;
  private long westBits;
  private long eastBits;
  private boolean acrossDateLine;
  private double distance;

  private final long[] cells = new long[CELLS_MAX];
  private int cellCount;
  private int steps;

  /** Sets the center of the search shape. */
  public void center(double ofLongitude, double ofLatitude) {
    longitude = ofLongitude;
    latitude = ofLatitude;
  }

  /** Makes the shape a circle. */
  public void circle(double ofRadius, double unit) {
    circle = true;
    width = ofRadius * unit;
    height = ofRadius * unit;
    radius = ofRadius * unit;
  }

  /** Makes the shape a box of this width and height. */
  public void box(double ofWidth, double ofHeight, double unit) {
    circle = false;
    width = unit * (ofWidth / 2);
    height = unit * (ofHeight / 2);
    double half = ofWidth / 2 * (ofWidth / 2) + ofHeight / 2 * (ofHeight / 2);
    radius = Math.sqrt(half) * unit;
    boxWidth = ofWidth * unit / 2;
    boxHeight = ofHeight * unit / 2;
  }

  /** Makes the shape a polygon, and adopts the polygon's center. */
  public void polygon(GeoPolygon of) {
    polygon = of;
    center(of.longitude(), of.latitude());
    double west = Math.max(distanceOf(of.west(), of.north()), distanceOf(of.west(), of.south()));
    double east = Math.max(distanceOf(of.east(), of.north()), distanceOf(of.east(), of.south()));
    radius = Math.max(west, east);
  }

  /** The distance of a position from the center. */
  private double distanceOf(double x, double y) {
    return distance(longitude, latitude, x, y);
  }

  // ---- cells

  /** Determines the cells that cover the shape; to be called once the shape is set. */
  public void cover() {
    longitudeRadians = longitude * RADIANS;
    latitudeRadians = latitude * RADIANS;
    latitudeCosine = Math.cos(latitudeRadians);
    GeoPolygon area = polygon;
    if (area != null) {
      cover(area.west(), area.south(), area.east(), area.north());
      setRows(area.south() - WIDER_DEGREES, area.north() + WIDER_DEGREES);
      setColumns(area.west() - WIDER_DEGREES, area.east() + WIDER_DEGREES);
      acrossDateLine = false;
      return;
    }
    double heightDegrees = height / EARTH_RADIUS / RADIANS;
    double north = latitude + heightDegrees;
    double south = latitude - heightDegrees;
    double widest = latitude < 0 ? south : north;
    double widthDegrees = width / EARTH_RADIUS / Math.cos(widest * RADIANS) / RADIANS;
    cover(longitude - widthDegrees, south, longitude + widthDegrees, north);
    setBands();
  }

  private void cover(double west, double south, double east, double north) {
    steps = stepsFor(radius, latitude);
    long middle = GeoHash.encode(longitude, latitude, steps);
    if (steps > 1 && !reach(middle, west, south, east, north)) {
      steps--;
      middle = GeoHash.encode(longitude, latitude, steps);
    }
    choose(middle, west, south, east, north);
  }

  /** The geohash precision, in bisections, at which a 3×3 grid of cells just covers a circle. */
  private static int stepsFor(double radius, double latitude) {
    if (radius == 0) {
      return GeoHash.STEPS;
    }
    int steps = 1;
    for (double r = radius; r < MERCATOR_MAX; r *= 2) {
      steps++;
    }
    steps -= 2;
    if (latitude > 66 || latitude < -66) {
      steps--;
      if (latitude > 80 || latitude < -80) {
        steps--;
      }
    }
    return Math.clamp(steps, 1, GeoHash.STEPS);
  }

  private boolean reach(long middle, double west, double south, double east, double north) {
    return !(south(moveRow(middle, 1), 1) < north
        || south(moveRow(middle, -1), 0) > south
        || west(moveColumn(middle, 1), 1) < east
        || west(moveColumn(middle, -1), 0) > west);
  }

  /**
   * The latitude of the southern edge of the row that is {@code further} rows north of a geohash
   * cell.
   */
  private double south(long cell, int further) {
    return GeoHash.south(GeoHash.gather(cell) + further & 0xffffffffL, steps);
  }

  private double west(long cell, int further) {
    return GeoHash.west(GeoHash.gather(cell >>> 1) + further & 0xffffffffL, steps);
  }

  private long moveRow(long cell, int by) {
    return move(cell, by, GeoHash.LATITUDE_BITS, GeoHash.LONGITUDE_BITS);
  }

  private long moveColumn(long cell, int by) {
    return move(cell, by, GeoHash.LONGITUDE_BITS, GeoHash.LATITUDE_BITS);
  }

  /** Returns the adjacent geohash cell in one direction, wrapping around at the edge of the map. */
  private long move(long cell, int by, long own, long others) {
    int unused = Long.SIZE - 2 * steps;
    long gaps = others >>> unused;
    long moved = cell & own;
    moved = by > 0 ? moved + (gaps + 1) : (moved | gaps) - (gaps + 1);
    return moved & own >>> unused | cell & others;
  }

  private void choose(long middle, double west, double south, double east, double north) {
    boolean all = steps < 2;
    boolean toNorth = all || !(south(middle, 1) > north);
    boolean toSouth = all || !(south(middle, 0) < south);
    boolean toEast = all || !(west(middle, 1) > east);
    boolean toWest = all || !(west(middle, 0) < west);
    cellCount = 0;
    cells[cellCount++] = middle;
    add(middle, 0, 1, toNorth);
    add(middle, 0, -1, toSouth);
    add(middle, 1, 0, toEast);
    add(middle, -1, 0, toWest);
    add(middle, 1, 1, toNorth && toEast);
    add(middle, -1, 1, toNorth && toWest);
    add(middle, 1, -1, toSouth && toEast);
    add(middle, -1, -1, toSouth && toWest);
  }

  /**
   * Adds a neighboring geohash cell to the search, unless it repeats the previous one, which
   * happens when cells are very large.
   */
  private void add(long middle, int columns, int rows, boolean reached) {
    if (reached) {
      long cell = columns == 0 ? middle : moveColumn(middle, columns);
      cell = rows == 0 ? cell : moveRow(cell, rows);
      if (cellCount == 1 || cells[cellCount - 1] != cell) {
        cells[cellCount++] = cell;
      }
    }
  }

  /** The number of geohash cells that cover the shape. */
  public int cells() {
    return cellCount;
  }

  /** The lowest geohash in one of the covering cells. */
  public long first(int cell) {
    return cells[cell] << 2 * (GeoHash.STEPS - steps);
  }

  /** The exclusive upper bound of the geohashes in one of the covering cells. */
  public long end(int cell) {
    return cells[cell] + 1 << 2 * (GeoHash.STEPS - steps);
  }

  // ---- positions

  private void setRows(double south, double north) {
    southBits = GeoHash.rowBits(south);
    northBits = north < GeoHash.LATITUDE_MAX ? GeoHash.rowBits(north) : Long.MAX_VALUE;
  }

  private void setColumns(double west, double east) {
    westBits = GeoHash.columnBits(west);
    eastBits = east < GeoHash.LONGITUDE_MAX ? GeoHash.columnBits(east) : Long.MAX_VALUE;
  }

  private void setBands() {
    double angle = (circle ? radius : boxHeight) / EARTH_RADIUS;
    double rows = angle / RADIANS * WIDER + WIDER_DEGREES;
    double north = latitude + rows;
    double south = latitude - rows;
    setRows(south, north);
    double columns = halfWidthDegrees(angle, Math.max(Math.abs(north), Math.abs(south)));
    double west = longitude - columns;
    double east = longitude + columns;
    acrossDateLine = west < -GeoHash.LONGITUDE_MAX || east > GeoHash.LONGITUDE_MAX;
    if (!(columns < GeoHash.LONGITUDE_MAX / 2)) {
      acrossDateLine = false;
      west = -GeoHash.LONGITUDE_MAX;
      east = GeoHash.LONGITUDE_MAX;
    }
    setColumns(wrap(west), wrap(east));
  }

  private static double wrap(double longitude) {
    return longitude < -GeoHash.LONGITUDE_MAX
        ? longitude + 2 * GeoHash.LONGITUDE_MAX
        : longitude > GeoHash.LONGITUDE_MAX ? longitude - 2 * GeoHash.LONGITUDE_MAX : longitude;
  }

  /** The eastward extent of the shape in degrees, or slightly more; infinite near a pole. */
  private double halfWidthDegrees(double angle, double farthestLatitude) {
    double ratio;
    if (circle) {
      boolean hasPole = angle >= Math.PI / 2 - Math.abs(latitudeRadians);
      ratio = hasPole ? 1 : Math.sin(angle) / latitudeCosine;
    } else {
      double half = boxWidth / EARTH_RADIUS / 2;
      boolean hasPole = farthestLatitude >= 90 || half >= Math.PI / 2;
      ratio = hasPole ? 1 : Math.sin(half) / Math.cos(farthestLatitude * RADIANS);
    }
    if (ratio * WIDER >= 1) {
      return Double.POSITIVE_INFINITY;
    }
    double reach = Math.asin(ratio * WIDER) / RADIANS;
    return (circle ? reach : 2 * reach) * WIDER + WIDER_DEGREES;
  }

  /**
   * Whether the shape may contain any position in a geohash range. The range must consist of all
   * geohashes with a common bit prefix.
   */
  public boolean mayContain(long low, long high) {
    if ((high & GeoHash.LATITUDE_BITS) < southBits || (low & GeoHash.LATITUDE_BITS) > northBits) {
      return false;
    }
    boolean isWest = Long.compareUnsigned(high & GeoHash.LONGITUDE_BITS, westBits) < 0;
    boolean isEast = Long.compareUnsigned(low & GeoHash.LONGITUDE_BITS, eastBits) > 0;
    return acrossDateLine ? !(isWest && isEast) : !(isWest || isEast);
  }

  /** Whether the shape contains a position; if so, {@link #distance} is set. */
  public boolean contains(long place) {
    if (!mayContain(place, place)) {
      return false;
    }
    double x = GeoHash.longitude(place);
    double y = GeoHash.latitude(place);
    GeoPolygon area = polygon;
    if (area != null) {
      distance = distanceTo(x, y);
      return area.contains(x, y);
    }
    if (circle) {
      distance = distanceTo(x, y);
      return !(distance > radius);
    }
    if (alongMeridian(y * RADIANS, latitudeRadians) > boxHeight
        || distance(x, y, longitude, y) > boxWidth) {
      return false;
    }
    distance = distanceTo(x, y);
    return true;
  }

  /** The distance from the center to the position last found in the shape. */
  public double distance() {
    return distance;
  }

  private double distanceTo(double x, double y) {
    double v = Math.sin((x * RADIANS - longitudeRadians) / 2);
    double yRadians = y * RADIANS;
    if (v == 0.0) {
      return alongMeridian(latitudeRadians, yRadians);
    }
    double u = Math.sin((yRadians - latitudeRadians) / 2);
    return haversine(u * u + latitudeCosine * Math.cos(yRadians) * v * v);
  }

  private static double alongMeridian(double from, double to) {
    return EARTH_RADIUS * Math.abs(to - from);
  }

  private static double haversine(double a) {
    return 2.0 * EARTH_RADIUS * ArcSine.of(Math.min(1, Math.sqrt(a)));
  }

  /** The distance between two positions. */
  public static double distance(long place, long other) {
    return distance(
        GeoHash.longitude(place),
        GeoHash.latitude(place),
        GeoHash.longitude(other),
        GeoHash.latitude(other));
  }

  /** The distance in metres between two pairs of longitude and latitude, in degrees. */
  public static double distance(double x1, double y1, double x2, double y2) {
    double v = Math.sin((x2 * RADIANS - x1 * RADIANS) / 2);
    double from = y1 * RADIANS;
    double to = y2 * RADIANS;
    if (v == 0.0) {
      return alongMeridian(from, to);
    }
    double u = Math.sin((to - from) / 2);
    return haversine(u * u + Math.cos(from) * Math.cos(to) * v * v);
  }
}
