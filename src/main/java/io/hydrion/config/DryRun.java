package io.hydrion.config;

import java.nio.file.Path;
import java.util.List;
import java.util.Map;
import java.util.stream.Stream;

/**
 * A configuration that has been read as a server reads it, but without creating any file.
 *
 * @param ignored a sentence for each statement that has no effect
 */
public record DryRun(Settings settings, List<String> ignored) {
  /**
   * Reads a file and the {@code HYDRION_…} variables of an environment.
   *
   * @throws ConfigException when a file cannot be read or a statement is invalid
   */
  public static DryRun load(Path file, Map<String, String> environment) {
    ConfigLoader loader = new ConfigLoader(Path.of("").toAbsolutePath(), true);
    Config config = Config.builder().file(file).environment(environment).build(loader);
    return new DryRun(
        new Settings(config),
        Stream.concat(config.warnings().stream(), loader.ignored().stream()).toList());
  }
}
