package io.hydrion.cli;

import static org.assertj.core.api.Assertions.assertThat;

import io.hydrion.module.table.tool.FileLoad;
import java.io.ByteArrayOutputStream;
import java.io.InputStream;
import java.io.PrintStream;
import java.nio.charset.StandardCharsets;
import java.nio.file.Path;
import org.junit.jupiter.api.Test;
import org.junit.jupiter.api.io.TempDir;

class ToolTrainingTest {
  @Test
  void replies_fitTheCommandsOfTheTool(@TempDir Path folder) {
    ByteArrayOutputStream printed = new ByteArrayOutputStream();
    PrintStream out = new PrintStream(printed, true, StandardCharsets.UTF_8);

    int status =
        ToolTraining.run(
            folder, words -> FileLoad.tryParse(words).run(out, out, InputStream.nullInputStream()));

    assertThat(printed.toString(StandardCharsets.UTF_8)).contains("price", "1 rows loaded");
    assertThat(status).isZero();
  }
}
