package io.hydrion.module.sketch.command;

import static io.hydrion.execution.CommandDefinition.row;
import static io.hydrion.module.sketch.command.FilterAccess.BAD_CAPACITY;
import static io.hydrion.module.sketch.command.FilterAccess.CAPACITY_MAX;
import static io.hydrion.module.sketch.command.FilterAccess.EXISTS;
import static io.hydrion.module.sketch.command.FilterAccess.HEADER_CURSOR;
import static io.hydrion.module.sketch.command.FilterAccess.NOT_FOUND;
import static io.hydrion.module.sketch.command.FilterAccess.UNKNOWN_OPTION;
import static io.hydrion.module.sketch.command.FilterAccess.valueAfter;
import static io.hydrion.module.sketch.command.SketchAccess.GROWS;
import static io.hydrion.module.sketch.command.SketchAccess.READS;
import static io.hydrion.module.sketch.command.SketchAccess.SINCE;
import static io.hydrion.module.sketch.command.SketchAccess.bounded;
import static io.hydrion.module.sketch.command.SketchAccess.existing;
import static io.hydrion.module.sketch.command.SketchAccess.fraction;
import static io.hydrion.module.sketch.command.SketchAccess.indexOf;
import static io.hydrion.module.sketch.command.SketchAccess.integer;
import static io.hydrion.module.sketch.command.SketchAccess.quota;
import static io.hydrion.module.sketch.command.SketchAccess.real;
import static io.hydrion.module.sketch.command.SketchAccess.require;
import static io.hydrion.module.sketch.command.SketchAccess.requireArity;
import static io.hydrion.module.sketch.command.SketchModule.BF_ERROR_RATE;
import static io.hydrion.module.sketch.command.SketchModule.BF_EXPANSION_FACTOR;
import static io.hydrion.module.sketch.command.SketchModule.BF_INITIAL_SIZE;
import static io.hydrion.protocol.spec.CommandFlags.FAST;

import io.hydrion.config.Settings;
import io.hydrion.execution.CommandDefinition;
import io.hydrion.execution.Request;
import io.hydrion.module.sketch.BloomValue;
import io.hydrion.module.sketch.Quota;
import io.hydrion.module.sketch.ScalableFilter.Addition;
import io.hydrion.protocol.CommandError;
import io.hydrion.protocol.RespWriter;
import io.hydrion.store.Entry;
import io.hydrion.store.Partition;
import java.io.IOException;
import java.nio.ByteBuffer;
import java.util.List;
import java.util.Locale;
import java.util.function.IntFunction;

/**
 * The BF.* commands. A Bloom filter is a set that needs only a few bits per item, but may report
 * false positives.
 */
public final class BloomCommands {
  public static final List<CommandDefinition> TABLE =
      List.of(
          row("BF.RESERVE", -4, "bloom", SINCE, GROWS)
              .syntax(
                  "key error-rate:double capacity:integer [EXPANSION expansion:integer]"
                      + " [NONSCALING]")
              .keys(1, 1, 1, "RW INSERT")
              .complexity("O(N), N = capacity")
              .summary("Creates an empty Bloom filter.")
              .run(bounded(BloomCommands::reserve)),
          row("BF.ADD", 3, "bloom", SINCE, GROWS, "key item")
              .keys(1, 1, 1, "RW ACCESS INSERT")
              .complexity("O(K), K = hashes")
              .summary("Adds an item to a Bloom filter.")
              .run(bounded(BloomCommands::add)),
          row("BF.MADD", -3, "bloom", SINCE, GROWS, "key item [item ...]")
              .keys(1, 1, 1, "RW ACCESS INSERT")
              .complexity("O(N * K), N = items, K = hashes")
              .summary("Adds items to a Bloom filter.")
              .run(bounded(BloomCommands::add)),
          row("BF.INSERT", -4, "bloom", SINCE, GROWS)
              .syntax(
                  "key [CAPACITY capacity:integer] [ERROR error:double] [EXPANSION"
                      + " expansion:integer] [NOCREATE] [NONSCALING] ITEMS item [item ...]")
              .keys(1, 1, 1, "RW ACCESS INSERT")
              .complexity("O(N * K), N = items, K = hashes")
              .summary("Adds items to a Bloom filter, with options for creating it.")
              .run(bounded(BloomCommands::insert)),
          row("BF.EXISTS", 3, "bloom", SINCE, READS, "key item")
              .keys(1, 1, 1, "RO ACCESS")
              .complexity("O(K), K = hashes")
              .summary("Tells whether an item may be in a Bloom filter.")
              .run(bounded(BloomCommands::exists)),
          row("BF.MEXISTS", -3, "bloom", SINCE, READS, "key item [item ...]")
              .keys(1, 1, 1, "RO ACCESS")
              .complexity("O(N * K), N = items, K = hashes")
              .summary("Tells which items may be in a Bloom filter.")
              .run(bounded(BloomCommands::exists)),
          row("BF.CARD", 2, "bloom", SINCE, READS | FAST, "key")
              .keys(1, 1, 1, "RO")
              .complexity("O(1)")
              .summary("Returns the number of items that a Bloom filter has taken as new.")
              .run(bounded(BloomCommands::card)),
          row("BF.INFO", -2, "bloom", SINCE, READS | FAST)
              .syntax("key field=[CAPACITY | SIZE | FILTERS | ITEMS | EXPANSION]")
              .keys(1, 1, 1, "RO")
              .complexity("O(1)")
              .summary("Describes a Bloom filter.")
              .run(bounded(BloomCommands::info)),
          row("BF.DEBUG", 2, "bloom", SINCE, READS, "key")
              .keys(1, 1, 1, "RO")
              .complexity("O(N), N = sub-filters")
              .summary("Describes the sub-filters of a Bloom filter.")
              .run(bounded(BloomCommands::debug)),
          row("BF.SCANDUMP", 3, "bloom", SINCE, READS, "key cursor")
              .keys(1, 1, 1, "RO ACCESS")
              .complexity("O(N), N = bytes returned")
              .summary("Returns the next chunk of a Bloom filter.")
              .run(bounded(BloomCommands::scanDump)),
          row("BF.LOADCHUNK", 4, "bloom", SINCE, GROWS, "key cursor data")
              .keys(1, 1, 1, "RW UPDATE")
              .complexity("O(N), N = bytes restored")
              .summary("Restores a chunk of a Bloom filter.")
              .run(bounded(BloomCommands::loadChunk)));

  /** The maximum Bloom filter error rate. Higher requested rates are clamped to it. */
  private static final double ERROR_RATE_MAX = 0.25;

  private static final int EXPANSION_MAX = 32_768;
  private static final String BAD_DATA = "ERR received bad data";

  private static final List<String> FIELDS =
      List.of("capacity", "size", "filters", "items", "expansion");

  /** The parameters for creating a Bloom filter, initialized from the server's settings. */
  private static final class Options {
    double errorRate;
    long capacity;
    long expansion;
    boolean isScaling;

    Options(Settings settings) {
      errorRate = settings.get(BF_ERROR_RATE);
      capacity = settings.get(BF_INITIAL_SIZE);
      expansion = settings.get(BF_EXPANSION_FACTOR);
      isScaling = expansion > 0;
    }

    BloomValue create(Request request, Entry entry) {
      require(errorRate > Double.MIN_VALUE, "ERR could not create filter");
      BloomValue filter =
          BloomValue.create(
              capacity,
              Math.min(errorRate, ERROR_RATE_MAX),
              isScaling && expansion > 0,
              (int) expansion,
              quota(request));
      FilterAccess.storeNew(request, entry, filter, "BF.LOADCHUNK");
      return filter;
    }
  }

  private BloomCommands() {}

  private static BloomValue read(Request request) {
    return existing(request, request.readKey(1), BloomValue.class, NOT_FOUND);
  }

  private static void reserve(Request request, RespWriter out) {
    requireArity(request, request.argc() <= 7);
    Options options = new Options(request.settings());
    options.errorRate = real(request, 2, "ERR bad error rate");
    require(
        options.errorRate > 0 && options.errorRate < 1,
        "ERR error rate must be in the range (0.000000, 1.000000)");
    options.capacity =
        integer(
            request,
            3,
            1,
            CAPACITY_MAX,
            "ERR bad capacity",
            "ERR capacity must be in the range [1, " + CAPACITY_MAX + "]");
    options.isScaling &= indexOf(request, 4, "nonscaling") < 0;
    int at = indexOf(request, 4, "expansion");
    if (at > 0) {
      require(at + 1 < request.argc(), "ERR no expansion");
      options.expansion =
          integer(
              request,
              at + 1,
              0,
              EXPANSION_MAX,
              "ERR bad expansion",
              "ERR expansion must be in the range [0, " + EXPANSION_MAX + "]");
      require(options.isScaling || options.expansion == 0, "Nonscaling filters cannot expand");
    }
    Entry entry = request.writeKey(1);
    require(request.db().object(entry, BloomValue.class) == null, EXISTS);
    options.create(request, entry);
    out.ok();
  }

  private static void add(Request request, RespWriter out) {
    addFrom(request, out, 2, new Options(request.settings()), true);
  }

  private static void insert(Request request, RespWriter out) {
    Options options = new Options(request.settings());
    boolean mayCreate = true;
    int i = 2;
    for (; i < request.argc() && !request.is(i, "items"); i++) {
      if (request.is(i, "error")) {
        options.errorRate = fraction(request, valueAfter(request, i++), "Bad error rate");
      } else if (request.is(i, "capacity")) {
        options.capacity =
            integer(request, valueAfter(request, i++), 1, CAPACITY_MAX, BAD_CAPACITY);
      } else if (request.is(i, "expansion")) {
        options.expansion =
            integer(request, valueAfter(request, i++), 0, EXPANSION_MAX, "Bad expansion");
      } else if (request.is(i, "nonscaling")) {
        options.isScaling = false;
      } else {
        require(request.is(i, "nocreate"), UNKNOWN_OPTION);
        mayCreate = false;
      }
    }
    addFrom(request, out, valueAfter(request, i), options, mayCreate);
  }

  private static void addFrom(
      Request request, RespWriter out, int first, Options options, boolean mayCreate) {
    ItemBatch<Addition> batch = new ItemBatch<>(request, first, 1);
    Entry entry = request.writeKey(1);
    BloomValue filter =
        mayCreate && !entry.exists()
            ? options.create(request, entry)
            : existing(request, entry, BloomValue.class, NOT_FOUND);
    Quota quota = quota(request);
    IntFunction<Addition> add =
        i -> {
          Addition outcome =
              filter.add(request.bytes(i), request.offset(i), request.length(i), quota);
          require(
              outcome != Addition.FULL,
              filter.isScaling()
                  ? "ERR problem inserting into filter"
                  : "ERR non scaling filter is full");
          return outcome;
        };
    batch
        .add(entry, add, Addition.ADDED::equals)
        .logAs("BF.MADD")
        .reply(out, outcome -> out.bool(outcome == Addition.ADDED));
  }

  private static void exists(Request request, RespWriter out) {
    FilterAccess.exists(request, out, BloomValue.class);
  }

  private static void card(Request request, RespWriter out) {
    BloomValue filter = request.db().object(request.readKey(1), BloomValue.class);
    out.integer(filter == null ? 0 : filter.size());
  }

  private static void info(Request request, RespWriter out) {
    requireArity(request, request.argc() <= 3);
    BloomValue filter = read(request);
    List<String> wanted =
        FIELDS.stream().filter(name -> request.argc() == 2 || request.is(2, name)).toList();
    require(!wanted.isEmpty(), "Invalid information value");
    boolean hasLabels = request.argc() == 2 || out.isResp3();
    if (hasLabels) {
      out.map(wanted.size());
    } else {
      out.array(1);
    }
    for (String name : wanted) {
      Figure figure = figure(filter, name);
      if (hasLabels) {
        out.simple(figure.label);
      }
      if (name.equals("expansion") && !filter.isScaling()) {
        out.nil();
      } else {
        out.integer(figure.value);
      }
    }
  }

  private record Figure(String label, long value) {}

  /** Returns one field of BF.INFO. The size is reported as the filter's size would be in Redis. */
  private static Figure figure(BloomValue filter, String name) {
    return switch (name) {
      case "capacity" -> new Figure("Capacity", filter.capacity());
      case "size" -> new Figure("Size", 32 + 64L * filter.subFilterCount() + filter.dataLength());
      case "filters" -> new Figure("Number of filters", filter.subFilterCount());
      case "items" -> new Figure("Number of items inserted", filter.size());
      default -> new Figure("Expansion rate", filter.expansion());
    };
  }

  private static void debug(Request request, RespWriter out) {
    BloomValue filter = read(request);
    out.array(1L + filter.subFilterCount());
    out.bulk("size:" + filter.size());
    for (int i = 0; i < filter.subFilterCount(); i++) {
      BloomValue.Shape shape = filter.shape(i);
      String rate =
          String.format(Locale.ROOT, "%g", shape.errorRate()).replaceFirst("\\.?0*(e.*)?$", "$1");
      out.bulk(
          "bytes:%s bits:%s hashes:%s hashwidth:64 capacity:%s size:%s ratio:%s"
              .formatted(
                  shape.length(),
                  shape.bits(),
                  shape.hashes(),
                  shape.capacity(),
                  filter.size(i),
                  rate));
    }
  }

  private static void scanDump(Request request, RespWriter out) {
    BloomValue filter = read(request);
    if (!FilterAccess.replyChunk(
        filter, request.integer(2, "Second argument must be numeric"), out)) {
      out.array(2);
      out.integer(0);
      out.bulk("");
    }
  }

  private static void loadChunk(Request request, RespWriter out) {
    long cursor = request.integer(2, "ERR Second argument must be numeric");
    ByteBuffer chunk = FilterAccess.chunk(request);
    Entry entry = request.writeKey(1);
    if (cursor == HEADER_CURSOR && !entry.exists()) {
      try {
        request.db().setObject(entry, BloomValue.ofHeader(chunk, quota(request)), Partition.NEVER);
      } catch (IOException invalid) {
        throw new CommandError(BAD_DATA);
      }
    } else {
      BloomValue filter = existing(request, entry, BloomValue.class, NOT_FOUND);
      require(cursor > 0 && cursor >= chunk.remaining(), BAD_DATA);
      long position = cursor - HEADER_CURSOR - chunk.remaining();
      require(
          position >= 0 && position < filter.dataLength(), "ERR invalid offset - no link found");
      require(filter.putChunk(position, chunk), "ERR invalid chunk - Too big for current filter");
      request.db().signals().changedObject(entry);
    }
    out.ok();
  }
}
