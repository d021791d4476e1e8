package io.hydrion.module.table.tool;

import static org.assertj.core.api.Assertions.assertThat;

import java.util.List;
import org.jspecify.annotations.Nullable;
import org.junit.jupiter.params.ParameterizedTest;
import org.junit.jupiter.params.provider.ValueSource;
import picocli.CommandLine;

class FileLoadTest {
  private static @Nullable FileLoad tryParse(String line) {
    return FileLoad.tryParse(List.of(("table " + line).split(" ")));
  }

  @ParameterizedTest
  @ValueSource(
      strings = {
        "load a.csv",
        "load a.csv t --append",
        "-p 7000 load --replace @a.csv -h load",
        "load -h db -p 65535 a.csv t"
      })
  void usualCommandLine_isReadAsPicocliReadsIt(String line) {
    TableTool tool = new TableTool(System.out, System.err, System.in);
    new CommandLine(tool)
        .setCaseInsensitiveEnumValuesAllowed(true)
        .setExpandAtFiles(false)
        .parseArgs(line.split(" "));
    FileLoad load = tryParse(line);

    assertThat(load).usingRecursiveComparison().ignoringFields("options").isEqualTo(tool.load());
    assertThat(load.options().get()).isEqualTo(tool.load().options().get());
  }

  @ParameterizedTest
  @ValueSource(
      strings = {
        "load",
        "save a.csv",
        "load - t",
        "load a.csv t u",
        "load a.csv -h",
        "load a.csv -h --append",
        "load a.csv --help",
        "load a.csv --trim",
        "load a.csv -p x",
        "load a.csv -p 65536",
        "load a.csv -p 1 -p 2",
        "load a.csv --append --replace"
      })
  void otherCommandLine_isLeftToPicocli(String line) {
    assertThat(tryParse(line)).isNull();
  }
}
