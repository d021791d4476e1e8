package io.hydrion.cli;

import static org.assertj.core.api.Assertions.assertThat;

import io.hydrion.tool.ConnectionOptions;
import java.io.PrintWriter;
import java.io.StringWriter;
import java.util.Set;
import org.junit.jupiter.api.Test;
import org.junit.jupiter.params.ParameterizedTest;
import org.junit.jupiter.params.provider.CsvSource;
import picocli.CommandLine;
import picocli.CommandLine.Model.CommandSpec;

/** Tests the conventions that the options of all command-line tools share. */
class OptionsTest {
  @Test
  void toolsThatConnect_haveTheSameOptions() {
    Set<String> shared =
        CommandSpec.forAnnotatedObject(new ConnectionOptions()).optionsMap().keySet();
    assertThat(shared).contains("-h", "-p", "-a", "--user", "--tls", "--cacert");
    assertThat(Main.commandLine().getSubcommands().values())
        .map(tool -> tool.getCommandSpec().optionsMap().keySet())
        .filteredOn(options -> options.contains("--host"))
        .hasSizeGreaterThanOrEqualTo(7)
        .allSatisfy(options -> assertThat(options).containsAll(shared));
  }

  @ParameterizedTest
  @CsvSource(
      delimiter = '|',
      quoteCharacter = '"',
      textBlock =
          """
          bakcup                   | Did you mean 'backup'?
          backup x --prot 7000     | Did you mean '--port'?
          backup x --pasword=a     | Did you mean '--password'?
          cli --hots a PING        | Did you mean '--host'?
          cluster stauts           | Did you mean 'status'?
          stress htpp              | Did you mean 'http'?
          backup x --unheard-of    | Usage: hydrion backup
          """)
  void mistypedWord_getsASuggestion(String words, String answer) {
    StringWriter printed = new StringWriter();
    CommandLine line = Main.commandLine().setErr(new PrintWriter(printed));
    assertThat(line.execute(words.split(" ", -1))).isOne();
    assertThat(printed.toString()).contains(answer);
  }

  @Test
  void helpOfTheServer_listsTheDirectives() {
    StringWriter printed = new StringWriter();
    assertThat(Main.commandLine().setOut(new PrintWriter(printed)).execute("server", "--help"))
        .isZero();
    assertThat(printed.toString())
        .containsPattern("--port 6379 +The TCP port for Redis clients.\n");
  }
}
