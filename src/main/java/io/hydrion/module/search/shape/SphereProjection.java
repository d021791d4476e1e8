package io.hydrion.module.search.shape;

import static java.lang.StrictMath.atan2;
import static java.lang.StrictMath.cos;
import static java.lang.StrictMath.hypot;
import static java.lang.StrictMath.sin;
import static java.lang.StrictMath.toDegrees;
import static java.lang.StrictMath.toRadians;

import io.hydrion.memory.Budget;
import java.util.ArrayList;
import java.util.Arrays;
import java.util.List;
import org.locationtech.jts.geom.Coordinate;
import org.locationtech.jts.geom.Envelope;
import org.locationtech.jts.geom.LinearRing;
import org.locationtech.jts.geom.Polygon;

/**
 * Projects one polygon from a sphere to the plane of longitudes and latitudes. Its edges are arcs
 * of great circles, which become chains of short straight lines. Across the antimeridian,
 * longitudes continue beyond 180 degrees. StrictMath gives the same vertices on every replica.
 */
final class SphereProjection {
  /*
   * All geometry is computed in a plane, by JTS: a library for the sphere would bring a second set
   * of rules for boundaries. Edges must be divided, because at 45 degrees north a straight one of
   * 100 km is 200 m off.
   */

  /** How far a chain may always deviate from its arc: about ten centimetres. */
  private static final double TOLERANCE_DEGREES = 1e-6;

  /** The tolerance for a long edge, as a share of its length. */
  private static final double TOLERANCE_SHARE = 1e-5;

  private final Budget budget;
  private int vertices;

  SphereProjection(Budget budget) {
    this.budget = budget;
  }

  /**
   * Returns the projection. Its least longitude is between -180 and 180, and it spans less than 360
   * degrees.
   */
  Polygon project(Polygon polygon) {
    LinearRing shell = ring(polygon.getExteriorRing(), -180);
    LinearRing[] holes = new LinearRing[polygon.getNumInteriorRing()];
    Arrays.setAll(
        holes, i -> ring(polygon.getInteriorRingN(i), shell.getEnvelopeInternal().getMinX()));
    return ShapeReader.FACTORY.createPolygon(shell, holes);
  }

  private LinearRing ring(LinearRing ring, double west) {
    Coordinate[] corners = unwrap(ring.getCoordinates(), west);
    List<Coordinate> chain = new ArrayList<>(List.of(corners[0]));
    for (int i = 1; i < corners.length; i++) {
      double tolerance =
          Math.max(TOLERANCE_DEGREES, TOLERANCE_SHARE * length(corners[i - 1], corners[i]));
      addArc(corners[i - 1], corners[i], tolerance, chain);
    }
    return ShapeReader.FACTORY.createLinearRing(chain.toArray(Coordinate[]::new));
  }

  /**
   * Adds whole turns to the longitudes, so that each edge takes the shorter way and the ring begins
   * within one turn east of {@code west}.
   */
  private static Coordinate[] unwrap(Coordinate[] corners, double west) {
    double[] offsets = new double[corners.length];
    Envelope box = new Envelope(corners[0]);
    boolean meetsPole = false;
    for (int i = 1; i < corners.length; i++) {
      double step = corners[i].x - corners[i - 1].x;
      meetsPole |= Math.abs(step) == 180 || Math.abs(corners[i].y) == 90;
      offsets[i] = offsets[i - 1] - 360 * Math.rint(step / 360);
      box.expandToInclude(corners[i].x + offsets[i], corners[i].y);
    }
    if (meetsPole || offsets[corners.length - 1] != 0 || box.getWidth() >= 360) {
      throw new IllegalArgumentException(
          "a SPHERICAL polygon may not touch or circle a pole; use FLAT for such shapes");
    }
    double shift = 360 * Math.ceil((west - box.getMinX()) / 360);
    Coordinate[] unwrapped = new Coordinate[corners.length];
    Arrays.setAll(
        unwrapped, i -> new Coordinate(corners[i].x + (offsets[i] + shift), corners[i].y));
    return unwrapped;
  }

  /**
   * Adds the vertices after {@code from}, halving the arc until a straight line is close enough.
   */
  private void addArc(Coordinate from, Coordinate to, double tolerance, List<Coordinate> chain) {
    // Along a great circle, the bearing changes by no more than the longitude does.
    if (toRadians(Math.abs(to.x - from.x)) * length(from, to) / 4 <= tolerance) {
      ShapeReader.checkVertexCount(++vertices);
      chain.add(to);
      return;
    }
    budget.reserve(PlanarShape.VERTEX_BYTES);
    budget.spend(50);
    Coordinate middle = from.x < to.x ? midpoint(from, to) : midpoint(to, from);
    addArc(from, middle, tolerance, chain);
    addArc(middle, to, tolerance, chain);
  }

  /** Returns an upper bound for the length of an arc, in degrees. */
  private static double length(Coordinate a, Coordinate b) {
    double nearestToEquator = a.y * b.y < 0 ? 0 : Math.min(Math.abs(a.y), Math.abs(b.y));
    return hypot((b.x - a.x) * cos(toRadians(nearestToEquator)), b.y - a.y);
  }

  /**
   * Adds the unit vectors of two points. Their fixed order gives neighbouring polygons the same
   * border.
   */
  private static Coordinate midpoint(Coordinate west, Coordinate east) {
    double angle = toRadians(east.x - west.x);
    double x = cos(toRadians(west.y)) + cos(toRadians(east.y)) * cos(angle);
    double y = cos(toRadians(east.y)) * sin(angle);
    double z = sin(toRadians(west.y)) + sin(toRadians(east.y));
    return new Coordinate(west.x + toDegrees(atan2(y, x)), toDegrees(atan2(z, hypot(x, y))));
  }
}
