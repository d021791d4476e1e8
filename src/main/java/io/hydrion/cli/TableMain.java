package io.hydrion.cli;

import io.hydrion.config.ConfigException;
import io.hydrion.module.table.tool.FileLoad;
import java.nio.file.Path;
import java.util.List;
import java.util.Locale;

/**
 * The entry point of {@code hydrion table}. It runs the usual loads from the startup cache alone,
 * and leaves all else to {@link Main}. Opening the jars would double the time to start, and the JVM
 * does that for picocli, for a search for loggers, and in {@link System#exit}.
 */
public final class TableMain {
  private TableMain() {}

  public static void main(String[] args) {
    List<String> words = List.of(args);
    if (words.size() == 3 && words.getFirst().equals("train")) {
      System.exit(ToolTraining.run(Path.of(words.getLast()), TableMain::tryLoad));
    }
    int status = tryLoad(words);
    if (status < 0) {
      Main.main(args);
    }
    System.out.flush();
    if (status != 0) {
      System.exit(status);
    }
  }

  /** Returns the exit status, or -1 if {@link Main} has to read the arguments or refuse them. */
  private static int tryLoad(List<String> words) {
    FileLoad load;
    try {
      load = FileLoad.tryParse(words);
    } catch (ConfigException e) {
      return -1;
    }
    if (load == null
        || ProcessArguments.check(words, System.getenv(), ProcessArguments.charset()) != null) {
      return -1;
    }
    Locale.setDefault(Locale.US);
    System.setProperty("slf4j.provider", "org.slf4j.helpers.NOP_FallbackServiceProvider");
    System.setProperty("slf4j.internal.verbosity", "WARN");
    return load.run(System.out, System.err, System.in);
  }
}
