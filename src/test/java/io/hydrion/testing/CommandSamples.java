package io.hydrion.testing;

import static java.util.Objects.requireNonNull;

import io.hydrion.protocol.spec.ArgumentSpec;
import io.hydrion.protocol.spec.CommandFlags;
import io.hydrion.protocol.spec.CommandSpec;
import io.hydrion.protocol.spec.CommandTable;
import io.hydrion.protocol.spec.SyntaxParser;
import io.hydrion.util.Bytes;
import io.hydrion.util.text.QuotedWords;
import java.io.IOException;
import java.io.InputStream;
import java.io.UncheckedIOException;
import java.util.ArrayList;
import java.util.LinkedHashMap;
import java.util.LinkedHashSet;
import java.util.List;
import java.util.Map;
import java.util.Set;
import java.util.function.IntFunction;
import java.util.function.Predicate;
import java.util.stream.Collectors;
import java.util.stream.IntStream;
import java.util.stream.Stream;
import org.jspecify.annotations.Nullable;

/**
 * Provides sample calls of every command, and keys for them to work on. The calls are generated
 * from each command's syntax, so new commands are covered automatically. {@code limits/calls.txt}
 * adds hand-written calls.
 */
public final class CommandSamples {
  /**
   * A sample call of a command.
   *
   * @param counts the positions of the arguments that specify how many arguments follow
   */
  public record Call(List<String> words, Set<Integer> counts) {
    @Override
    public String toString() {
      return String.join(" ", words);
    }
  }

  /** Maps each command group to the key that its sample calls use. */
  private static final Map<String, String> KEYS =
      pairs(
          "string string, bitmap string, hyperloglog hll, hash hash, list list, set set,"
              + " sorted-set sorted, geo geo, stream stream, array array, json json, bloom bloom,"
              + " cuckoo cuckoo, cms cms, topk topk, tdigest digest, vectorset vectors, timeseries"
              + " series, search suggestions, table table, event events");

  private static final Set<String> COUNTS = Set.of("numkeys", "numfields", "numids");

  /**
   * The commands that are not sampled, because they hold up the connection, contact other servers
   * or wait for replicas.
   */
  private static final Set<String> LEFT_OUT = Set.of("info.slow", "migrate", "wait", "waitaof");

  private static final List<String> FILLERS = List.of("a", "1", "0");

  private CommandSamples() {}

  private static Map<String, String> pairs(String text) {
    return Stream.of(text.split(", "))
        .map(pair -> pair.split(" "))
        .collect(Collectors.toMap(pair -> pair[0], pair -> pair[1]));
  }

  /** The commands that a client who is not an administrator can send to a single server. */
  public static List<CommandSpec> commands(CommandTable table) {
    return table.all().stream()
        .filter(command -> command.subcommands().isEmpty() && !command.has(CommandFlags.ADMIN))
        .filter(command -> !command.group().equals("cluster") && !LEFT_OUT.contains(command.name()))
        .toList();
  }

  // ---- sample keys

  /**
   * Returns, for each command group, the commands that create a sample key.
   *
   * @param prefix the prefix of every key name
   * @param value stored in every key that can hold text, and in the other keys if it is numeric
   * @param size the approximate number of elements per key
   */
  public static Map<String, List<List<String>>> setup(String prefix, String value, int size) {
    IntFunction<String> member = i -> i == 0 ? "a" : i == 1 ? value : "m" + i;
    Map<String, String> scripts = new LinkedHashMap<>();
    scripts.put("string", "SET @string ~" + "1".repeat(size > 10 ? 8 * size : 0));
    scripts.put("bitmap", scripts.get("string"));
    scripts.put("hyperloglog", "PFADD @hll" + each(size, member::apply));
    scripts.put("hash", "HSET @hash" + each(size, i -> member.apply(i) + " ~"));
    scripts.put("list", "RPUSH @list" + each(size, member::apply));
    scripts.put("set", "SADD @set" + each(size, member::apply));
    scripts.put("sorted-set", "ZADD @sorted" + each(size, i -> "1 " + member.apply(i)));
    scripts.put("geo", "GEOADD @geo" + each(size, i -> "1 1 " + member.apply(i)));
    scripts.put(
        "stream",
        each(size / 8 + 1, i -> "XADD @stream " + (i + 1) + " a ~;")
            + "XGROUP CREATE @stream a 0; XREADGROUP GROUP a a COUNT 50 STREAMS @stream >");
    scripts.put("array", "ARSET @array 0" + each(size, member::apply));
    scripts.put("json", "JSON.SET @json $ {\"a\":\"~\",\"list\":[" + "1,".repeat(size) + "1]}");
    scripts.put("bloom", "BF.MADD @bloom a ~");
    scripts.put("cuckoo", "CF.ADD @cuckoo a");
    scripts.put("cms", "CMS.INITBYDIM @cms " + size + " 4");
    scripts.put("topk", "TOPK.RESERVE @topk " + size + "; TOPK.ADD @topk" + each(size, member));
    scripts.put("tdigest", "TDIGEST.CREATE @digest; TDIGEST.ADD @digest ~" + each(size, i -> "1"));
    scripts.put(
        "vectorset",
        each(size / 20 + 2, i -> "VADD @vectors VALUES 2 1 " + i + " " + member.apply(i) + ";"));
    scripts.put(
        "timeseries",
        "TS.CREATE @series DUPLICATE_POLICY LAST LABELS l v; TS.CREATE @compacted; TS.CREATE"
            + " @empty; TS.CREATERULE @series @compacted AGGREGATION p50 500; TS.MADD"
            + each(size, i -> "@series " + (i + 1) + " ~"));
    scripts.put(
        "search",
        each(size / 10 + 2, i -> "HSET @doc:" + i + " t word,~ g a,~ v aaaaaaaa n " + i + ";")
            + "FT.SUGADD @suggestions a 1; FT.SUGADD @suggestions a~ 1");
    scripts.put(
        "table",
        "TABLE.CREATE @table SCHEMA 2 a TEXT n I64; TABLE.INSERT @table ROWS "
            + size
            + each(size, i -> member.apply(i) + " " + i));
    scripts.put("event", "EVENT.APPEND @events ~; EVENT.APPEND @events a");
    Map<String, List<List<String>>> byGroup = new LinkedHashMap<>();
    scripts.forEach(
        (group, text) -> byGroup.put(group, split(text.replace("@", prefix).replace("~", value))));
    return byGroup;
  }

  /**
   * Returns commands that define a function, the search indexes "all" and "index", and the given
   * number of further indexes.
   */
  public static List<List<String>> definitions(int moreIndexes) {
    String schema =
        " SCHEMA t TEXT g TAG SORTABLE n NUMERIC SORTABLE"
            + " v VECTOR FLAT 6 TYPE FLOAT32 DIM 2 DISTANCE_METRIC L2;";
    List<List<String>> commands =
        split(
            "FT.CREATE all PREFIX 2 doc: z:doc:"
                + schema
                + "FT.CREATE index PREFIX 1 doc:"
                + schema
                + each(moreIndexes, i -> "FT.CREATE more" + i + " PREFIX 1 doc:" + schema)
                + "FT.ALIASADD alias index");
    String library =
        "#!lua name=a\nredis.register_function{function_name='a', flags={'no-writes'},"
            + " callback=function(keys, args) return redis.call('get', args[1] or 'a') end}";
    return Stream.concat(
            commands.stream(), Stream.of(List.of("FUNCTION", "LOAD", "REPLACE", library)))
        .toList();
  }

  private static String each(int count, IntFunction<String> text) {
    return IntStream.range(0, count)
        .mapToObj(i -> " " + text.apply(i))
        .collect(Collectors.joining());
  }

  private static List<List<String>> split(String commands) {
    return Stream.of(commands.split(";"))
        .filter(command -> !command.isBlank())
        .map(command -> List.of(command.trim().split(" ")))
        .toList();
  }

  // ---- sample calls

  /**
   * Returns the sample calls of a command: the hand-written ones, its shortest form, and one for
   * each optional argument and alternative.
   *
   * @param succeeds tries a generated call; a failing call is kept only if the command has no other
   */
  public static List<Call> calls(CommandSpec command, Predicate<Call> succeeds) {
    List<String> name = List.of(Bytes.upper(command.fullName()).split("\\|"));
    Set<Call> calls = new LinkedHashSet<>();
    for (Call call : written()) {
      if (call.words.size() >= name.size() && call.words.subList(0, name.size()).equals(name)) {
        calls.add(call);
      }
    }
    List<ArgumentSpec> syntax = SyntaxParser.parse(command.syntax());
    List<@Nullable ArgumentSpec> choices = new ArrayList<>();
    choices.add(null);
    syntax.forEach(argument -> addChoices(argument, false, choices));
    List<Call> failed = new ArrayList<>();
    for (ArgumentSpec chosen : choices) {
      Stream.of(KEYS.getOrDefault(command.group(), "list"), "other")
          .flatMap(key -> FILLERS.stream().map(text -> generate(name, syntax, chosen, key, text)))
          .distinct()
          .filter(call -> succeeds.test(call) || !failed.add(call))
          .findFirst()
          .ifPresent(calls::add);
    }
    return calls.isEmpty() ? List.of(failed.getFirst()) : List.copyOf(calls);
  }

  private static void addChoices(
      ArgumentSpec argument, boolean isAlternative, List<@Nullable ArgumentSpec> choices) {
    if (argument.optional() || isAlternative) {
      choices.add(argument);
    }
    boolean isOneOf = argument.type() == ArgumentSpec.Type.ONEOF;
    argument.children().forEach(child -> addChoices(child, isOneOf, choices));
  }

  private static Call generate(
      List<String> name,
      List<ArgumentSpec> syntax,
      @Nullable ArgumentSpec chosen,
      String key,
      String text) {
    Call call = new Call(new ArrayList<>(name), new LinkedHashSet<>());
    syntax.forEach(argument -> append(argument, chosen, 1, key, text, call));
    return call;
  }

  /**
   * Returns calls of a command that have one of its optional arguments or alternatives a number of
   * times. They differ in their keys and texts, so that some may be valid.
   */
  public static List<Call> callsWith(CommandSpec command, ArgumentSpec chosen, int times) {
    List<Call> calls = new ArrayList<>();
    for (String key : List.of(KEYS.getOrDefault(command.group(), "list"), "other")) {
      for (String text : List.of("a", "1", "text", "name")) {
        List<String> name = List.of(Bytes.upper(command.fullName()).split("\\|"));
        Call call = new Call(new ArrayList<>(name), new LinkedHashSet<>());
        for (ArgumentSpec argument : SyntaxParser.parse(command.syntax())) {
          if (argument.type() == ArgumentSpec.Type.KEY
              && argument.optional()
              && argument.multiple()) {
            call.words.add(key); // the number of keys is 1
          }
          append(argument, chosen, times, key, text, call);
        }
        calls.add(call);
      }
    }
    return calls;
  }

  private static boolean contains(ArgumentSpec argument, @Nullable ArgumentSpec part) {
    return argument.equals(part)
        || argument.children().stream().anyMatch(child -> contains(child, part));
  }

  private static void append(
      ArgumentSpec argument,
      @Nullable ArgumentSpec chosen,
      int times,
      String key,
      String text,
      Call call) {
    if (times > 1 && argument.equals(chosen)) {
      append(argument, chosen, times - 1, key, text, call);
    }
    if (argument.optional() && !contains(argument, chosen)) {
      return;
    } else if (argument.token() != null) {
      call.words.add(argument.token());
    }
    String name = argument.name();
    if (COUNTS.contains(name)) {
      call.counts.add(call.words.size());
    }
    switch (argument.type()) {
      case PURE_TOKEN -> {}
      case BLOCK ->
          argument.children().forEach(child -> append(child, chosen, times, key, text, call));
      case ONEOF -> {
        List<ArgumentSpec> all = argument.children();
        ArgumentSpec one =
            all.stream().filter(each -> contains(each, chosen)).findFirst().orElse(all.getFirst());
        append(one, chosen, times, key, text, call);
      }
      case KEY -> call.words.add(name.matches("dest.*|dst|newkey") ? "other" : key);
      case PATTERN -> call.words.add("*");
      case UNIX_TIME -> call.words.add("4000000000");
      case INTEGER, DOUBLE -> call.words.add(name.equals("timeout") ? "0.001" : "1");
      case STRING ->
          call.words.add(
              name.equals("path")
                  ? "$.list"
                  : name.equals("index") && key.equals("suggestions") ? "index" : text);
    }
  }

  private static List<Call> written() {
    try (InputStream in = CommandSamples.class.getResourceAsStream("/limits/calls.txt")) {
      return Bytes.string(requireNonNull(in).readAllBytes())
          .lines()
          .filter(line -> !line.isBlank() && !line.startsWith("#"))
          .map(CommandSamples::parse)
          .toList();
    } catch (IOException e) {
      throw new UncheckedIOException(e);
    }
  }

  private static Call parse(String line) {
    Call call = new Call(new ArrayList<>(), new LinkedHashSet<>());
    for (String word : requireNonNull(QuotedWords.split(line))) {
      if (word.matches("\\*\\d+")) {
        call.counts.add(call.words.size());
      }
      call.words.add(word.matches("\\*\\d+") ? word.substring(1) : word);
    }
    return call;
  }
}
