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
import static io.hydrion.module.sketch.command.SketchAccess.WRITES;
import static io.hydrion.module.sketch.command.SketchAccess.bounded;
import static io.hydrion.module.sketch.command.SketchAccess.existing;
import static io.hydrion.module.sketch.command.SketchAccess.field;
import static io.hydrion.module.sketch.command.SketchAccess.indexOf;
import static io.hydrion.module.sketch.command.SketchAccess.integer;
import static io.hydrion.module.sketch.command.SketchAccess.quota;
import static io.hydrion.module.sketch.command.SketchAccess.require;
import static io.hydrion.module.sketch.command.SketchAccess.requireArity;
import static io.hydrion.module.sketch.command.SketchModule.CF_BUCKET_SIZE;
import static io.hydrion.module.sketch.command.SketchModule.CF_EXPANSION_FACTOR;
import static io.hydrion.module.sketch.command.SketchModule.CF_INITIAL_SIZE;
import static io.hydrion.module.sketch.command.SketchModule.CF_MAX_EXPANSIONS;
import static io.hydrion.module.sketch.command.SketchModule.CF_MAX_ITERATIONS;
import static io.hydrion.protocol.spec.CommandFlags.FAST;

import io.hydrion.config.Directive;
import io.hydrion.config.Settings;
import io.hydrion.execution.CommandDefinition;
import io.hydrion.execution.Request;
import io.hydrion.module.sketch.CuckooValue;
import io.hydrion.module.sketch.Quota;
import io.hydrion.module.sketch.ScalableFilter.Addition;
import io.hydrion.protocol.CommandError;
import io.hydrion.protocol.RespWriter;
import io.hydrion.store.Entry;
import io.hydrion.store.Partition;
import io.hydrion.util.Bytes;
import java.io.IOException;
import java.nio.ByteBuffer;
import java.util.List;
import java.util.function.IntFunction;

/** Cuckoo filters: like Bloom filters, but items can be counted and removed. */
public final class CuckooCommands {
  private static final int EXPANSIONS_PER_COMMAND = 128;

  public static final List<CommandDefinition> TABLE =
      List.of(
          row("CF.RESERVE", -3, "cuckoo", SINCE, GROWS)
              .syntax(
                  "key capacity:integer [BUCKETSIZE size:integer] [MAXITERATIONS"
                      + " iterations:integer] [EXPANSION expansion:integer]")
              .keys(1, 1, 1, "RW INSERT")
              .complexity("O(N), N = capacity")
              .summary("Creates an empty cuckoo filter.")
              .run(bounded(CuckooCommands::reserve)),
          row("CF.ADD", 3, "cuckoo", SINCE, GROWS, "key item")
              .keys(1, 1, 1, "RW INSERT")
              .complexity("O(K), K = sub-filters + iterations")
              .summary("Adds an item to a cuckoo filter.")
              .run(bounded((request, out) -> add(request, out, false))),
          row("CF.ADDNX", 3, "cuckoo", SINCE, GROWS, "key item")
              .keys(1, 1, 1, "RW ACCESS INSERT")
              .complexity("O(K), K = sub-filters + iterations")
              .summary("Adds an item to a cuckoo filter unless it seems to be there.")
              .run(bounded((request, out) -> add(request, out, true))),
          row("CF.INSERT", -4, "cuckoo", SINCE, GROWS)
              .syntax("key [CAPACITY capacity:integer] [NOCREATE] ITEMS item [item ...]")
              .keys(1, 1, 1, "RW INSERT")
              .complexity("O(N * K), N = items, K = sub-filters + iterations")
              .summary("Adds items to a cuckoo filter.")
              .run(bounded((request, out) -> insert(request, out, false))),
          row("CF.INSERTNX", -4, "cuckoo", SINCE, GROWS)
              .syntax("key [CAPACITY capacity:integer] [NOCREATE] ITEMS item [item ...]")
              .keys(1, 1, 1, "RW ACCESS INSERT")
              .complexity("O(N * K), N = items, K = sub-filters + iterations")
              .summary("Adds items to a cuckoo filter unless they seem to be there.")
              .run(bounded((request, out) -> insert(request, out, true))),
          row("CF.EXISTS", 3, "cuckoo", SINCE, READS, "key item")
              .keys(1, 1, 1, "RO ACCESS")
              .complexity("O(K), K = sub-filters")
              .summary("Tells whether an item may be in a cuckoo filter.")
              .run(bounded(CuckooCommands::exists)),
          row("CF.MEXISTS", -3, "cuckoo", SINCE, READS, "key item [item ...]")
              .keys(1, 1, 1, "RO ACCESS")
              .complexity("O(N * K), N = items, K = sub-filters")
              .summary("Tells which items may be in a cuckoo filter.")
              .run(bounded(CuckooCommands::exists)),
          row("CF.COUNT", 3, "cuckoo", SINCE, READS, "key item")
              .keys(1, 1, 1, "RO ACCESS")
              .complexity("O(K), K = sub-filters")
              .summary("Estimates how often an item is in a cuckoo filter.")
              .run(bounded(CuckooCommands::count)),
          row("CF.DEL", 3, "cuckoo", SINCE, WRITES, "key item")
              .keys(1, 1, 1, "RW ACCESS DELETE")
              .complexity("O(K), K = sub-filters; now and then as CF.COMPACT")
              .summary("Removes an item from a cuckoo filter once.")
              .run(bounded(CuckooCommands::delete)),
          row("CF.COMPACT", 2, "cuckoo", SINCE, WRITES, "key")
              .keys(1, 1, 1, "RW UPDATE")
              .complexity("O(N), N = capacity")
              .summary("Frees the sub-filters that a cuckoo filter no longer needs.")
              .run(bounded(CuckooCommands::compact)),
          row("CF.INFO", 2, "cuckoo", SINCE, READS | FAST, "key")
              .keys(1, 1, 1, "RO")
              .complexity("O(1)")
              .summary("Describes a cuckoo filter.")
              .run(bounded(CuckooCommands::info)),
          row("CF.DEBUG", 2, "cuckoo", SINCE, READS, "key")
              .keys(1, 1, 1, "RO")
              .complexity("O(1)")
              .summary("Describes a cuckoo filter in one line.")
              .run(bounded(CuckooCommands::debug)),
          row("CF.SCANDUMP", 3, "cuckoo", SINCE, READS, "key cursor")
              .keys(1, 1, 1, "RO ACCESS")
              .complexity("O(N), N = bytes returned")
              .summary("Returns the next chunk of a cuckoo filter.")
              .run(bounded(CuckooCommands::scanDump)),
          row("CF.LOADCHUNK", 4, "cuckoo", SINCE, GROWS, "key cursor data")
              .keys(1, 1, 1, "RW UPDATE")
              .complexity("O(N), N = bytes restored")
              .summary("Restores a chunk of a cuckoo filter.")
              .run(bounded(CuckooCommands::loadChunk)));

  private static final String BAD_CURSOR = "Invalid position";

  private CuckooCommands() {}

  private static CuckooValue read(Request request) {
    return existing(request, request.readKey(1), CuckooValue.class, NOT_FOUND);
  }

  private static void reserve(Request request, RespWriter out) {
    requireArity(request, request.argc() % 2 == 1);
    long capacity = request.integer(2, BAD_CAPACITY);
    int kicksMax = option(request, "MAXITERATIONS", 1, CuckooValue.KICKS_MAX, CF_MAX_ITERATIONS);
    int bucketSize = option(request, "BUCKETSIZE", 1, CuckooValue.BUCKET_SIZE_MAX, CF_BUCKET_SIZE);
    int expansion = option(request, "EXPANSION", 0, CuckooValue.EXPANSION_MAX, CF_EXPANSION_FACTOR);
    require(
        capacity >= 2L * bucketSize && capacity <= CAPACITY_MAX,
        "Capacity must be in the range [2 * BUCKETSIZE, " + CAPACITY_MAX + "]");
    Entry entry = request.writeKey(1);
    require(request.db().object(entry, CuckooValue.class) == null, EXISTS);
    create(request, entry, capacity, bucketSize, kicksMax, expansion);
    out.ok();
  }

  private static int option(
      Request request, String name, int min, int max, Directive<Integer> byDefault) {
    int at = indexOf(request, 3, Bytes.lower(name));
    if (at < 0) {
      return request.settings().get(byDefault);
    }
    String outside = name + ": value must be in the range [" + min + ", " + max + "]";
    return (int)
        integer(request, valueAfter(request, at), min, max, "Couldn't parse " + name, outside);
  }

  private static void create(
      Request request, Entry entry, long capacity, int bucketSize, int kicksMax, int expansion) {
    CuckooValue filter =
        CuckooValue.create(capacity, bucketSize, kicksMax, expansion, quota(request));
    FilterAccess.storeNew(request, entry, filter, "CF.LOADCHUNK");
  }

  private static void add(Request request, RespWriter out, boolean onlyNew) {
    addFrom(request, 2, request.settings().get(CF_INITIAL_SIZE), true, onlyNew)
        .reply(
            out,
            outcome -> {
              require(outcome != Addition.FULL, "Filter is full");
              out.bool(outcome == Addition.ADDED);
            });
  }

  private static void insert(Request request, RespWriter out, boolean onlyNew) {
    long capacity = request.settings().get(CF_INITIAL_SIZE);
    boolean mayCreate = true;
    int i = 2;
    for (; i < request.argc() && !request.is(i, "items"); i++) {
      if (request.is(i, "capacity")) {
        long min = 2L * request.settings().get(CF_BUCKET_SIZE);
        String outside = "Capacity must be in the range [cf-bucket-size * 2, " + CAPACITY_MAX + "]";
        capacity =
            integer(request, valueAfter(request, i++), min, CAPACITY_MAX, BAD_CAPACITY, outside);
      } else {
        require(request.is(i, "nocreate"), UNKNOWN_OPTION);
        mayCreate = false;
      }
    }
    addFrom(request, valueAfter(request, i), capacity, mayCreate, onlyNew)
        .reply(
            out,
            outcome -> {
              if (out.isResp3() && !onlyNew) {
                out.bool(outcome == Addition.ADDED);
              } else {
                out.integer(
                    switch (outcome) {
                      case ADDED -> 1;
                      case PRESENT -> 0;
                      case FULL -> -1;
                    });
              }
            });
  }

  private static ItemBatch<Addition> addFrom(
      Request request, int first, long capacity, boolean mayCreate, boolean onlyNew) {
    ItemBatch<Addition> batch = new ItemBatch<>(request, first, 1);
    Settings settings = request.settings();
    Entry entry = request.writeKey(1);
    if (mayCreate && !entry.exists()) {
      create(
          request,
          entry,
          capacity,
          settings.get(CF_BUCKET_SIZE),
          settings.get(CF_MAX_ITERATIONS),
          settings.get(CF_EXPANSION_FACTOR));
    }
    CuckooValue filter = existing(request, entry, CuckooValue.class, NOT_FOUND);
    require(
        filter.subFilterCount() < settings.get(CF_MAX_EXPANSIONS) || request.isReplaying(),
        "Maximum expansions reached");
    // Redis checks the expansion limit only before the first item. We also limit expansions within
    // one command, because each item probes every table.
    int tablesMax =
        request.isReplaying()
            ? Integer.MAX_VALUE
            : filter.subFilterCount() + EXPANSIONS_PER_COMMAND;
    Quota quota = quota(request);
    IntFunction<Addition> add =
        i -> {
          require(filter.subFilterCount() < tablesMax, "Maximum expansions reached");
          return onlyNew
                  && filter.mayContain(
                      request.bytes(i), request.offset(i), request.length(i), quota)
              ? Addition.PRESENT
              : filter.add(request.bytes(i), request.offset(i), request.length(i), quota);
        };
    return batch
        .add(entry, add, Addition.ADDED::equals)
        .logAs(onlyNew ? "CF.INSERTNX" : "CF.INSERT", "ITEMS");
  }

  private static void exists(Request request, RespWriter out) {
    FilterAccess.exists(request, out, CuckooValue.class);
  }

  private static void count(Request request, RespWriter out) {
    CuckooValue filter = FilterAccess.orNull(request, request.readKey(1), CuckooValue.class);
    out.integer(
        filter == null
            ? 0
            : filter.count(request.bytes(2), request.offset(2), request.length(2), quota(request)));
  }

  private static void delete(Request request, RespWriter out) {
    Entry entry = request.writeKey(1);
    CuckooValue filter = FilterAccess.orNull(request, entry, CuckooValue.class);
    if (filter == null) {
      throw new CommandError("Not found");
    }
    boolean isRemoved =
        filter.remove(request.bytes(2), request.offset(2), request.length(2), quota(request));
    if (isRemoved) {
      request.db().signals().changedObject(entry);
    }
    out.bool(isRemoved);
  }

  private static void compact(Request request, RespWriter out) {
    Entry entry = request.writeKey(1);
    CuckooValue filter = FilterAccess.orNull(request, entry, CuckooValue.class);
    if (filter == null) {
      throw new CommandError("Cuckoo filter was not found");
    }
    request.memory().expectSteps(filter.compactionSteps());
    filter.compact(true);
    request.db().signals().changedObject(entry);
    out.ok();
  }

  private static void info(Request request, RespWriter out) {
    CuckooValue filter = read(request);
    out.map(8);
    // Report the size that this filter would have in Redis, not its actual memory use.
    field(out, "Size", 40 + 16L * filter.subFilterCount() + filter.dataLength());
    field(out, "Number of buckets", filter.firstBuckets());
    field(out, "Number of filters", filter.subFilterCount());
    field(out, "Number of items inserted", filter.size());
    field(out, "Number of items deleted", filter.deletions());
    field(out, "Bucket size", filter.bucketSize());
    field(out, "Expansion rate", filter.expansion());
    field(out, "Max iterations", filter.kicksMax());
  }

  private static void debug(Request request, RespWriter out) {
    CuckooValue filter = read(request);
    out.bulk(
        "bktsize:%s buckets:%s items:%s deletes:%s filters:%s max_iterations:%s expansion:%s"
            .formatted(
                filter.bucketSize(),
                filter.firstBuckets(),
                filter.size(),
                filter.deletions(),
                filter.subFilterCount(),
                filter.kicksMax(),
                filter.expansion()));
  }

  private static void scanDump(Request request, RespWriter out) {
    long cursor = integer(request, 2, 0, Long.MAX_VALUE, BAD_CURSOR);
    CuckooValue filter = read(request);
    if (filter.size() == 0 || !FilterAccess.replyChunk(filter, cursor, out)) {
      out.array(2);
      out.integer(0);
      out.nil();
    }
  }

  private static void loadChunk(Request request, RespWriter out) {
    long cursor = request.integer(2, BAD_CURSOR);
    require(cursor != 0, BAD_CURSOR);
    ByteBuffer chunk = FilterAccess.chunk(request);
    Entry entry = request.writeKey(1);
    if (cursor == HEADER_CURSOR) {
      require(request.db().object(entry, CuckooValue.class) == null, EXISTS);
      try {
        request.db().setObject(entry, CuckooValue.ofHeader(chunk, quota(request)), Partition.NEVER);
      } catch (IOException invalid) {
        throw new CommandError("Invalid header");
      }
    } else {
      CuckooValue filter = existing(request, entry, CuckooValue.class, NOT_FOUND);
      long position = cursor - HEADER_CURSOR - chunk.remaining();
      require(chunk.hasRemaining() && filter.putChunk(position, chunk), "Couldn't load chunk!");
      request.db().signals().changedObject(entry);
    }
    out.ok();
  }
}
