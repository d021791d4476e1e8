package io.hydrion;

import static java.util.Objects.requireNonNull;
import static org.assertj.core.api.Assertions.assertThat;

import io.hydrion.config.Config;
import io.hydrion.execution.ServerContext;
import io.hydrion.protocol.spec.CommandSpec;
import io.hydrion.security.acl.Denial;
import io.hydrion.testing.CommandSamples;
import io.hydrion.testing.CommandTest;
import io.hydrion.testing.Integration;
import io.hydrion.testing.RawSocket;
import java.io.IOException;
import java.nio.file.Path;
import java.util.ArrayList;
import java.util.Arrays;
import java.util.List;
import java.util.Set;
import java.util.TreeSet;
import java.util.stream.Stream;
import org.junit.jupiter.api.AfterEach;
import org.junit.jupiter.api.BeforeEach;
import org.junit.jupiter.api.Test;
import org.junit.jupiter.api.io.TempDir;

/**
 * Walks the command table with users who may access no data. No call may return or change data,
 * every denial must be recorded once, and every command must be denied unless a test lists it.
 */
@Integration
class DeniedCommandsTest {
  private static final String SECRET = "424242";

  /** A command of these groups is tried only if its row says that it uses data. */
  private static final Set<String> GROUPS_WITHOUT_DATA =
      Set.of("connection", "pubsub", "scripting", "sentinel", "server", "transactions");

  private static final String USE_NO_KEYS =
      "codec.decode codec.encode himport|discard himport|discardall himport|prepare";

  @TempDir Path directory;
  private Hydrion server;
  private ServerContext context;

  @BeforeEach
  void start() {
    server = Hydrion.start(Config.builder().port(0).dir(directory).build());
    context = TestServers.engine(server).context();
    CommandSamples.definitions(0).forEach(this::prepare);
    for (String prefix : List.of("", "z:")) {
      CommandSamples.setup(prefix, SECRET, 4).values().forEach(all -> all.forEach(this::prepare));
    }
    prepare(List.of("FT.DICTADD", "a", SECRET));
    prepare(List.of("FT.ALIASADD", SECRET, "index"));
  }

  @AfterEach
  void stop() {
    server.close();
  }

  private void prepare(List<String> words) {
    assertThat(String.valueOf(CommandTest.run(server.client(), words.toArray(String[]::new))))
        .doesNotStartWith("-");
  }

  @Test
  void rulesOnCategories_stopEveryCommandOnData() throws IOException {
    // The samples name no script for EVALSHA. The other exceptions return no values of keys.
    assertThat(neverDenied("~* -@read -@write", Set.of()))
        .containsExactlyInAnyOrderElementsOf(
            words(
                USE_NO_KEYS
                    + " evalsha evalsha_ro function|dump function|list store.filter watch"));
  }

  @Test
  void rulesOnKeys_stopEveryCommandOnData() throws IOException {
    // As in Redis, key patterns limit neither these commands nor those that list or count names.
    Set<String> leftOut = Set.of("flushall", "flushdb", "swapdb", "function");
    String listNames = " bless|scan dbsize ft._list keys keys.tree randomkey scan store.filter";
    String leaveOutDenied =
        " event.group|list event.scan table.catalog table.scan ts.queryindex ts.querylabels"
            + " table.dialect|list";
    String nothingToDeny =
        " event.unsubscribe lolwut table.cursor|close table.cursor|fetch table.keys"
            + " ft._restoreifnx _ft._restoreifnx";
    assertThat(neverDenied("~nothing", leftOut))
        .containsExactlyInAnyOrderElementsOf(
            words(USE_NO_KEYS + listNames + leaveOutDenied + nothingToDeny));
  }

  private static List<String> words(String text) {
    return List.of(text.split(" ", -1));
  }

  /** Returns the sample calls of a command, and those of the command that it is a variant of. */
  private List<List<String>> calls(CommandSpec command) {
    List<List<String>> calls = new ArrayList<>();
    CommandSamples.calls(command, any -> true).forEach(call -> calls.add(call.words()));
    String original = command.variantOf();
    if (original != null) {
      for (List<String> call : calls(requireNonNull(context.commands().find(original)))) {
        calls.add(Stream.concat(Stream.of(command.name()), call.stream().skip(1)).toList());
      }
    }
    return calls;
  }

  /** Tries all commands on data, and returns those of which no call was denied. */
  private Set<String> neverDenied(String rules, Set<String> leftOut) throws IOException {
    prepare(words("ACL SETUSER user on nopass +@all &* " + rules));
    Set<String> neverDenied = new TreeSet<>();
    List<String> faults = new ArrayList<>();
    for (CommandSpec command : CommandSamples.commands(context.commands())) {
      if (leftOut.contains(command.fullName().replaceFirst("\\|.*", ""))
          || command.name().equals("help")
          || (GROUPS_WITHOUT_DATA.contains(command.group()) && !command.revealsData())) {
        continue;
      }
      boolean isDenied = false;
      for (List<String> call : calls(command)) {
        isDenied |= attempt(command, call, faults);
      }
      if (!isDenied) {
        neverDenied.add(command.fullName());
      }
    }
    assertThat(faults).isEmpty();
    return neverDenied;
  }

  /** Returns whether the call was denied. */
  private boolean attempt(CommandSpec command, List<String> call, List<String> faults)
      throws IOException {
    Object before = state(command);
    long denialsBefore = denials();
    String reply;
    try (RawSocket client = new RawSocket(server.port())) {
      assertThat(client.call("AUTH", "user", "any")).startsWith("+OK");
      reply = client.call(call.toArray(String[]::new));
    }
    boolean isDenied = reply.matches("(?s)-(NOPERM|ERR .*ACL).*");
    if (reply.contains(SECRET)) {
      faults.add(call + " returns data");
    } else if (!state(command).equals(before)) {
      faults.add(call + " changes data");
    } else if (denials() - denialsBefore != (isDenied ? 1 : 0)) {
      faults.add(call + " is recorded wrongly: " + reply);
    }
    return isDenied;
  }

  /** The variants change only definitions, and count a change even if they have nothing to do. */
  private Object state(CommandSpec command) {
    return command.variantOf() != null
        ? context.keyspace().catalog().entries()
        : context.telemetry().counters().sinceStart(stats -> stats.dirty);
  }

  private long denials() {
    return Arrays.stream(Denial.Reason.values()).mapToLong(context.users().log()::count).sum();
  }
}
