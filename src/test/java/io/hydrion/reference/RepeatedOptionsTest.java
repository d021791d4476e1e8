package io.hydrion.reference;

import static org.assertj.core.api.Assertions.assertThat;

import io.hydrion.Hydrion;
import io.hydrion.TestServers;
import io.hydrion.config.Config;
import io.hydrion.protocol.spec.ArgumentSpec;
import io.hydrion.protocol.spec.CommandSpec;
import io.hydrion.protocol.spec.SyntaxParser;
import io.hydrion.testing.CommandSamples;
import io.hydrion.testing.CommandSamples.Call;
import io.hydrion.testing.RawSocket;
import java.io.IOException;
import java.nio.file.Path;
import java.util.ArrayList;
import java.util.List;
import java.util.Set;
import org.junit.jupiter.api.AfterEach;
import org.junit.jupiter.api.BeforeEach;
import org.junit.jupiter.api.Test;
import org.junit.jupiter.api.io.TempDir;

/**
 * Walks the commands that Redis 8 does not have, and repeats each option that their syntax allows
 * only once.
 */
class RepeatedOptionsTest {
  /** These begin a stage of TABLE.QUERY. A pipeline may have several stages of a kind. */
  private static final Set<String> STAGES =
      Set.of("FILTER", "PROJECT", "JOIN", "GROUPBY", "SORTBY", "LIMIT", "DISTINCT");

  @TempDir Path directory;
  private Hydrion server;

  @BeforeEach
  void start() throws IOException {
    server =
        Hydrion.start(
            Config.builder().port(0).dir(directory).set("events-durability", "async").build());
    for (List<List<String>> commands : CommandSamples.setup("", "1", 1).values()) {
      commands.forEach(words -> server.client().call(words.toArray(String[]::new)));
    }
  }

  @AfterEach
  void stop() {
    server.close();
  }

  private String call(List<String> words) throws IOException {
    try (RawSocket client = new RawSocket(server.port())) {
      return client.call(words.toArray(String[]::new));
    }
  }

  private String call(String command) throws IOException {
    return call(List.of(command.split(" ")));
  }

  @Test
  void everyOptionOfOurOwnCommands_isRefusedTheSecondTime() throws IOException {
    Set<String> own = Examples.read().keySet();
    List<String> faults = new ArrayList<>();
    int tried = 0;
    for (CommandSpec command : TestServers.engine(server).context().commands().all()) {
      if (own.contains(CommandPages.name(command))) {
        for (ArgumentSpec option : options(command, SyntaxParser.parse(command.syntax()), false)) {
          check(command, option, faults);
          tried++;
        }
      }
    }
    assertThat(faults).isEmpty();
    assertThat(tried).isGreaterThan(100);
  }

  /** Returns the optional arguments that begin with a token, and may come only once. */
  private static List<ArgumentSpec> options(
      CommandSpec command, List<ArgumentSpec> arguments, boolean isOptional) {
    List<ArgumentSpec> options = new ArrayList<>();
    for (ArgumentSpec argument : arguments) {
      String token = argument.token();
      boolean isStage = command.group().equals("table") && token != null && STAGES.contains(token);
      if (argument.multiple() || isStage) {
        continue;
      }
      boolean mayBeAbsent = isOptional || argument.optional();
      if (token != null && mayBeAbsent) {
        options.add(argument);
      }
      boolean isChoice = argument.type() == ArgumentSpec.Type.ONEOF && token == null;
      options.addAll(options(command, argument.children(), isChoice && mayBeAbsent));
    }
    return options;
  }

  /**
   * No call with the option twice may succeed, and the repetition must be why one of them fails.
   */
  private void check(CommandSpec command, ArgumentSpec option, List<String> faults)
      throws IOException {
    List<Call> once = CommandSamples.callsWith(command, option, 1);
    List<Call> twice = CommandSamples.callsWith(command, option, 2);
    String reply = "";
    for (int i = 0; i < twice.size(); i++) {
      reply = call(twice.get(i).words());
      if (!reply.startsWith("-")) {
        faults.add(twice.get(i) + " succeeds");
        return;
      } else if (command.name().equals("info.slow")) { // a valid call would take a second
        assertThat(reply).startsWith("-ERR " + option.token() + " option can only");
        return;
      } else if (!reply.equals(call(once.get(i).words()))) {
        return;
      }
    }
    faults.add(twice.getLast() + " fails for another reason: " + reply);
  }

  @Test
  void error_namesTheOption() throws IOException {
    assertThat(call("EVENT.GROUP CREATE g PREFIX order- prefix refund-"))
        .startsWith("-ERR PREFIX option can only be specified once");
    assertThat(call("TABLE.LOAD t data APPEND REPLACE")).startsWith("-ERR APPEND/REPLACE option");
    assertThat(call("TABLE.LOAD t data TYPE a I32 TYPE a TEXT")).contains("two types");
    assertThat(call("EVENT.APPEND s x ID 1 EVENT y ID 2 ID 3")).startsWith("-ERR ID option");
  }

  @Test
  void listsValuesAndCommandsOfRedis_mayRepeatAWord() throws IOException {
    for (String command :
        List.of(
            "EVENT.APPEND s x TYPE TYPE ID 1 EVENT y TYPE TYPE ID 2",
            "EVENT.READ s TYPE a TYPE b",
            "KEYS.TREE 0 PREFIX MATCH MATCH PREFIX",
            "TABLE.QUERY 1 table FILTER n>0 FILTER n<9",
            "SCAN 0 COUNT 1 COUNT 2")) {
      assertThat(call(command)).as(command).doesNotStartWith("-");
    }
  }
}
