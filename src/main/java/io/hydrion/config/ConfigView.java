package io.hydrion.config;

import java.nio.file.Path;
import org.jspecify.annotations.Nullable;

/**
 * Read access to the values of all {@link Directives}: those a server starts with ({@link Config}),
 * or the current ones ({@link Settings}).
 */
public interface ConfigView {
  /** The value of a directive. This is cheap enough for every command. */
  <T> T get(Directive<T> directive);

  /** The value of a directive as CONFIG GET shows it. */
  String text(Directive<?> directive);

  /** The value of a directive; null when it is empty. */
  default @Nullable String getOrNull(Directive<String> directive) {
    String text = get(directive);
    return text.isEmpty() ? null : text;
  }

  /** A path of the configuration, made absolute against {@code dir}. */
  default Path resolve(String path) {
    return get(Directives.DIR).resolve(path).normalize();
  }

  /** How many threads run commands; by default one for each core. */
  default int ioThreads() {
    int threads = get(Directives.IO_THREADS);
    return threads > 0 ? threads : Runtime.getRuntime().availableProcessors();
  }
}
