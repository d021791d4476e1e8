package io.hydrion.module.table.gpu;

import static org.assertj.core.api.Assertions.assertThat;

import java.io.IOException;
import java.nio.file.Files;
import java.nio.file.Path;
import java.util.Arrays;
import java.util.List;
import java.util.regex.Matcher;
import java.util.regex.Pattern;
import org.junit.jupiter.api.Test;

/** Tests that the CUDA kernel sources agree with the corresponding definitions in Java. */
class GpuKernelsTest {
  private static final Path SOURCES = Path.of("gpu");

  private static List<String> constants(String file, String type) throws IOException {
    String source = Files.readString(SOURCES.resolve(file)).replaceAll("//[^\n]*", "");
    Matcher found = Pattern.compile("enum " + type + " \\{([^}]*)}").matcher(source);
    assertThat(found.find()).isTrue();
    return Arrays.stream(found.group(1).split(",")).map(String::strip).toList();
  }

  private static List<String> names(Enum<?>[] values) {
    return Arrays.stream(values).map(Enum::name).toList();
  }

  @Test
  void numbersOfOperations_areTheSameOnBothSides() throws IOException {
    assertThat(constants("query.h", "Operation")).isEqualTo(names(Program.Operation.values()));
    assertThat(constants("query.h", "JoinKind"))
        .isEqualTo(names(io.hydrion.module.table.plan.Plan.JoinKind.values()));
    assertThat(constants("column.h", "Encoding"))
        .isEqualTo(names(io.hydrion.module.table.encoding.Layout.Encoding.values()));
  }
}
