package io.hydrion.module.vectorset.command;

import static io.hydrion.module.vectorset.command.VectorArguments.require;
import static io.hydrion.module.vectorset.command.VectorArguments.requireArity;
import static io.hydrion.protocol.spec.CommandFlags.DENYOOM;
import static io.hydrion.protocol.spec.CommandFlags.FAST;
import static io.hydrion.protocol.spec.CommandFlags.MODULE;
import static io.hydrion.protocol.spec.CommandFlags.READONLY;
import static io.hydrion.protocol.spec.CommandFlags.WRITE;

import io.hydrion.command.MemoryCheck;
import io.hydrion.command.RandomSelection;
import io.hydrion.execution.CommandDefinition;
import io.hydrion.execution.Request;
import io.hydrion.execution.query.QueryRunner;
import io.hydrion.memory.NoMemoryException;
import io.hydrion.module.vectorset.Quantization;
import io.hydrion.module.vectorset.SortedNames;
import io.hydrion.module.vectorset.VectorElement;
import io.hydrion.module.vectorset.VectorElement.Embedding;
import io.hydrion.module.vectorset.VectorProjection;
import io.hydrion.module.vectorset.VectorSetShape;
import io.hydrion.module.vectorset.VectorSetValue;
import io.hydrion.module.vectorset.VectorSetValue.Scored;
import io.hydrion.protocol.CommandError;
import io.hydrion.protocol.RespWriter;
import io.hydrion.protocol.spec.CommandTrait;
import io.hydrion.store.Entry;
import it.unimi.dsi.fastutil.ints.Int2IntOpenHashMap;
import java.util.List;
import org.jspecify.annotations.Nullable;

/** Vector sets: named vectors, and the search for the most similar ones. */
final class VectorSetCommands {
  private static final String VECTOR =
      "FP32 vector | VALUES count component:double [component ...]";

  static List<CommandDefinition> table(QueryRunner queries) {
    return List.of(
        row("VADD", WRITE | DENYOOM, "RW ACCESS UPDATE")
            .syntax(
                "key [REDUCE dimensions:integer] <"
                    + VECTOR
                    + "> element [CAS] [NOQUANT | Q8 | BIN] [EF candidates:integer]"
                    + " [SETATTR attribute] [M links:integer]")
            .complexity("O(log N), N = elements")
            .summary("Adds an element to a vector set, or changes its vector.")
            .run(VectorSetCommands::add),
        row("VREM", WRITE, "RW ACCESS UPDATE")
            .syntax("key element")
            .complexity("O(M * M), M = links of the element")
            .summary("Removes an element from a vector set.")
            .run(VectorSetCommands::remove),
        row("VSETATTR", WRITE | FAST, "RW ACCESS UPDATE")
            .syntax("key element attribute")
            .complexity("O(1)")
            .summary("Sets the attribute of an element of a vector set; an empty one removes it.")
            .run(VectorSetCommands::setAttribute),
        row("VSIM", READONLY, "RO ACCESS")
            .trait(CommandTrait.QUERY)
            .syntax(
                "key <ELE element | "
                    + VECTOR
                    + "> [WITHSCORES] [WITHATTRIBS] [COUNT count] [EPSILON delta:double]"
                    + " [EF candidates:integer] [FILTER expression] [FILTER-EF effort:integer]"
                    + " [TRUTH] [NOTHREAD]")
            .complexity("O(log N), N = elements; O(N) with TRUTH or a filter that few pass")
            .summary("Returns the elements of a vector set that are most similar to a vector.")
            .run((request, out) -> similar(queries, request, out)),
        row("VDIM", READONLY | FAST, "RO")
            .syntax("key")
            .complexity("O(1)")
            .summary("Returns the dimensions of the vectors that a vector set stores.")
            .run(VectorSetCommands::dimensions),
        row("VCARD", READONLY | FAST, "RO")
            .syntax("key")
            .complexity("O(1)")
            .summary("Counts the elements of a vector set.")
            .run(VectorSetCommands::size),
        row("VINFO", READONLY | FAST, "RO")
            .syntax("key")
            .complexity("O(1)")
            .summary("Describes a vector set.")
            .run(VectorSetCommands::info),
        row("VISMEMBER", READONLY, "RO")
            .syntax("key element")
            .complexity("O(1)")
            .summary("Tells whether a vector set has an element.")
            .run(VectorSetCommands::isMember),
        row("VGETATTR", READONLY | FAST, "RO ACCESS")
            .syntax("key element")
            .complexity("O(1)")
            .summary("Returns the attribute of an element of a vector set.")
            .run(VectorSetCommands::attribute),
        row("VEMB", READONLY | FAST, "RO ACCESS")
            .syntax("key element [RAW]")
            .complexity("O(D), D = dimensions")
            .summary("Returns the vector of an element, as exactly as it is stored.")
            .run(VectorSetCommands::embedding),
        row("VLINKS", READONLY | FAST, "RO ACCESS")
            .syntax("key element [WITHSCORES]")
            .complexity("O(M), M = links of the element")
            .summary("Returns the neighbours of an element in each layer of a vector set's graph.")
            .run(VectorSetCommands::links),
        row("VRANDMEMBER", READONLY, "RO ACCESS")
            .syntax("key [count]")
            .tips("nondeterministic_output")
            .complexity("O(N), N = count")
            .summary("Returns random elements of a vector set.")
            .run(VectorSetCommands::randomMembers),
        CommandDefinition.row("VRANGE", -4, "vectorset", "8.4.0", READONLY | MODULE)
            .keys(1, 1, 1, "RO ACCESS")
            .acl()
            .syntax("key start:string end:string [count]")
            .complexity("O(log N + M), N = elements, M = returned elements")
            .summary("Returns the elements of a vector set within a lexicographical range.")
            .run(VectorSetCommands::range));
  }

  private VectorSetCommands() {}

  private static CommandDefinition.Builder row(String name, int flags, String keyFlags) {
    return CommandDefinition.row(name, -1, "vectorset", "8.0.0", flags | MODULE)
        .keys(1, 1, 1, keyFlags)
        .acl();
  }

  private static @Nullable VectorSetValue read(Request request) {
    return request.db().object(request.readKey(1), VectorSetValue.class);
  }

  /**
   * Returns the element named by the command's second argument, or null if the set or the element
   * does not exist.
   */
  private static @Nullable VectorElement element(Request request, @Nullable VectorSetValue set) {
    return set == null ? null : set.get(request.copy(2));
  }

  /**
   * Checks that memory limits allow a vector set to grow by the size of the command's arguments
   * plus {@code moreBytes}.
   */
  static void requireMemory(Request request, VectorSetValue set, long moreBytes) {
    long added = request.byteCount();
    MemoryCheck.forGrowth(request, set.bytes() + added, added + moreBytes);
  }

  static void bulkOrNil(byte @Nullable [] bytes, RespWriter out) {
    if (bytes == null) {
      out.nil();
    } else {
      out.bulk(bytes);
    }
  }

  private static void add(Request request, RespWriter out) {
    requireArity(request, request.argc() >= 5);
    new VectorAddition(request).run(out);
  }

  private static void remove(Request request, RespWriter out) {
    requireArity(request, request.argc() == 3);
    Entry entry = request.writeKey(1);
    VectorSetValue set = request.db().object(entry, VectorSetValue.class);
    request.memory().expectSteps(set == null ? 0 : set.stepsToRemove());
    if (set == null || !set.remove(request.copy(2))) {
      out.bool(false);
      return;
    }
    request.db().signals().changedObject(entry);
    if (set.size() == 0) {
      request.db().delete(entry, "del");
    }
    out.bool(true);
  }

  private static void setAttribute(Request request, RespWriter out) {
    requireArity(request, request.argc() == 4);
    Entry entry = request.writeKey(1);
    VectorSetValue set = request.db().object(entry, VectorSetValue.class);
    VectorElement element = element(request, set);
    if (set != null && element != null) {
      if (request.length(3) > (element.attribute() == null ? 0 : element.attribute().length)) {
        // This command has no DENYOOM flag, so maxmemory is checked here.
        request.memory().checkDataLimit();
        requireMemory(request, set, 0);
      }
      set.replace(element.withAttribute(request.copy(3)));
      request.db().signals().changedObject(entry);
    }
    out.bool(element != null);
  }

  private static void similar(QueryRunner queries, Request request, RespWriter out) {
    requireArity(request, request.argc() >= 4);
    VectorSetValue set = read(request);
    if (set != null) {
      new SimilaritySearch(request, set).run(queries, request, out);
    } else {
      out.array(0);
    }
  }

  private static void dimensions(Request request, RespWriter out) {
    requireArity(request, request.argc() == 2);
    VectorSetValue set = read(request);
    if (set == null) {
      throw new CommandError("ERR key does not exist");
    }
    out.integer(set.shape().dimensions());
  }

  private static void size(Request request, RespWriter out) {
    requireArity(request, request.argc() == 2);
    VectorSetValue set = read(request);
    out.integer(set != null ? set.size() : 0);
  }

  private static void info(Request request, RespWriter out) {
    requireArity(request, request.argc() == 2);
    VectorSetValue set = read(request);
    if (set == null) {
      out.nilArray();
      return;
    }
    VectorSetShape shape = set.shape();
    VectorProjection projection = shape.projection();
    out.map(9);
    out.simple("quant-type");
    out.simple(shape.quantization().label());
    field(out, "hnsw-m", shape.m());
    field(out, "vector-dim", shape.dimensions());
    field(out, "projection-input-dim", projection == null ? 0 : projection.inputs());
    field(out, "size", set.size());
    field(out, "max-level", set.level());
    field(out, "attributes-count", set.attributes());
    field(out, "vset-uid", set.id());
    field(out, "hnsw-max-node-uid", set.insertions());
  }

  private static void field(RespWriter out, String name, long value) {
    out.simple(name);
    out.integer(value);
  }

  private static void isMember(Request request, RespWriter out) {
    requireArity(request, request.argc() == 3);
    out.bool(element(request, read(request)) != null);
  }

  private static void attribute(Request request, RespWriter out) {
    requireArity(request, request.argc() == 3);
    VectorElement element = element(request, read(request));
    bulkOrNil(element == null ? null : element.attribute(), out);
  }

  private static void embedding(Request request, RespWriter out) {
    requireArity(request, request.argc() >= 3);
    for (int i = 3; i < request.argc(); i++) {
      require(request.is(i, "raw"), "ERR invalid option");
    }
    VectorSetValue set = read(request);
    VectorElement element = set == null ? null : element(request, set);
    if (set == null || element == null) {
      out.nil();
      return;
    }
    Embedding embedding = element.embedding();
    Quantization quantization = set.shape().quantization();
    if (request.argc() == 3) {
      out.array(set.shape().dimensions());
      for (float component : quantization.decode(embedding, set.shape().dimensions())) {
        out.real(component);
      }
      return;
    }
    out.array(quantization == Quantization.Q8 ? 4 : 3);
    out.simple(quantization.label());
    out.bulk(embedding.vector(), 0, set.shape().space().blobBytes());
    out.real(embedding.norm());
    if (quantization == Quantization.Q8) {
      out.real(embedding.range());
    }
  }

  private static void links(Request request, RespWriter out) {
    boolean withScores = request.argc() == 4 && request.is(3, "withscores");
    requireArity(request, request.argc() == 3 || withScores);
    VectorSetValue set = read(request);
    VectorElement element = set == null ? null : element(request, set);
    if (set == null || element == null) {
      out.nil();
      return;
    }
    List<List<Scored>> layers = set.links(element);
    out.array(layers.size());
    layers.forEach(layer -> SimilaritySearch.reply(layer, withScores, false, out));
  }

  private static void randomMembers(Request request, RespWriter out) {
    requireArity(request, request.argc() == 2 || request.argc() == 3);
    boolean isSingle = request.argc() == 2;
    long count = isSingle ? 1 : request.integer(2, "ERR COUNT value is not an integer");
    VectorSetValue set = count == 0 ? null : read(request);
    if (set == null || set.size() == 0) {
      if (isSingle) {
        out.nil();
      } else {
        out.array(0);
      }
    } else if (isSingle) {
      out.bulk(set.get(request.random().nextInt(set.size())).name());
    } else if (count > 0) {
      drawDistinct(request, set, (int) Math.min(count, set.size()), out);
    } else {
      require(
          count != Long.MIN_VALUE && !RandomSelection.isTooMany(request, -count),
          NoMemoryException.WORK_ERROR);
      out.array(-count);
      for (long i = 0; i < -count && !request.session().isCutOff(); i++) {
        out.bulk(set.get(request.random().nextInt(set.size())).name());
      }
    }
  }

  /**
   * Replies with distinct random elements, using a partial Fisher-Yates shuffle that stores only
   * the swapped positions.
   */
  private static void drawDistinct(Request request, VectorSetValue set, int count, RespWriter out) {
    request.budget().reserve(32L * count);
    Int2IntOpenHashMap moved = new Int2IntOpenHashMap(count);
    out.array(count);
    for (int i = 0; i < count; i++) {
      int drawn = request.random().nextInt(i, set.size());
      out.bulk(set.get(moved.getOrDefault(drawn, drawn)).name());
      moved.put(drawn, moved.getOrDefault(i, i));
    }
  }

  private static void range(Request request, RespWriter out) {
    requireArity(request, request.argc() <= 5);
    long count = request.argc() == 5 ? request.integer(4, "ERR invalid COUNT value") : -1;
    SortedNames.Limit min = limit(request, 2, "ERR invalid start range format");
    SortedNames.Limit max = limit(request, 3, "ERR invalid end range format");
    require(
        !request.is(2, "+") && !request.is(3, "-"),
        "ERR '-' can only be used as first argument, '+' only as second");
    VectorSetValue set = read(request);
    List<byte[]> names =
        set != null
            ? set.names().range(min, max, count < 0 ? Long.MAX_VALUE : count, request.budget())
            : List.of();
    out.array(names.size());
    names.forEach(out::bulk);
  }

  /** Parses a range bound, "[name" or "(name". Returns null for the open bounds "-" and "+". */
  private static SortedNames.@Nullable Limit limit(Request request, int i, String error) {
    if (request.is(i, "-") || request.is(i, "+")) {
      return null;
    }
    String kind = request.text(i, 1);
    require(request.length(i) > 1 && (kind.equals("[") || kind.equals("(")), error);
    byte[] name = request.budget().allocate(request.length(i) - 1);
    request.buffer(i).get(request.offset(i) + 1, name);
    return new SortedNames.Limit(name, kind.equals("["));
  }
}
