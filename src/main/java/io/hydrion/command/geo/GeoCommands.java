package io.hydrion.command.geo;

import static io.hydrion.execution.CommandDefinition.row;
import static io.hydrion.protocol.spec.CommandFlags.*;

import io.hydrion.execution.CommandDefinition;
import io.hydrion.execution.Effects;
import io.hydrion.execution.Request;
import io.hydrion.protocol.CommandError;
import io.hydrion.protocol.Errors;
import io.hydrion.protocol.RespWriter;
import io.hydrion.protocol.spec.KeyFinders;
import io.hydrion.protocol.spec.KeySpec;
import io.hydrion.store.Entry;
import io.hydrion.store.zset.SortedSetValue;
import io.hydrion.util.algorithm.geo.GeoHash;
import io.hydrion.util.algorithm.geo.GeoShape;
import io.hydrion.util.text.FixedText;
import java.util.List;

/** Geospatial indexes: sorted sets whose scores are {@link GeoHash} numbers. */
public final class GeoCommands {
  public static final List<CommandDefinition> TABLE =
      List.of(
          row("GEOADD", -5, "geo", "3.2.0", WRITE | DENYOOM)
              .syntax(
                  "key [NX | XX]^6.2.0 [change=CH]^6.2.0 longitude latitude member [longitude"
                      + " latitude member ...]")
              .keys(1, 1, 1, "RW UPDATE")
              .complexity("O(M*log(N)), M = places given, N = members of the sorted set")
              .summary("Adds members to a geospatial index, or moves them.")
              .history("6.2.0", "options CH, NX and XX")
              .event("zadd")
              .run(GeoCommands::geoadd),
          row("GEODIST", -4, "geo", "3.2.0", READONLY, "key member1 member2 [M | KM | FT | MI]")
              .keys(1, 1, 1, "RO ACCESS")
              .complexity("O(1)")
              .summary("Returns the distance between two members of a geospatial index.")
              .run(GeoCommands::geodist),
          row("GEOHASH", -2, "geo", "3.2.0", READONLY, "key [member [member ...]]")
              .keys(1, 1, 1, "RO ACCESS")
              .complexity("O(N), N = places asked for")
              .summary("Returns the geohashes of members of a geospatial index.")
              .run(GeoCommands::geohash),
          row("GEOPOS", -2, "geo", "3.2.0", READONLY, "key [member [member ...]]")
              .keys(1, 1, 1, "RO ACCESS")
              .complexity("O(N), N = places asked for")
              .summary("Returns the longitude and latitude of members of a geospatial index.")
              .run(GeoCommands::geopos),
          row("GEORADIUS", -6, "geo", "3.2.0", WRITE | DENYOOM)
              .syntax(
                  "key longitude latitude radius <M | KM | FT | MI> [WITHCOORD] [WITHDIST]"
                      + " [WITHHASH] count=[<COUNT count> [ANY]^6.2.0] [ASC | DESC]"
                      + " store=[STORE key | STOREDIST key]")
              .keys(1, 1, 1, "RO ACCESS")
              .keys(KeySpec.keyword("STORE", 6, 0, 1, 0, "OW UPDATE"))
              .keys(KeySpec.keyword("STOREDIST", 6, 0, 1, 0, "OW UPDATE"))
              .keysBy(KeyFinders.geoRadius(6))
              .complexity("O(N+log(M)), N = places near the circle, M = places in it")
              .summary(
                  "Finds members of a geospatial index within a radius of a point, and can store"
                      + " them.")
              .history("6.2.0", "COUNT knows ANY")
              .history("7.0.0", "units in upper case")
              .deprecated("6.2.0", "`GEOSEARCH` and `GEOSEARCHSTORE` with `BYRADIUS`")
              .run((request, out) -> GeoSearch.run(request, out, GeoSearch.Form.POINT)),
          row("GEORADIUS_RO", -6, "geo", "3.2.10", READONLY)
              .syntax(
                  "key longitude latitude radius <M | KM | FT | MI> [WITHCOORD] [WITHDIST]"
                      + " [WITHHASH] count=[<COUNT count> [ANY]^6.2.0] [ASC | DESC]")
              .keys(1, 1, 1, "RO ACCESS")
              .complexity("O(N+log(M)), N = places near the circle, M = places in it")
              .summary("Finds members of a geospatial index within a radius of a point.")
              .history("6.2.0", "COUNT knows ANY")
              .deprecated("6.2.0", "`GEOSEARCH` with `BYRADIUS`")
              .run((request, out) -> GeoSearch.run(request, out, GeoSearch.Form.POINT_ONLY_READ)),
          row("GEORADIUSBYMEMBER", -5, "geo", "3.2.0", WRITE | DENYOOM)
              .syntax(
                  "key member radius <M | KM | FT | MI> [WITHCOORD] [WITHDIST] [WITHHASH]"
                      + " count=[<COUNT count> [ANY]] [ASC | DESC]"
                      + " store=[STORE key | STOREDIST key]")
              .keys(1, 1, 1, "RO ACCESS")
              .keys(KeySpec.keyword("STORE", 5, 0, 1, 0, "OW UPDATE"))
              .keys(KeySpec.keyword("STOREDIST", 5, 0, 1, 0, "OW UPDATE"))
              .keysBy(KeyFinders.geoRadius(5))
              .complexity("O(N+log(M)), N = places near the circle, M = places in it")
              .summary(
                  "Finds members of a geospatial index within a radius of another member, and can"
                      + " store them.")
              .history("7.0.0", "units in upper case")
              .deprecated(
                  "6.2.0", "`GEOSEARCH` and `GEOSEARCHSTORE` with `FROMMEMBER` and `BYRADIUS`")
              .run((request, out) -> GeoSearch.run(request, out, GeoSearch.Form.MEMBER)),
          row("GEORADIUSBYMEMBER_RO", -5, "geo", "3.2.10", READONLY)
              .syntax(
                  "key member radius <M | KM | FT | MI> [WITHCOORD] [WITHDIST] [WITHHASH]"
                      + " count=[<COUNT count> [ANY]] [ASC | DESC]")
              .keys(1, 1, 1, "RO ACCESS")
              .complexity("O(N+log(M)), N = places near the circle, M = places in it")
              .summary("Finds members of a geospatial index within a radius of another member.")
              .deprecated("6.2.0", "`GEOSEARCH` with `FROMMEMBER` and `BYRADIUS`")
              .run((request, out) -> GeoSearch.run(request, out, GeoSearch.Form.MEMBER_ONLY_READ)),
          row("GEOSEARCH", -7, "geo", "6.2.0", READONLY)
              .syntax(
                  "key from=<FROMMEMBER member | FROMLONLAT longitude latitude>"
                      + " by=<circle=<<BYRADIUS radius> <M | KM | FT | MI>> | box=<<BYBOX width>"
                      + " height <M | KM | FT | MI>> | polygon=<<BYPOLYGON num-vertices:integer>"
                      + " vertices=<longitude latitude> [...]>^9.0.0> [ASC | DESC]"
                      + " count=[<COUNT count> [ANY]]"
                      + " [WITHCOORD] [WITHDIST] [WITHHASH]")
              .keys(1, 1, 1, "RO ACCESS")
              .complexity("O(N+log(M)), N = places near the shape, M = places in it")
              .summary("Finds members of a geospatial index within a circle, a box or a polygon.")
              .history("7.0.0", "units in upper case")
              .history("9.0.0", "option BYPOLYGON, of Valkey")
              .run((request, out) -> GeoSearch.run(request, out, GeoSearch.Form.SEARCH)),
          row("GEOSEARCHSTORE", -8, "geo", "6.2.0", WRITE | DENYOOM)
              .syntax(
                  "destination source from=<FROMMEMBER member | FROMLONLAT longitude latitude>"
                      + " by=<circle=<<BYRADIUS radius> <M | KM | FT | MI>> | box=<<BYBOX width>"
                      + " height <M | KM | FT | MI>> | polygon=<<BYPOLYGON num-vertices:integer>"
                      + " vertices=<longitude latitude> [...]>^9.0.0> [ASC | DESC]"
                      + " count=[<COUNT count> [ANY]]"
                      + " [STOREDIST]")
              .keys(1, 1, 1, "OW UPDATE")
              .keys(2, 2, 1, "RO ACCESS")
              .complexity("O(N+log(M)), N = places near the shape, M = places in it")
              .summary(
                  "Finds members of a geospatial index within a circle, a box or a polygon, and"
                      + " stores them.")
              .history("7.0.0", "units in upper case")
              .history("9.0.0", "option BYPOLYGON, of Valkey")
              .run((request, out) -> GeoSearch.run(request, out, GeoSearch.Form.SEARCH_STORE)));

  private GeoCommands() {}

  private static void geoadd(Request request, RespWriter out) {
    boolean onlyNew = false;
    boolean onlyThere = false;
    boolean countsChanged = false;
    int first = 2;
    for (; first < request.argc(); first++) {
      if (request.is(first, "nx")) {
        onlyNew = true;
      } else if (request.is(first, "xx")) {
        onlyThere = true;
      } else if (request.is(first, "ch")) {
        countsChanged = true;
      } else {
        break;
      }
    }
    int n = request.argc() - first;
    if (n == 0 || n % 3 != 0 || (onlyNew && onlyThere)) {
      throw new CommandError(Errors.SYNTAX);
    }
    double[] scores = new double[n / 3];
    for (int i = 0; i < scores.length; i++) {
      double longitude = GeoSearch.number(request, first + 3 * i);
      double latitude = Double.isNaN(longitude) ? 0 : GeoSearch.number(request, first + 3 * i + 1);
      GeoSearch.checkPosition(longitude, latitude);
      scores[i] = GeoHash.encode(longitude, latitude);
    }
    Entry entry = request.key(1);
    boolean isThere = request.db().write(entry);
    SortedSetValue set = request.values().sortedSet(entry);
    int added = 0;
    int moved = 0;
    for (int i = 0; i < scores.length; i++) {
      int argument = first + 3 * i + 2;
      int off = request.offset(argument);
      int len = request.length(argument);
      if (!set.find(request.buffer(argument), off, len)) {
        if (!onlyThere) {
          set.insert(request.buffer(argument), off, len, scores[i]);
          added++;
        }
      } else if (!onlyNew && set.score() != scores[i]) {
        set.change(request.buffer(argument), off, len, scores[i]);
        moved++;
      }
    }
    if (added + moved > 0) {
      request.db().signals().changedElements(entry, set, "zadd", added + moved);
      if (!isThere) {
        request.db().signals().ready(entry);
      }
    }
    if (added + moved > 0 && request.propagation().isLogged()) {
      propagateAsZadd(request, first, scores);
    }
    out.integer(countsChanged ? added + moved : added);
  }

  /** Logs GEOADD as ZADD, since positions are stored as scores. */
  private static void propagateAsZadd(Request request, int first, double[] scores) {
    Effects effect =
        request
            .propagation()
            .effect(first + 2 * scores.length)
            .word("zadd")
            .arguments(request, 1, first);
    for (int i = 0; i < scores.length; i++) {
      effect.number((long) scores[i]).argument(request, first + 3 * i + 2);
    }
  }

  private static void geodist(Request request, RespWriter out) {
    double unit = 1;
    if (request.argc() == 5) {
      unit = GeoSearch.unit(request, 4);
    } else if (request.argc() > 5) {
      throw new CommandError(Errors.SYNTAX);
    }
    Entry entry = request.key(1);
    if (!request.db().read(entry)) {
      out.nil();
      return;
    }
    SortedSetValue set = request.values().sortedSet(entry);
    if (!find(request, set, 2)) {
      out.nil();
      return;
    }
    long place = GeoHash.ofScore(set.score());
    if (!find(request, set, 3)) {
      out.nil();
      return;
    }
    double distance = GeoShape.distance(place, GeoHash.ofScore(set.score()));
    GeoSearch.replyDistance(out, new byte[FixedText.LENGTH_MAX], distance / unit);
  }

  private static boolean find(Request request, SortedSetValue set, int i) {
    return set.find(request.buffer(i), request.offset(i), request.length(i));
  }

  private static void geohash(Request request, RespWriter out) {
    SortedSetValue set = request.values().sortedSet(request.readKey(1));
    out.array(request.argc() - 2);
    for (int i = 2; i < request.argc(); i++) {
      if (find(request, set, i)) {
        out.bulk(GeoHash.text(GeoHash.ofScore(set.score())));
      } else {
        out.nil();
      }
    }
  }

  private static void geopos(Request request, RespWriter out) {
    SortedSetValue set = request.values().sortedSet(request.readKey(1));
    out.array(request.argc() - 2);
    for (int i = 2; i < request.argc(); i++) {
      if (find(request, set, i)) {
        GeoSearch.replyPlace(out, GeoHash.ofScore(set.score()));
      } else {
        out.nilArray();
      }
    }
  }
}
