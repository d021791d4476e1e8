package io.hydrion.reference;

import java.io.IOException;
import java.nio.file.Files;
import java.nio.file.Path;
import java.util.Map;
import java.util.TreeMap;
import java.util.stream.Stream;

/** Reads the server's Java source files. */
final class Sources {
  private static final Path ROOT = Path.of("src/main/java");

  private Sources() {}

  /** Returns the contents of each source file, keyed by class name. */
  static Map<String, String> read() throws IOException {
    Map<String, String> texts = new TreeMap<>();
    try (Stream<Path> files = Files.walk(ROOT)) {
      for (Path file : files.filter(each -> each.toString().endsWith(".java")).toList()) {
        String name = ROOT.relativize(file).toString().replaceAll("[/\\\\]", ".");
        texts.put(name.substring(0, name.lastIndexOf('.')), Files.readString(file));
      }
    }
    return texts;
  }
}
