package io.hydrion.simulation;

import static io.hydrion.simulation.SimulatedCluster.require;

import java.util.ArrayList;
import java.util.Collections;
import java.util.List;
import java.util.Map;
import java.util.Random;
import java.util.TreeMap;
import java.util.regex.Pattern;
import java.util.stream.Collectors;
import java.util.stream.IntStream;
import java.util.stream.Stream;
import org.jspecify.annotations.Nullable;

/**
 * Adds numbered elements to one key or event stream, removes some, and judges each read. With
 * {@code in-sync}, a read shows all acknowledged changes and all that an earlier read has shown. It
 * shows no element twice, and none that was never sent.
 */
final class ValueModel implements Workload.Model {
  /** An element is 7,000,000 plus its number, which is valid as a text, a score and a timestamp. */
  private static final int FIRST = 7_000_000;

  private static final Pattern ELEMENT = Pattern.compile("(?<![0-9])70[0-9]{5}(?![0-9])");

  /**
   * The commands for a type of value, with {@code KEY} and {@code #} for key and element. A read
   * with {@code ALL} asks for each element, and gets a count for each. {@code GRID} stands for
   * enough quantiles to hit each element.
   */
  enum Type {
    STRING("APPEND KEY #,", "GET KEY", null),
    LIST("RPUSH KEY #", "LRANGE KEY 0 -1", "LREM KEY 0 #"),
    HASH("HSET KEY # v", "HKEYS KEY", "HDEL KEY #"),
    EXPIRING_FIELDS("HSETEX KEY EX 9000 FIELDS 1 # v", "HKEYS KEY", "HPEXPIRE KEY 0 FIELDS 1 #"),
    SET("SADD KEY #", "SMEMBERS KEY", "SREM KEY #"),
    SORTED_SET("ZADD KEY 1 #", "ZRANGE KEY 0 -1", "ZREM KEY #"),
    STREAM("XADD KEY * f #", "XRANGE KEY - +", null),
    JSON("JSON.MERGE KEY $ {\"#\":1}", "JSON.GET KEY", "JSON.DEL KEY $['#']"),
    TIME_SERIES("TS.ADD KEY # 1", "TS.RANGE KEY - +", null),
    VECTOR_SET("VADD KEY VALUES 2 1 # #", "VRANDMEMBER KEY 100000", "VREM KEY #"),
    SCRIPT("EVAL return(redis.call('RPUSH',KEYS[1],#)) 1 KEY", "LRANGE KEY 0 -1", null),
    EVENTS("EVENT.APPEND KEY #", "EVENT.READ KEY COUNT 10000", null),
    ARRAY("ARINSERT KEY #", "ARSCAN KEY 0 10000", null),
    TABLE(
        "TABLE.INSERT KEY ROWS 1 #",
        "TABLE.QUERY_RO 1 KEY",
        null,
        "TABLE.CREATE KEY SCHEMA 1 n I64"),
    BLOOM("BF.ADD KEY #", "BF.MEXISTS KEY ALL", null, "BF.RESERVE KEY 0.000000001 1000"),
    CUCKOO("CF.ADD KEY #", "CF.MEXISTS KEY ALL", null),
    COUNT_MIN("CMS.INCRBY KEY # 1", "CMS.QUERY KEY ALL", null, "CMS.INITBYDIM KEY 2000 8"),
    TOP_K("TOPK.ADD KEY #", "TOPK.LIST KEY", null, "TOPK.RESERVE KEY 1000 2000 8 0.9"),
    T_DIGEST(
        "TDIGEST.ADD KEY #",
        "TDIGEST.QUANTILE KEY GRID",
        null,
        "TDIGEST.CREATE KEY COMPRESSION 1000");

    private final String add;
    private final String read;
    private final @Nullable String remove;
    private final @Nullable String create;

    Type(String add, String read, @Nullable String remove) {
      this(add, read, remove, null);
    }

    Type(String add, String read, @Nullable String remove, @Nullable String create) {
      this.create = create;
      this.add = add;
      this.read = read;
      this.remove = remove;
    }
  }

  private enum State {
    MAYBE_ADDED,
    PRESENT,
    MAYBE_REMOVED,
    REMOVED
  }

  private final Client client;
  private final Random random;
  private final Type type;
  private final String key;
  private final Map<Integer, State> elements = new TreeMap<>();

  /** The elements in the order in which they were acknowledged. */
  private final List<Integer> acknowledged = new ArrayList<>();

  ValueModel(Client client, Random random, Type type, String tag) {
    this.client = client;
    this.random = random;
    this.type = type;
    key = tag + type;
    if (type.create != null) {
      require(call(type.create, 0) != null, () -> "A healthy cluster does not create " + key);
    }
  }

  private @Nullable String call(String template, int element) {
    return client.callValid(
        template
            .replace("KEY ", key + " ")
            .replaceAll("KEY$", key)
            .replace("#", "" + element)
            .split(" "));
  }

  @Override
  public void step() {
    int element = FIRST + random.nextInt(elements.size() + 1);
    if (random.nextInt(3) == 0) {
      check();
    } else if (type.remove != null
        && acknowledged.contains(element)
        && elements.get(element) == State.PRESENT
        && random.nextInt(4) == 0) {
      elements.put(
          element, call(type.remove, element) == null ? State.MAYBE_REMOVED : State.REMOVED);
    } else {
      int next = FIRST + elements.size();
      boolean isAcknowledged = call(type.add, next) != null;
      elements.put(next, isAcknowledged ? State.PRESENT : State.MAYBE_ADDED);
      if (isAcknowledged) {
        acknowledged.add(next);
      }
    }
  }

  @Override
  public boolean check() {
    if (type == Type.TIME_SERIES && !elements.containsValue(State.PRESENT)) {
      return false; // TS.RANGE fails for a missing key
    }
    String reply = call(type.read.replace("ALL", all()).replace("GRID", grid()), 0);
    if (reply == null) {
      return false;
    }
    List<Integer> found = elementsIn(reply);
    require(found.stream().distinct().count() == found.size(), () -> key + " repeats: " + found);
    require(elements.keySet().containsAll(found), () -> key + " has foreign elements: " + found);
    elements.replaceAll((element, state) -> observe(element, state, found.contains(element)));
    if (List.of(Type.STRING, Type.LIST, Type.STREAM, Type.EVENTS, Type.ARRAY).contains(type)) {
      require(
          found.stream()
              .filter(acknowledged::contains)
              .toList()
              .equals(acknowledged.stream().filter(found::contains).toList()),
          () -> key + " is out of order: " + found);
    }
    return true;
  }

  /** Returns the elements that were sent, and at least one. */
  private String all() {
    return IntStream.range(FIRST, FIRST + Math.max(1, elements.size()))
        .mapToObj(Integer::toString)
        .collect(Collectors.joining(" "));
  }

  private String grid() {
    int steps = 2 * elements.size() + 1;
    return IntStream.rangeClosed(0, steps)
        .mapToObj(step -> Double.toString((double) step / steps))
        .collect(Collectors.joining(" "));
  }

  private List<Integer> elementsIn(String reply) {
    if (type.read.endsWith("ALL")) {
      return counted(reply);
    }
    Stream<Integer> found = ELEMENT.matcher(reply).results().map(it -> Integer.valueOf(it.group()));
    return (type.read.endsWith("GRID") ? found.distinct() : found).toList();
  }

  /** Turns an array of counts into a list that has each element that often. */
  private static List<Integer> counted(String reply) {
    List<Integer> found = new ArrayList<>();
    String[] lines = reply.split("\r\n:?", -1);
    for (int i = 1; i < lines.length - 1; i++) {
      found.addAll(Collections.nCopies(Integer.parseInt(lines[i]), FIRST + i - 1));
    }
    return found;
  }

  private State observe(int element, State state, boolean isFound) {
    require(isFound || state != State.PRESENT, () -> key + " has lost " + element);
    require(!isFound || state != State.REMOVED, () -> key + " has " + element + " again");
    return switch (state) {
      case MAYBE_ADDED -> isFound ? State.PRESENT : state;
      case MAYBE_REMOVED -> isFound ? state : State.REMOVED;
      case PRESENT, REMOVED -> state;
    };
  }

  @Override
  public String toString() {
    return key;
  }
}
