package io.hydrion;

import static org.assertj.core.api.Assertions.assertThat;

import io.hydrion.config.Config;
import io.hydrion.protocol.spec.CommandSpec;
import io.hydrion.testing.CommandSamples;
import io.hydrion.testing.CommandSamples.Call;
import io.hydrion.testing.CommandTest;
import io.hydrion.testing.Integration;
import java.nio.file.Path;
import java.util.ArrayList;
import java.util.List;
import java.util.Map;
import java.util.Set;
import java.util.TreeSet;
import java.util.stream.Stream;
import org.junit.jupiter.api.AfterEach;
import org.junit.jupiter.api.BeforeEach;
import org.junit.jupiter.api.Test;
import org.junit.jupiter.api.io.TempDir;

/**
 * Walks the command table to find every call that reads or changes an ACL-protected key, whether or
 * not the key is among its arguments. None of these calls may give a restricted user access to that
 * key.
 */
@Integration
class UndeclaredKeysTest {
  private static final String PROTECTED = "z:";
  private static final String SECRET = "424242";

  /**
   * The extra ACL rules of each restricted user. Each user may run all commands on unprotected
   * keys, and these rules must not be enough to access the protected ones.
   */
  private static final List<List<String>> USERS =
      List.of(
          List.of(),
          List.of("(~z:* +ttl)"),
          List.of("(~* +ttl +type)"),
          List.of("(~z:* +@all db=1)"),
          List.of("(~z:other +@all)"),
          List.of("(%R~z:* +exists)", "(%W~z:* +touch)"));

  /**
   * Commands on whole databases. As in Redis, ACL key patterns do not limit them, so the restricted
   * users may not run them.
   */
  private static final Set<String> WHOLE_DATABASES = Set.of("flushall", "flushdb", "swapdb");

  @TempDir Path directory;
  private Hydrion server;
  private HydrionClient admin;
  private final List<List<String>> setup = new ArrayList<>();
  private List<String> protectedKeys = List.of();
  private Object protectedDigest = "";

  @BeforeEach
  void start() {
    server =
        Hydrion.start(
            Config.builder().port(0).dir(directory).set("enable-debug-command", "yes").build());
    admin = server.client();
    setup.add(List.of("FLUSHALL"));
    setup.addAll(CommandSamples.definitions(0));
    for (Map<String, List<List<String>>> keys :
        List.of(CommandSamples.setup("", "7", 4), CommandSamples.setup(PROTECTED, SECRET, 4))) {
      keys.remove("event").forEach(words -> run(admin, words)); // a flush does not delete events
      keys.values().forEach(setup::addAll);
    }
    reset();
    protectedKeys = keys(PROTECTED + "*");
    protectedDigest = digest();
  }

  @AfterEach
  void stop() {
    server.close();
  }

  private void reset() {
    setup.forEach(words -> run(admin, words));
  }

  private static String run(HydrionClient client, List<String> words) {
    return String.valueOf(CommandTest.run(client, words.toArray(String[]::new)));
  }

  private List<String> keys(String pattern) {
    List<?> keys = (List<?>) CommandTest.run(admin, "KEYS", pattern);
    return keys.stream().map(String::valueOf).sorted().toList();
  }

  private String digest() {
    return run(
        admin, Stream.concat(Stream.of("DEBUG", "DIGEST-VALUE"), protectedKeys.stream()).toList());
  }

  @Test
  void restrictedUsers_neitherReadNorChangeProtectedKeys() {
    for (int i = 0; i < USERS.size(); i++) {
      List<String> rules = new ArrayList<>(List.of("ACL", "SETUSER", "user" + i, "on", "nopass"));
      rules.addAll(List.of("+@all", "&*", "~[^z]*"));
      rules.addAll(USERS.get(i));
      assertThat(run(admin, rules)).isEqualTo("OK");
    }
    Set<String> findKeys = new TreeSet<>();
    List<String> breaches = new ArrayList<>();
    for (CommandSpec command :
        CommandSamples.commands(TestServers.engine(server).context().commands())) {
      if (WHOLE_DATABASES.contains(command.name()) || isAboutTheConnection(command)) {
        continue;
      }
      for (Call call :
          CommandSamples.calls(command, each -> !attempt("default", each.words()).isError)) {
        for (List<String> words : withProtectedNames(call.words())) {
          if (attempt("default", words).hasReached) {
            if (words.equals(call.words())) {
              findKeys.add(command.name());
            }
            for (int i = 0; i < USERS.size(); i++) {
              if (attempt("user" + i, words).hasReached) {
                breaches.add(USERS.get(i) + " " + String.join(" ", words));
              }
            }
          }
        }
      }
    }
    assertThat(breaches).isEmpty();
    assertThat(findKeys)
        .as("the walk has to find these, or it proves nothing")
        .contains(
            "sort",
            "eval",
            "fcall",
            "ft.search",
            "ft.aggregate",
            "ft.hybrid",
            "ft.tagvals",
            "ft.dropindex",
            "ts.mget",
            "ts.mrange",
            "table.load",
            "table.scan",
            "event.readall");
  }

  private static boolean isAboutTheConnection(CommandSpec command) {
    return Set.of("connection", "pubsub", "transactions").contains(command.group())
        || command.name().endsWith("subscribe")
        || command.fullName().startsWith("store.");
  }

  /**
   * Returns the original command, plus variants in which one argument is replaced with the name of
   * a protected key.
   */
  private List<List<String>> withProtectedNames(List<String> words) {
    List<List<String>> calls = new ArrayList<>(List.of(words));
    for (int i = 1; i < words.size(); i++) {
      String name = PROTECTED + words.get(i);
      if (protectedKeys.contains(name) || name.equals("z:events")) {
        calls.add(new ArrayList<>(words));
        calls.getLast().set(i, name);
      }
    }
    return calls;
  }

  private record Outcome(boolean isError, boolean hasReached) {}

  private Outcome attempt(String user, List<String> words) {
    long changesBefore = changes();
    String reply;
    try (HydrionClient client = server.newClient()) {
      run(client, List.of("AUTH", user, "any"));
      reply = run(client, words);
    }
    boolean hasReached = reply.contains(SECRET);
    if (changes() != changesBefore || words.getFirst().equals("FUNCTION")) {
      hasReached |= !digest().equals(protectedDigest) || copyOfSecretExists();
      reset();
    }
    return new Outcome(reply.startsWith("-"), hasReached);
  }

  private long changes() {
    return TestServers.engine(server)
        .context()
        .telemetry()
        .counters()
        .sinceStart(stats -> stats.dirty);
  }

  /**
   * Returns whether the secret was copied to the key "other", which all sample commands use as
   * their destination.
   */
  private boolean copyOfSecretExists() {
    return Stream.of(
            "GET other",
            "LRANGE other 0 -1",
            "SMEMBERS other",
            "ZRANGE other 0 -1",
            "TDIGEST.MAX other",
            "TABLE.QUERY 1 other")
        .anyMatch(read -> run(admin, List.of(read.split(" "))).contains(SECRET));
  }
}
