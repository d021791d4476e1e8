package io.hydrion.script.lua;

import io.hydrion.testing.Program;
import java.nio.charset.StandardCharsets;
import java.nio.file.Files;
import java.nio.file.Path;
import java.util.List;

/** Runs Debian's {@code lua5.1} as the reference implementation. */
final class RealLua {
  private RealLua() {}

  /**
   * Runs a Lua program and returns its output lines, decoded as Latin-1.
   *
   * @param input the lines of the program's standard input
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
