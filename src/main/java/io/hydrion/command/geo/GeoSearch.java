package io.hydrion.command.geo;

import io.hydrion.execution.Request;
import io.hydrion.protocol.CommandError;
import io.hydrion.protocol.Errors;
import io.hydrion.protocol.RespWriter;
import io.hydrion.store.Entry;
import io.hydrion.store.Partition;
import io.hydrion.store.type.ValueDraft;
import io.hydrion.store.zset.ScoreWalk;
import io.hydrion.store.zset.SortedSetValue;
import io.hydrion.util.algorithm.geo.GeoHash;
import io.hydrion.util.algorithm.geo.GeoPolygon;
import io.hydrion.util.algorithm.geo.GeoShape;
import io.hydrion.util.text.DoubleText;
import io.hydrion.util.text.FixedText;
import java.math.BigDecimal;
import java.math.RoundingMode;
import java.nio.ByteBuffer;
import org.jspecify.annotations.Nullable;

/**
 * A search of a geospatial index within a circle, a box or a polygon: its options, and what to do
 * with the hits.
 */
final class GeoSearch {
  /** The geo search command variants, which differ in their argument syntax. */
  enum Form {
    /** GEORADIUS: a circle around a point, and STORE or STOREDIST. */
    POINT,
    /** GEORADIUS_RO: a circle around a point, without the STORE options. */
    POINT_ONLY_READ,
    /** GEORADIUSBYMEMBER: a circle around a member, and STORE or STOREDIST. */
    MEMBER,
    /** GEORADIUSBYMEMBER_RO: a circle around a member, without the STORE options. */
    MEMBER_ONLY_READ,
    /** GEOSEARCH, which returns the hits. */
    SEARCH,
    /** GEOSEARCHSTORE, which stores the hits in a key. */
    SEARCH_STORE
  }

  private enum Sorting {
    NONE,
    NEAREST_FIRST,
    FARTHEST_FIRST
  }

  private static final int VERTICES_MIN = 3;
  private static final String NOT_DECODED = "ERR could not decode requested zset member";

  private final Request request;
  private final RespWriter out;
  private final Form form;
  private final GeoShape shape = new GeoShape();
  private @Nullable SortedSetValue places;

  private double unit = 1;
  private boolean hasCenter;
  private boolean fromMember;
  private boolean byCircle;
  private boolean byBox;
  private boolean byPolygon;
  private boolean withDistance;
  private boolean withHash;
  private boolean withPlace;
  private boolean any;
  private long count;
  private Sorting sorting = Sorting.NONE;
  private int storeAt;
  private boolean storesDistances;

  private GeoSearch(Request request, RespWriter out, Form form) {
    this.request = request;
    this.out = out;
    this.form = form;
  }

  /** Parses and runs the given variant of a geo search command. */
  static void run(Request request, RespWriter out, Form form) {
    GeoSearch search = new GeoSearch(request, out, form);
    Entry entry = request.key(form == Form.SEARCH_STORE ? 2 : 1);
    if (request.db().read(entry)) {
      search.places = request.values().sortedSet(entry);
    }
    search.parseOptions(search.parseHead());
    search.validate();
    search.answer();
  }

  // ---- arguments

  private boolean isSearch() {
    return form == Form.SEARCH || form == Form.SEARCH_STORE;
  }

  /** Parses the arguments at fixed positions; returns where the options begin. */
  private int parseHead() {
    return switch (form) {
      case POINT, POINT_ONLY_READ -> {
        center(2);
        circle(4);
        yield 6;
      }
      case MEMBER, MEMBER_ONLY_READ -> {
        if (places != null) {
          member(2);
          circle(3);
        }
        yield 5;
      }
      case SEARCH -> 2;
      case SEARCH_STORE -> {
        storeAt = 1;
        yield 3;
      }
    };
  }

  private void parseOptions(int from) {
    for (int i = from; i < request.argc(); i++) {
      i += parseFlag(i) ? 0 : parseOption(i, request.argc() - i - 1);
    }
  }

  private boolean parseFlag(int i) {
    if (request.is(i, "withdist")) {
      withDistance = true;
    } else if (request.is(i, "withhash")) {
      withHash = true;
    } else if (request.is(i, "withcoord")) {
      withPlace = true;
    } else if (request.is(i, "any")) {
      any = true;
    } else if (request.is(i, "asc")) {
      sorting = Sorting.NEAREST_FIRST;
    } else if (request.is(i, "desc")) {
      sorting = Sorting.FARTHEST_FIRST;
    } else if (form == Form.SEARCH_STORE && request.is(i, "storedist")) {
      storesDistances = true;
    } else {
      return false;
    }
    return true;
  }

  /** Parses one option, and returns the number of arguments that follow its keyword. */
  private int parseOption(int i, int rest) {
    if (request.is(i, "count") && rest >= 1) {
      count = request.integer(i + 1);
      if (count <= 0) {
        throw new CommandError("ERR COUNT must be > 0");
      }
      return 1;
    }
    boolean distances = request.is(i, "storedist");
    if ((distances || request.is(i, "store")) && rest >= 1 && acceptsStoreOption()) {
      storeAt = i + 1;
      storesDistances = distances;
      return 1;
    }
    if (isSearch() && !byPolygon) {
      if (request.is(i, "frommember") && rest >= 1 && (!hasCenter || fromMember)) {
        hasCenter = true;
        fromMember = true;
        if (places != null) {
          member(i + 1);
        }
        return 1;
      }
      if (request.is(i, "fromlonlat") && rest >= 2 && !fromMember) {
        hasCenter = true;
        center(i + 1);
        return 2;
      }
      if (request.is(i, "byradius") && rest >= 2 && !byBox) {
        byCircle = true;
        circle(i + 1);
        return 2;
      }
      if (request.is(i, "bybox") && rest >= 3 && !byCircle) {
        byBox = true;
        box(i + 1);
        return 3;
      }
      if (request.is(i, "bypolygon") && rest >= 2 && !hasCenter && !byCircle && !byBox) {
        hasCenter = true;
        byPolygon = true;
        return polygon(i + 1, rest);
      }
    }
    throw new CommandError(Errors.SYNTAX);
  }

  private boolean acceptsStoreOption() {
    return form == Form.POINT || form == Form.MEMBER;
  }

  private void center(int i) {
    double longitude = number(request, i);
    double latitude = Double.isNaN(longitude) ? longitude : number(request, i + 1);
    checkPosition(longitude, latitude);
    shape.center(longitude, latitude);
  }

  private void member(int i) {
    if (places == null || !places.find(request.buffer(i), request.offset(i), request.length(i))) {
      throw new CommandError(NOT_DECODED);
    }
    long place = GeoHash.ofScore(places.score());
    shape.center(GeoHash.longitude(place), GeoHash.latitude(place));
  }

  private void circle(int i) {
    double radius = number(request, i);
    if (Double.isNaN(radius)) {
      throw new CommandError("ERR need numeric radius");
    }
    if (radius < 0) {
      throw new CommandError("ERR radius cannot be negative");
    }
    unit = unit(request, i + 1);
    shape.circle(radius, unit);
  }

  private void box(int i) {
    double width = number(request, i);
    if (Double.isNaN(width)) {
      throw new CommandError("ERR need numeric width");
    }
    double height = number(request, i + 1);
    if (Double.isNaN(height)) {
      throw new CommandError("ERR need numeric height");
    }
    if (height < 0 || width < 0) {
      throw new CommandError("ERR height or width cannot be negative");
    }
    unit = unit(request, i + 2);
    shape.box(width, height, unit);
  }

  /** Parses the vertices of a polygon; returns how many arguments it has. */
  private int polygon(int i, int rest) {
    long count = request.isLong(i) ? request.longAt(i) : Long.MAX_VALUE;
    if (count != (int) count) {
      throw new CommandError("ERR invalid number of vertices");
    }
    if (count < VERTICES_MIN || count > (rest - 1) / 2) {
      throw new CommandError("ERR GEOSEARCH BYPOLYGON must have at least 3 vertices");
    }
    double[] vertices = new double[2 * (int) count];
    for (int v = 0; v < vertices.length; v += 2) {
      vertices[v] = number(request, i + 1 + v);
      vertices[v + 1] = number(request, i + 2 + v);
      checkPosition(vertices[v], vertices[v + 1]);
    }
    shape.polygon(new GeoPolygon(vertices));
    return 1 + vertices.length;
  }

  /** Parses an argument as a double; returns NaN if it is invalid. */
  static double number(Request request, int i) {
    return DoubleText.parse(request.bytes(i), request.offset(i), request.length(i));
  }

  /** Checks that two numbers are valid coordinates. */
  static void checkPosition(double longitude, double latitude) {
    if (Double.isNaN(longitude) || Double.isNaN(latitude)) {
      throw new CommandError(Errors.NOT_FLOAT);
    }
    if (!GeoHash.isValidPosition(longitude, latitude)) {
      throw new CommandError(
          "ERR invalid longitude,latitude pair "
              + withSixDecimals(longitude)
              + ","
              + withSixDecimals(latitude));
    }
  }

  /** Formats a number with six decimal places. */
  private static String withSixDecimals(double x) {
    if (Double.isInfinite(x)) {
      return x < 0 ? "-inf" : "inf";
    }
    String digits = new BigDecimal(Math.abs(x)).setScale(6, RoundingMode.HALF_EVEN).toPlainString();
    return Math.copySign(1, x) < 0 ? "-" + digits : digits;
  }

  /** Parses a distance unit argument, and returns the unit's length in meters. */
  static double unit(Request request, int i) {
    if (request.is(i, "m")) {
      return 1;
    }
    if (request.is(i, "km")) {
      return 1000;
    }
    if (request.is(i, "ft")) {
      return 0.3048;
    }
    if (request.is(i, "mi")) {
      return 1609.34;
    }
    throw new CommandError("ERR unsupported unit provided. please use M, KM, FT, MI");
  }

  private void validate() {
    if (storeAt > 0 && (withDistance || withHash || withPlace)) {
      String what = form == Form.SEARCH_STORE ? "GEOSEARCHSTORE" : "STORE option in GEORADIUS";
      throw new CommandError(
          "ERR " + what + " is not compatible with WITHDIST, WITHHASH and WITHCOORD options");
    }
    if (isSearch() && !hasCenter) {
      throw new CommandError(
          "ERR exactly one of FROMMEMBER or FROMLONLAT can be specified for " + request.text(0));
    }
    if (isSearch() && !(byCircle || byBox || byPolygon)) {
      throw new CommandError(
          "ERR exactly one of BYRADIUS and BYBOX can be specified for " + request.text(0));
    }
    if (any && count == 0) {
      throw new CommandError("ERR the ANY argument requires COUNT argument");
    }
  }

  // ---- searching

  private void answer() {
    if (places == null) {
      if (storeAt > 0) {
        storeNothing();
      } else {
        out.array(0);
      }
      return;
    }
    if (count > 0 && sorting == Sorting.NONE && !any) {
      sorting = Sorting.NEAREST_FIRST;
    }
    boolean limits = count > 0 && !any;
    GeoHits hits =
        new GeoHits(
            limits ? count : Long.MAX_VALUE,
            sorting == Sorting.FARTHEST_FIRST,
            request.budget()::reserve);
    collect(places, hits, any ? count : Long.MAX_VALUE);
    if (storeAt > 0) {
      store(hits);
      return;
    }
    if (sorting == Sorting.NONE) {
      hits.useOriginalOrder();
    } else {
      hits.sort();
    }
    reply(hits);
  }

  /** Finds the members within the shape, until there are enough. */
  private void collect(SortedSetValue set, GeoHits hits, long enough) {
    shape.cover();
    ScoreWalk walk =
        new ScoreWalk() {
          @Override
          public boolean wants(double low, double high) {
            return shape.mayContain(GeoHash.ofScore(low), GeoHash.ofScore(high));
          }

          @Override
          public boolean visit(ByteBuffer a, int at, int n, double score) {
            if (shape.contains(GeoHash.ofScore(score))) {
              hits.add(a, at, n, score, shape.distance());
            }
            return hits.count() < enough;
          }
        };
    for (int cell = 0; cell < shape.cells() && hits.count() < enough; cell++) {
      set.walk(shape.first(cell), shape.end(cell), walk);
    }
  }

  private void reply(GeoHits hits) {
    int with = (withDistance ? 1 : 0) + (withHash ? 1 : 0) + (withPlace ? 1 : 0);
    byte[] text = new byte[FixedText.LENGTH_MAX];
    out.array(hits.count());
    for (int i = 0; i < hits.count(); i++) {
      if (with > 0) {
        out.array(1 + with);
      }
      out.bulk(hits.members(), hits.offset(i), hits.length(i));
      if (withDistance) {
        replyDistance(out, text, hits.distance(i) / unit);
      }
      if (withHash) {
        out.integer((long) hits.score(i));
      }
      if (withPlace) {
        replyPlace(out, GeoHash.ofScore(hits.score(i)));
      }
    }
  }

  static void replyDistance(RespWriter out, byte[] text, double distance) {
    out.bulk(text, 0, FixedText.putFour(text, 0, distance));
  }

  static void replyPlace(RespWriter out, long place) {
    out.array(2);
    out.real(GeoHash.longitude(place));
    out.real(GeoHash.latitude(place));
  }

  // ---- storing

  private void store(GeoHits hits) {
    if (hits.count() == 0) {
      storeNothing();
      return;
    }
    ValueDraft draft = request.values().draft();
    SortedSetValue set = draft.sortedSet();
    set.build(
        hits.count(), hits.longest(), hits.memberBytes(), hits.source(storesDistances ? unit : 0));
    Entry target = request.writeKey(storeAt);
    String event = isSearch() ? "geosearchstore" : "georadiusstore";
    request.db().storeDraft(target, draft, Partition.NEVER, event, hits.count());
    out.integer(hits.count());
  }

  private void storeNothing() {
    Entry target = request.key(storeAt);
    if (request.db().peekToDelete(target)) {
      request.db().delete(target, "del");
    }
    out.integer(0);
  }
}
