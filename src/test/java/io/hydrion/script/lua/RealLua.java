package io.hydrion.script.lua;

import io.hydrion.testing.Program;
import java.nio.charset.StandardCharsets;
import java.nio.file.Files;
import java.nio.file.Path;
import java.util.List;

/** Debian's {@code lua5.1}, which tells what is right. */
final class RealLua {
  private RealLua() {}

  /**
   * What a program prints, line by line, one character a byte.
   *
   * @param input what the program finds on its standard input
   */
  static List<String> run(String program, List<String> input) throws Exception {
    Path file = Files.createTempFile("hydrion", ".lua");
    Path data = Files.createTempFile("hydrion", ".txt");
    try {
      Files.writeString(file, program, StandardCharsets.ISO_8859_1);
      Files.write(data, input, StandardCharsets.ISO_8859_1);
      Process process =
          Program.LUA
              .command(file.toString())
              .redirectInput(data.toFile())
              .redirectErrorStream(true)
              .start();
      byte[] output = process.getInputStream().readAllBytes();
      process.waitFor();
      return new String(output, StandardCharsets.ISO_8859_1).lines().toList();
    } finally {
      Files.delete(file);
      Files.delete(data);
    }
  }
}
