package io.hydrion.engine;

import static io.hydrion.config.Directives.LOGFILE;
import static io.hydrion.config.Directives.LOGLEVEL;

import io.hydrion.config.Settings;
import io.hydrion.config.value.LogLevel;
import io.hydrion.util.text.Printable;
import java.util.List;
import org.apache.logging.log4j.Level;
import org.apache.logging.log4j.core.appender.ConsoleAppender;
import org.apache.logging.log4j.core.config.Configurator;
import org.apache.logging.log4j.core.config.builder.api.AppenderComponentBuilder;
import org.apache.logging.log4j.core.config.builder.api.ConfigurationBuilder;
import org.apache.logging.log4j.core.config.builder.api.ConfigurationBuilderFactory;
import org.apache.logging.log4j.core.config.builder.impl.BuiltConfiguration;

/**
 * Configures the process's log by loglevel and logfile, for a server that has the process to
 * itself.
 */
public final class ServerLog {
  private static final int QUEUE_LENGTH = 8192;

  /** The property that says which role the server has: M for a primary, S for a replica. */
  private static final String ROLE = "hydrion.role";

  /**
   * A message as one line, and its stack trace indented: both may quote a client, whose text must
   * not pass for an entry. The layout must not add the stack trace once more.
   */
  private static final String MESSAGE =
      "%replace{%m}{"
          + Printable.CONTROL
          + "}{?}%n"
          + "%replace{%replace{%throwable}{(?!\\n)"
          + Printable.CONTROL
          + "}{?}}{(?m)^(?=.)}{\t}";

  /**
   * Like Redis's lines: process, role, time, a sign for the level, message. In Redis the role C
   * stands for the process that writes a file; here that is a thread.
   */
  private static final String PATTERN =
      "%pid:%replace{%replace{%t:$${sys:hydrion.role:-M}}{^hydrion-(snapshot|rewrite|copy).*}{C}}{^.*:}{}"
          + " %d{dd MMM yyyy HH:mm:ss.SSS} %level{TRACE=.,DEBUG=-,INFO=*,WARN=#,ERROR=#,FATAL=#} "
          + MESSAGE;

  /** Ratis and ScaleCube log verbosely. */
  private static final List<String> TALKATIVE = List.of("org.apache.ratis", "io.scalecube");

  private ServerLog() {}

  /** Starts logging. */
  public static void start(Settings settings) {
    ConfigurationBuilder<BuiltConfiguration> builder =
        ConfigurationBuilderFactory.newConfigurationBuilder();
    builder.setStatusLevel(Level.ERROR);
    builder.setShutdownHook("disable");
    String file = settings.get(LOGFILE);
    AppenderComponentBuilder sink =
        file.isEmpty()
            ? builder
                .newAppender("sink", "Console")
                .addAttribute("target", ConsoleAppender.Target.SYSTEM_OUT)
            : builder
                .newAppender("sink", "File")
                .addAttribute("fileName", settings.resolve(file).toString());
    builder.add(
        sink.add(
            builder
                .newLayout("PatternLayout")
                .addAttribute("pattern", PATTERN)
                .addAttribute("alwaysWriteExceptions", false)));
    builder.add(
        builder
            .newAppender("async", "Async")
            .addAttribute("bufferSize", QUEUE_LENGTH)
            .addComponent(builder.newAppenderRef("sink")));
    if (settings.get(LOGLEVEL) != LogLevel.DEBUG && settings.get(LOGLEVEL) != LogLevel.NOTHING) {
      TALKATIVE.forEach(library -> builder.add(builder.newLogger(library, Level.ERROR)));
    }
    builder.add(
        builder.newRootLogger(level(settings.get(LOGLEVEL))).add(builder.newAppenderRef("async")));
    Configurator.reconfigure(builder.build());
  }

  /** Says from now on whether the server is a replica. */
  public static void setReplica(boolean isReplica) {
    System.setProperty(ROLE, isReplica ? "S" : "M");
  }

  /** Changes the level while the server runs. */
  public static void setLevel(LogLevel level) {
    Configurator.setRootLevel(level(level));
  }

  private static Level level(LogLevel level) {
    return switch (level) {
      case DEBUG -> Level.TRACE;
      case VERBOSE -> Level.DEBUG;
      case NOTICE -> Level.INFO;
      case WARNING -> Level.WARN;
      case NOTHING -> Level.OFF;
    };
  }
}
