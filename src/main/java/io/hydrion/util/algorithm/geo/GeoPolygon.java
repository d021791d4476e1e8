package io.hydrion.util.algorithm.geo;

/**
 * A polygon whose edges are straight in degrees of longitude and latitude; it cannot reach across
 * the date line. Immutable.
 */
public final class GeoPolygon {
  private static final double RADIANS = Math.PI / 180.0;

  /** The vertices, as alternating longitudes and latitudes. */
  private final double[] vertices;

  private final double west;
  private final double south;
  private final double east;
  private final double north;
  private final double longitude;
  private final double latitude;

  /**
   * @param vertices alternating longitudes and latitudes of at least three vertices
   */
  public GeoPolygon(double[] vertices) {
    this.vertices = vertices;
    double left = GeoHash.LONGITUDE_MAX;
    double right = -GeoHash.LONGITUDE_MAX;
    double bottom = GeoHash.LATITUDE_MAX;
    double top = -GeoHash.LATITUDE_MAX;
    double x = 0;
    double y = 0;
    double z = 0;
    for (int i = 0; i < vertices.length; i += 2) {
      left = Math.min(left, vertices[i]);
      right = Math.max(right, vertices[i]);
      bottom = Math.min(bottom, vertices[i + 1]);
      top = Math.max(top, vertices[i + 1]);
      double cosine = Math.cos(vertices[i + 1] * RADIANS);
      x += cosine * Math.cos(vertices[i] * RADIANS);
      y += cosine * Math.sin(vertices[i] * RADIANS);
      z += Math.sin(vertices[i + 1] * RADIANS);
    }
    west = left;
    east = right;
    south = bottom;
    north = top;
    longitude = Math.atan2(y, x) / RADIANS;
    latitude = Math.atan2(z, Math.sqrt(x * x + y * y)) / RADIANS;
  }

  public double west() {
    return west;
  }

  public double south() {
    return south;
  }

  public double east() {
    return east;
  }

  public double north() {
    return north;
  }

  /** The longitude of the center: the mean of the vertices, as points in space. */
  public double longitude() {
    return longitude;
  }

  /** The latitude of the polygon's center. */
  public double latitude() {
    return latitude;
  }

  /**
   * Whether the polygon contains a position, that is, whether a ray from the position to the east
   * crosses an odd number of edges.
   */
  public boolean contains(double x, double y) {
    boolean inside = false;
    double previousX = vertices[vertices.length - 2];
    double previousY = vertices[vertices.length - 1];
    for (int i = 0; i < vertices.length; i += 2) {
      double nextX = vertices[i];
      double nextY = vertices[i + 1];
      if (nextY > y != previousY > y
          && x < (previousX - nextX) * (y - nextY) / (previousY - nextY) + nextX) {
        inside = !inside;
      }
      previousX = nextX;
      previousY = nextY;
    }
    return inside;
  }
}
