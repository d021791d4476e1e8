package io.hydrion.module.table.typed;

import static org.assertj.core.api.Assertions.assertThat;

import io.hydrion.Hydrion;
import io.hydrion.config.Config;
import io.hydrion.testing.Integration;
import java.io.ByteArrayOutputStream;
import java.io.IOException;
import java.lang.reflect.Method;
import java.net.URL;
import java.net.URLClassLoader;
import java.nio.charset.StandardCharsets;
import java.nio.file.Files;
import java.nio.file.Path;
import java.util.List;
import java.util.stream.Stream;
import javax.tools.ToolProvider;
import org.junit.jupiter.api.Test;
import org.junit.jupiter.api.io.TempDir;

class TableRowProcessorTest {
  @TempDir Path folder;

  /** Compiles Java source code and returns the compiler's messages. */
  private String compile(String source) throws IOException {
    Path file = Files.writeString(folder.resolve("Shop.java"), source);
    ByteArrayOutputStream messages = new ByteArrayOutputStream();
    ToolProvider.getSystemJavaCompiler()
        .run(
            null,
            messages,
            messages,
            "-processor",
            TableRowProcessor.class.getName(),
            "-cp",
            System.getProperty("java.class.path"),
            "-d",
            folder.toString(),
            file.toString());
    return messages.toString(StandardCharsets.UTF_8);
  }

  @Integration
  @Test
  void generatedCode_worksWithAServer() throws Exception {
    assertThat(compile(Files.readString(Path.of("src/test/resources/table/Shop.java.txt"))))
        .isEmpty();
    try (URLClassLoader loader =
            new URLClassLoader(new URL[] {folder.toUri().toURL()}, getClass().getClassLoader());
        Hydrion server = Hydrion.start(Config.builder().port(0).build())) {
      List<Method> tests =
          Stream.of(loader.loadClass("shop.Shop").getMethods())
              .filter(method -> method.getDeclaringClass() != Object.class)
              .toList();
      assertThat(tests).isNotEmpty();
      for (Method test : tests) {
        test.invoke(null, server.client());
      }
    }
  }

  @Test
  void wrongRows_areCompileErrors() throws IOException {
    String source =
        """
        import io.hydrion.module.table.typed.TableRow;
        @TableRow class A {}
        @TableRow record B(char letter) {}
        @TableRow record C(java.math.BigDecimal price) {}
        @TableRow(previous = D.class) record D(int id) {}
        @TableRow(previous = String.class) record E(int id) {}
        """;
    assertThat(compile(source))
        .contains(
            "must be a record",
            "'letter' has a type",
            "'price' needs @TableRow.Decimal",
            "form a cycle",
            "java.lang.String needs @TableRow");
  }
}
