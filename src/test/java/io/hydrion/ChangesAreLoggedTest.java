package io.hydrion;

import static java.util.Objects.requireNonNull;
import static org.assertj.core.api.Assertions.assertThat;

import io.hydrion.config.Config;
import io.hydrion.engine.Modules;
import io.hydrion.engine.Server;
import io.hydrion.execution.CommandDefinition;
import io.hydrion.module.ModuleContext;
import io.hydrion.module.ServerModule;
import io.hydrion.protocol.Replies;
import io.hydrion.protocol.RespReader;
import io.hydrion.protocol.spec.CommandFlags;
import io.hydrion.protocol.spec.CommandSpec;
import io.hydrion.protocol.spec.CommandTable;
import io.hydrion.protocol.spec.CommandTrait;
import io.hydrion.store.Partition;
import io.hydrion.testing.CommandSamples;
import io.hydrion.testing.CommandSamples.Call;
import io.hydrion.testing.CommandTest;
import io.hydrion.testing.ManualClock;
import io.hydrion.testing.Nightly;
import io.hydrion.testing.RawSocket;
import io.hydrion.testing.Transcript;
import io.hydrion.testing.WindowsDisk;
import io.hydrion.util.Bytes;
import java.io.ByteArrayOutputStream;
import java.io.IOException;
import java.io.UncheckedIOException;
import java.net.URISyntaxException;
import java.nio.ByteBuffer;
import java.nio.file.Files;
import java.nio.file.Path;
import java.util.ArrayList;
import java.util.Arrays;
import java.util.Collections;
import java.util.HashMap;
import java.util.LinkedHashSet;
import java.util.List;
import java.util.Map;
import java.util.Objects;
import java.util.Set;
import java.util.SplittableRandom;
import java.util.TreeMap;
import java.util.TreeSet;
import java.util.function.Predicate;
import java.util.regex.Pattern;
import java.util.stream.Stream;
import org.jspecify.annotations.Nullable;
import org.junit.jupiter.api.AfterEach;
import org.junit.jupiter.api.Test;
import org.junit.jupiter.api.io.TempDir;

/**
 * Walks the command table, and compares the keys before and after each call. A call that has
 * changed a key must have written to the journal, failed a WATCH on that key, and invalidated it
 * for a tracking client. A second server replays the journal, and must get the same data.
 */
class ChangesAreLoggedTest {
  private static final String NOT_LOGGED = "is not logged";
  private static final String NOT_REPLAYED = "has another result when the journal is replayed";
  private static final String NOT_WATCHED = "does not fail a WATCH";
  private static final String NOT_INVALIDATED = "sends no invalidation";

  /** Maps a rule to a regular expression for the calls to which it does not apply. */
  private static final Map<String, String> EXCEPTIONS =
      Map.of(
          // As in Redis: a BITFIELD that only extends a string, and a new encoding of a
          // HyperLogLog.

          NOT_WATCHED,
          "BITFIELD .*OVERFLOW FAIL .*|PFDEBUG .*",
          // The journal is replayed by an ordinary client, which may not combine IDMP with an ID.
          NOT_REPLAYED,
          "(?is)XADD .* IDMP.*");

  /**
   * The write commands that need no call that changes something. TABLE.OPTIMIZE keeps the content,
   * and the others only occur in logs.
   */
  private static final Set<String> EXEMPT =
      Set.of("table.optimize", "table.apply", "ft._restoreifnx", "_ft._restoreifnx");

  /** The number of databases. Two are enough for the commands that move keys between them. */
  private static final int DATABASES = 2;

  /** So many arguments of a call are watched, because they may name a key that it creates. */
  private static final int WATCHED_ARGUMENTS = 4;

  /** Watches last until the next write, or until there are so many. */
  private static final int WATCHERS_MAX = 200;

  private static final Pattern ERROR = Pattern.compile("\\[*-[A-Z]");

  private record Key(int database, String name) {}

  /**
   * The state of a key.
   *
   * @param content the digest of its value, its expiry times and its other attributes
   * @param groups the consumer groups and counters of a stream. As in Redis, they are logged, but
   *     WATCH and tracking ignore them
   */
  private record Value(String content, String groups) {}

  @TempDir Path directory;
  private final List<AutoCloseable> opened = new ArrayList<>();
  private final ByteArrayOutputStream journal = new ByteArrayOutputStream();
  private final List<HydrionClient> readers = new ArrayList<>();
  private final List<HydrionClient> replayedReaders = new ArrayList<>();
  private final List<HydrionClient> watchers = new ArrayList<>();

  /** The keys that are watched and tracked, in the order of their {@link #watchers}. */
  private final List<Key> watched = new ArrayList<>();

  private final List<List<String>> setup = new ArrayList<>();
  private Hydrion server;
  private CommandTable table;
  private HydrionClient replayer;
  private RawSocket tracker;
  private Map<Key, Value> data = Map.of();

  /** The names of the commands that have changed something. */
  private final Set<String> effective = new TreeSet<>();

  /** Maps a command's name and the rule that it has broken to the first call that did so. */
  private final Map<String, String> breaches = new TreeMap<>();

  @Test
  @Nightly
  void everyCommand_reportsItsChanges() throws Exception {
    start(Modules.ALL);
    CommandSamples.commands(table).forEach(this::checkSamples);
    checkWrittenCalls();
    checkTranscripts();
    assertThat(breaches)
        .as("a handler has to report each change through request.db().signals()")
        .isEmpty();
    assertThat(unproven())
        .as(
            "no call of these write commands has changed anything; add one that does to"
                + " src/test/resources/limits/changes.txt")
        .isEmpty();
  }

  @Test
  void handlerWithoutSignals_isFound() throws IOException {
    start(List.of(new CarelessModule()));
    checkSamples(requireNonNull(table.find("careless.hset")));
    assertThat(breaches)
        .containsOnlyKeys(
            Stream.of(NOT_LOGGED, NOT_REPLAYED, NOT_WATCHED, NOT_INVALIDATED)
                .map(rule -> "careless.hset " + rule)
                .toList());
  }

  @Test
  void writeCommandThatNeverSucceeds_isFound() throws IOException {
    start(List.of(new CarelessModule()));
    checkSamples(requireNonNull(table.find("careless.fail")));
    checkSamples(requireNonNull(table.find("hset")));
    assertThat(breaches).isEmpty();
    assertThat(unproven()).contains("careless.fail").doesNotContain("hset");
  }

  /** Has a command that edits a hash without telling anybody, and one that always fails. */
  private static final class CarelessModule implements ServerModule {
    @Override
    public String name() {
      return "careless";
    }

    @Override
    public void load(ModuleContext context) {
      context.addCommands(
          List.of(
              row("CARELESS.HSET")
                  .run(
                      (request, out) -> {
                        ByteBuffer text = ByteBuffer.wrap(Bytes.of("new"));
                        request
                            .values()
                            .hash(request.writeKey(1))
                            .putLong(text, 0, text.capacity(), 1, Partition.NEVER);
                        out.ok();
                      }),
              row("CARELESS.FAIL").run((request, out) -> out.error("ERR not today"))));
    }

    private static CommandDefinition.Builder row(String name) {
      return CommandDefinition.row(name, 2, "hash", "1.0.0", CommandFlags.WRITE, "key")
          .keys(1, 1, 1, "RW UPDATE")
          .complexity("O(1)")
          .summary("Breaks a rule.");
    }
  }

  // ---- the servers

  private void start(List<ServerModule> modules) throws IOException {
    server = start("original", modules, readers);
    replayer = start("replayed", modules, replayedReaders).newClient();
    table = TestServers.engine(server).context().commands();
    TestServers.journal(server).add((a, off, len, offset) -> journal.write(a, off, len));
    tracker = new RawSocket(server.port());
    opened.add(tracker);
    tracker.call("HELLO", "3");
    tracker.call("CLIENT", "TRACKING", "ON");
    setup.add(List.of("FLUSHALL"));
    setup.addAll(CommandSamples.definitions(0));
    Map<String, List<List<String>>> keys = CommandSamples.setup("", "7", 4);
    keys.remove("event"); // events are not keys
    keys.values().forEach(setup::addAll);
  }

  /** Starts a server whose clock stands still, and adds a client for each of its databases. */
  private Hydrion start(String name, List<ServerModule> modules, List<HydrionClient> clients)
      throws IOException {
    Config config =
        Config.builder()
            .port(0)
            .bind("127.0.0.1")
            .dir(Files.createDirectory(directory.resolve(name)))
            .set("io-threads", "1")
            .set("shards", "4")
            .set("databases", "" + DATABASES)
            .set("proto-max-bulk-len", "1mb") // the digest of a huge string would take long
            .set("enable-debug-command", "yes")
            .build();
    Hydrion started =
        new Hydrion(
            Server.start(
                config,
                modules,
                new ManualClock(),
                new SplittableRandom(1),
                new WindowsDisk(),
                null,
                null));
    opened.add(started);
    for (int i = 0; i < DATABASES; i++) {
      clients.add(started.newClient());
      run(clients.getLast(), "SELECT", "" + i);
    }
    return started;
  }

  @AfterEach
  void stop() throws Exception {
    for (AutoCloseable each : opened.reversed()) {
      each.close();
    }
  }

  private static Object run(HydrionClient client, String... words) {
    return Objects.requireNonNullElse(CommandTest.run(client, words), "nil");
  }

  private static Object run(HydrionClient client, List<String> words) {
    return run(client, words.toArray(String[]::new));
  }

  private static List<String> concat(String words, List<?> more) {
    return Stream.concat(Stream.of(words.split(" ")), more.stream().map(String::valueOf)).toList();
  }

  private void reset(List<List<String>> commands) {
    commands.forEach(words -> run(readers.getFirst(), words));
    replay();
    data = read(readers);
    watched.clear();
  }

  /** Runs the new records of the journal on the second server. Returns false if there are none. */
  private boolean replay() {
    TestServers.journal(server).takenOffset();
    byte[] records = journal.toByteArray();
    journal.reset();
    for (int at = 0, end; at < records.length; at = end) {
      end = Replies.end(records, at, records.length);
      Object words = new RespReader(Arrays.copyOfRange(records, at, end), end - at).next();
      List<?> texts = (List<?>) requireNonNull(CommandTest.plain(words));
      run(replayer, texts.stream().map(String::valueOf).toList());
    }
    return records.length > 0;
  }

  private Map<Key, Value> read(List<HydrionClient> clients) {
    Map<Key, Value> values = new HashMap<>();
    for (int database = 0; database < DATABASES; database++) {
      HydrionClient client = clients.get(database);
      List<?> names = names(client, database);
      List<?> digests = (List<?>) run(client, concat("DEBUG DIGEST-VALUE", names));
      for (int i = 0; i < names.size(); i++) {
        String name = (String) names.get(i);
        values.put(new Key(database, name), read(client, name, (String) digests.get(i)));
      }
    }
    return values;
  }

  /** Returns the keys of a database. They are usually the known ones, and KEYS is slow. */
  private List<?> names(HydrionClient client, int database) {
    List<String> known =
        data.keySet().stream().filter(key -> key.database == database).map(Key::name).toList();
    Long count = (long) known.size();
    boolean isSame =
        run(client, "DBSIZE").equals(count)
            && (known.isEmpty() || run(client, concat("EXISTS", known)).equals(count));
    return isSame ? known : (List<?>) run(client, "KEYS", "*");
  }

  /** Adds to the digest of a value what DEBUG DIGEST-VALUE leaves out. */
  private static Value read(HydrionClient client, String name, String digest) {
    String content = digest + run(client, "PEXPIRETIME", name) + run(client, "BLESS", "GET", name);
    Object type = run(client, "TYPE", name);
    if (type.equals("hash")) {
      List<?> fields = ((List<?>) run(client, "HKEYS", name)).stream().sorted().toList();
      List<String> words = new ArrayList<>(List.of("HPEXPIRETIME", name));
      words.addAll(concat("FIELDS " + fields.size(), fields));
      content += run(client, words);
    } else if (type.equals("array")) {
      content += run(client, "ARNEXT", name);
    } else if (type.equals("stream")) {
      String info = run(client, "XINFO", "STREAM", name, "FULL").toString();
      return new Value(content, info.replaceFirst("iids-duplicates, \\d+", "")); // a statistic
    }
    return new Value(content, "");
  }

  // ---- the calls

  /** Checks the sample calls of a command, and the first of them with a key of every type. */
  private void checkSamples(CommandSpec command) {
    if (data.isEmpty()) {
      reset(setup);
    }
    Map<List<String>, Boolean> tried = new HashMap<>();
    Predicate<List<String>> succeeds =
        call -> tried.computeIfAbsent(List.copyOf(call), words -> checkSample(command, words));
    List<Call> calls = CommandSamples.calls(command, call -> succeeds.test(call.words()));
    for (var call : calls) {
      var unused = succeeds.test(call.words());
    }
    List<String> words = new ArrayList<>(calls.getFirst().words());
    Set<String> names = new TreeSet<>(data.keySet().stream().map(Key::name).toList());
    int at = words.stream().filter(names::contains).findFirst().map(words::indexOf).orElse(0);
    if (at > 0) {
      names.add("other");
      for (String name : names) {
        words.set(at, name);
        var unused = succeeds.test(words);
      }
    }
  }

  /** Checks a call and restores the sample keys. Returns whether the call has succeeded. */
  private boolean checkSample(CommandSpec command, List<String> words) {
    try (HydrionClient client = server.newClient()) {
      Outcome outcome = check(client, command, words, "");
      if (outcome.hasChanged) {
        reset(setup);
      }
      return !outcome.isError();
    }
  }

  private void checkWrittenCalls() throws Exception {
    String port = "" + start("other", List.of(), new ArrayList<>()).port();
    for (String line : Files.readAllLines(resource("/limits/changes.txt"))) {
      if (line.isBlank() || line.startsWith("#")) {
        continue;
      }
      reset(setup);
      try (HydrionClient client = server.newClient()) {
        String reply = "";
        for (String call : line.split("; ", -1)) {
          List<String> words = new ArrayList<>(List.of(Transcript.words(call)));
          Collections.replaceAll(words, "$port", port);
          Collections.replaceAll(words, "$reply", reply);
          reply = check(client, requireNonNull(find(words)), words, "").reply;
          assertThat(reply).as(call).doesNotStartWith("-");
        }
      }
    }
  }

  private Path resource(String name) throws URISyntaxException {
    return Path.of(requireNonNull(getClass().getResource(name)).toURI());
  }

  private @Nullable CommandSpec find(List<String> words) {
    CommandSpec command = words.isEmpty() ? null : table.find(words.getFirst());
    return command != null && command.hasSubcommands() && words.size() > 1
        ? command.subcommands().get(Bytes.lower(words.get(1)))
        : command;
  }

  /** Checks the commands on data in the transcripts, which reach more branches than the samples. */
  private void checkTranscripts() throws Exception {
    List<Path> files;
    try (Stream<Path> all = Files.walk(resource("/transcripts"))) {
      files = all.filter(Files::isRegularFile).sorted().toList();
    }
    for (Path file : files) {
      for (Transcript.Section section : Transcript.read(file)) {
        reset(List.of(List.of("FLUSHALL")));
        for (Transcript.Line line : section.lines()) {
          List<String> words = List.of(line.words());
          CommandSpec command = find(words);
          if (command != null && command.has(CommandFlags.WRITE | CommandFlags.READONLY)) {
            String origin = " in " + resource("/").relativize(file) + ":" + line.number();
            check(readers.getFirst(), command, words, origin);
          }
        }
      }
    }
  }

  /** Returns the write commands of which no call has changed anything. */
  private List<String> unproven() {
    return table.all().stream()
        .filter(command -> command.has(CommandFlags.WRITE) && !command.hasSubcommands())
        .filter(command -> !command.has(CommandTrait.EXTERNAL_STATE)) // it has a log of its own
        .map(CommandSpec::fullName)
        .filter(name -> !effective.contains(name) && !EXEMPT.contains(name))
        .toList();
  }

  // ---- the checks

  private record Outcome(String reply, boolean hasChanged) {
    /** Whether the reply is an error, or a list that begins with one. */
    boolean isError() {
      return ERROR.matcher(reply).lookingAt();
    }
  }

  private Outcome check(
      HydrionClient client, CommandSpec command, List<String> words, String origin) {
    Map<Key, Value> before = data;
    watch(words);
    Object reply = call(client, command, words);
    boolean isLogged = replay();
    data = read(readers);
    Set<String> broken = new TreeSet<>();
    if (!data.equals(before)) {
      effective.add(command.fullName());
      if (!isLogged) {
        broken.add(NOT_LOGGED);
      }
      if (!read(replayedReaders).equals(data)) {
        broken.add(NOT_REPLAYED);
      }
      checkNotices(before, broken);
    } else if (isLogged && !command.namesKeys()) {
      effective.add(command.fullName()); // it has changed a definition, such as that of an index
    }
    if (broken.contains(NOT_REPLAYED)) {
      reset(List.of(List.of("FLUSHALL"))); // or the next calls would be blamed too
    }
    broken.removeIf(rule -> String.join(" ", words).matches(EXCEPTIONS.getOrDefault(rule, "")));
    for (String rule : broken) {
      breaches.putIfAbsent(command.fullName() + " " + rule, "%.200s%s".formatted(words, origin));
    }
    Outcome outcome = new Outcome(reply.toString(), isLogged || !data.equals(before));
    // A write that changes nothing, such as some LTRIMs, may still use up a watch.
    boolean mayHaveSignalled = command.has(CommandFlags.CHANGES) && !outcome.isError();
    if (outcome.hasChanged || mayHaveSignalled || watched.size() > WATCHERS_MAX) {
      watched.clear();
    }
    return outcome;
  }

  private static Object call(HydrionClient client, CommandSpec command, List<String> words) {
    if (!command.has(CommandFlags.BLOCKING)) {
      return run(client, words);
    }
    run(client, "MULTI"); // in a transaction it does not wait
    run(client, words);
    return run(client, "EXEC");
  }

  /**
   * Watches and tracks the keys that a call might change. Each key has its own watcher, because
   * EXEC does not say which key has changed.
   */
  private void watch(List<String> words) {
    Set<Key> keys = new LinkedHashSet<>(data.keySet());
    for (String word : words.subList(1, Math.min(words.size(), 1 + WATCHED_ARGUMENTS))) {
      for (int database = 0; database < DATABASES; database++) {
        keys.add(new Key(database, word));
      }
    }
    watched.forEach(keys::remove);
    watched.addAll(keys);
    for (int i = watched.size() - keys.size(); i < watched.size(); i++) {
      if (i == watchers.size()) {
        watchers.add(server.newClient());
      }
      run(watchers.get(i), "UNWATCH");
      run(watchers.get(i), "SELECT", "" + watched.get(i).database);
      run(watchers.get(i), "WATCH", watched.get(i).name);
    }
    if (!keys.isEmpty()) {
      pushesBefore(concat("EXISTS", keys.stream().map(Key::name).toList()));
    }
  }

  private void checkNotices(Map<Key, Value> before, Set<String> broken) {
    String pushes = pushesBefore(List.of("PING"));
    boolean isAllInvalidated = pushes.contains("invalidate\r\n_\r\n");
    Value missing = new Value("", "");
    for (int i = 0; i < watched.size(); i++) {
      Key key = watched.get(i);
      String old = before.getOrDefault(key, missing).content;
      if (!old.equals(data.getOrDefault(key, missing).content)) {
        run(watchers.get(i), "MULTI");
        if (!run(watchers.get(i), "EXEC").equals("nil")) {
          broken.add(NOT_WATCHED);
        }
        String bulk = "$" + key.name.length() + "\r\n" + key.name + "\r\n";
        if (!isAllInvalidated && !pushes.contains(bulk)) {
          broken.add(NOT_INVALIDATED);
        }
      }
    }
  }

  /** Sends a command of the tracking client, and returns the messages that precede its reply. */
  private String pushesBefore(List<String> words) {
    try {
      StringBuilder pushes = new StringBuilder();
      String next = tracker.call(words.toArray(String[]::new));
      while (next.startsWith(">")) {
        pushes.append(next);
        next = requireNonNull(tracker.reply(20_000));
      }
      return pushes.toString();
    } catch (IOException e) {
      throw new UncheckedIOException(e);
    }
  }
}
