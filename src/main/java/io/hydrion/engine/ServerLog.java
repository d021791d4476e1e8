package io.hydrion.engine;

import static io.hydrion.config.Directives.HIDE_USER_DATA_FROM_LOG;
import static io.hydrion.config.Directives.LOGFILE;
import static io.hydrion.config.Directives.LOGFILE_FORMAT;
import static io.hydrion.config.Directives.LOGFILE_MAX_AGE;
import static io.hydrion.config.Directives.LOGFILE_MAX_FILES;
import static io.hydrion.config.Directives.LOGFILE_MAX_SIZE;
import static io.hydrion.config.Directives.LOGLEVEL;
import static java.nio.file.LinkOption.NOFOLLOW_LINKS;

import io.hydrion.config.Config;
import io.hydrion.config.Settings;
import io.hydrion.config.value.LogFormat;
import io.hydrion.config.value.LogLevel;
import io.hydrion.security.audit.LogTags;
import io.hydrion.util.text.Printable;
import io.hydrion.util.text.UserData;
import io.hydrion.util.time.Clock;
import java.nio.file.Files;
import java.nio.file.Path;
import java.util.Arrays;
import java.util.List;
import org.apache.logging.log4j.Level;
import org.apache.logging.log4j.core.Appender;
import org.apache.logging.log4j.core.Filter;
import org.apache.logging.log4j.core.LogEvent;
import org.apache.logging.log4j.core.appender.ConsoleAppender;
import org.apache.logging.log4j.core.appender.RollingFileAppender;
import org.apache.logging.log4j.core.appender.rewrite.RewriteAppender;
import org.apache.logging.log4j.core.appender.rewrite.RewritePolicy;
import org.apache.logging.log4j.core.config.AppenderRef;
import org.apache.logging.log4j.core.config.Configuration;
import org.apache.logging.log4j.core.config.Configurator;
import org.apache.logging.log4j.core.config.builder.api.AppenderComponentBuilder;
import org.apache.logging.log4j.core.config.builder.api.ComponentBuilder;
import org.apache.logging.log4j.core.config.builder.api.ConfigurationBuilder;
import org.apache.logging.log4j.core.config.builder.api.ConfigurationBuilderFactory;
import org.apache.logging.log4j.core.config.builder.api.LayoutComponentBuilder;
import org.apache.logging.log4j.core.config.builder.impl.BuiltConfiguration;
import org.apache.logging.log4j.core.filter.AbstractFilter;
import org.apache.logging.log4j.core.filter.CompositeFilter;
import org.apache.logging.log4j.core.impl.ContextDataFactory;
import org.apache.logging.log4j.core.impl.Log4jLogEvent;
import org.apache.logging.log4j.message.Message;
import org.apache.logging.log4j.message.ParameterizedMessage;
import org.apache.logging.log4j.message.SimpleMessage;
import org.apache.logging.log4j.util.StringMap;
import org.jspecify.annotations.Nullable;

/**
 * Configures the process's log by loglevel, logfile-format and logfile, for a server that has the
 * process to itself.
 */
public final class ServerLog {
  private static final int QUEUE_LENGTH = 8192;
  private static final int CAUSES_MAX = 8;

  /** The property that says which role the server has: M for a primary, S for a replica. */
  private static final String ROLE = "hydrion.role";

  /**
   * The log pattern for a message on one line, with its stack trace indented. Both may quote client
   * input, which must not be able to forge a log entry. The layout must not append the stack trace
   * again.
   */
  private static final String MESSAGE =
      "%replace{%m}{"
          + Printable.CONTROL
          + "}{?}%notEmpty{ [request=%X{http.request.id}]}"
          + "%notEmpty{ [trace=%X{trace.id}]}%n"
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

  private static final String OWN = "io.hydrion";

  /**
   * The logger names of verbose libraries (Ratis and ScaleCube), which log only errors unless
   * loglevel is debug.
   */
  private static final List<String> TALKATIVE = List.of("org.apache.ratis", "io.scalecube");

  /** Drops what the throw-away server of the warm-up logs. */
  private static final class WarmUpFilter extends AbstractFilter {
    @Override
    public Result filter(LogEvent event) {
      return WarmUp.ownsCurrentThread() ? Result.DENY : Result.NEUTRAL;
    }
  }

  private ServerLog() {}

  /** Starts logging. */
  public static void start(Settings settings) {
    ConfigurationBuilder<BuiltConfiguration> builder =
        ConfigurationBuilderFactory.newConfigurationBuilder();
    builder.setStatusLevel(Level.ERROR);
    builder.setShutdownHook("disable");
    builder.add(sink(builder, settings).add(layout(builder, settings.get(LOGFILE_FORMAT))));
    builder.add(
        builder
            .newAppender("async", "Async")
            .addAttribute("bufferSize", QUEUE_LENGTH)
            .addComponent(builder.newAppenderRef("sink")));
    if (settings.get(LOGLEVEL) != LogLevel.DEBUG && settings.get(LOGLEVEL) != LogLevel.NOTHING) {
      TALKATIVE.forEach(library -> builder.add(builder.newLogger(library, Level.ERROR)));
    }
    builder.add(
        builder
            .newRootLogger(libraryLevel(settings.get(LOGLEVEL)))
            .add(builder.newAppenderRef("async")));
    builder.add(builder.newLogger(OWN, level(settings.get(LOGLEVEL))));
    Configuration config = builder.build();
    Configurator.reconfigure(config);
    if (config.getAppender("sink") instanceof RollingFileAppender file) {
      file.getManager()
          .setTriggeringPolicy(
              new LogRotationPolicy(
                  settings.get(LOGFILE_MAX_SIZE), settings.get(LOGFILE_MAX_AGE) * 1000L));
    }
    tagWithClients(config, settings);
  }

  private static AppenderComponentBuilder sink(ConfigurationBuilder<?> builder, Settings settings) {
    if (settings.get(LOGFILE).isEmpty()) {
      return builder
          .newAppender("sink", "Console")
          .addAttribute("target", ConsoleAppender.Target.SYSTEM_OUT);
    }
    Path file = settings.resolveExternal(settings.get(LOGFILE));
    if (Files.exists(file, NOFOLLOW_LINKS) && !Files.isRegularFile(file, NOFOLLOW_LINKS)) {
      // Do not rotate a log file that is not a regular file, such as /dev/stdout, because rotation
      // would rename it.
      return builder.newAppender("sink", "File").addAttribute("fileName", file.toString());
    }
    return builder
        .newAppender("sink", "RollingFile")
        .addAttribute("fileName", file.toString())
        .addAttribute("filePattern", file.toString().replace("%", "%%") + ".%i")
        .addComponent(builder.newComponent("NoOpTriggeringPolicy"))
        .addComponent(
            builder
                .newComponent("DefaultRolloverStrategy")
                .addAttribute("fileIndex", "min")
                .addAttribute("max", settings.get(LOGFILE_MAX_FILES).intValue()));
  }

  private static LayoutComponentBuilder layout(ConfigurationBuilder<?> builder, LogFormat format) {
    return switch (format) {
      case PLAIN ->
          builder
              .newLayout("PatternLayout")
              .addAttribute("pattern", PATTERN)
              .addAttribute("alwaysWriteExceptions", false);
      case ECS ->
          builder
              .newLayout("JsonTemplateLayout")
              .addAttribute("eventTemplateUri", "classpath:EcsLayout.json")
              .addComponent(field(builder, "service.name", "\"hydrion\""))
              .addComponent(field(builder, "process.pid", "" + ProcessHandle.current().pid()));
    };
  }

  private static ComponentBuilder<?> field(
      ConfigurationBuilder<?> builder, String name, String json) {
    return builder
        .newComponent("EventTemplateAdditionalField")
        .addAttribute("key", name)
        .addAttribute("value", json)
        .addAttribute("format", "JSON");
  }

  /**
   * Tags each log event with the current thread's client, before the event is handed to the
   * asynchronous appender.
   */
  private static void tagWithClients(Configuration config, Settings settings) {
    AppenderRef[] next = {AppenderRef.createAppenderRef("async", null, null)};
    Filter[] filters = {new WarmUpFilter(), new RepeatedFaultFilter(Clock.system())};
    Filter wanted = CompositeFilter.createFilters(filters);
    RewritePolicy policy =
        event -> tag(settings.get(HIDE_USER_DATA_FROM_LOG) ? withoutUserData(event) : event);
    Appender tagging =
        RewriteAppender.createAppender("tagging", "true", next, config, policy, wanted);
    tagging.start();
    config.addAppender(tagging);
    config.getRootLogger().removeAppender("async");
    config.getRootLogger().addAppender(tagging, null, null);
  }

  private static LogEvent tag(LogEvent event) {
    StringMap fields = ContextDataFactory.createContextData();
    LogTags.describe(fields::putValue);
    return fields.isEmpty()
        ? event
        : new Log4jLogEvent.Builder(event).setContextData(fields).build();
  }

  // Log4j has no other way than getFormat to get the pattern of an arbitrary message.
  @SuppressWarnings("deprecation")
  private static LogEvent withoutUserData(LogEvent event) {
    if (Config.class.getName().equals(event.getLoggerName())) {
      // Configuration warnings need no redaction, because they quote only directive names.
      return event;
    }
    Message message = event.getMessage();
    String text = message.getFormattedMessage();
    Object[] parameters = message.getParameters();
    if (parameters != null && Arrays.stream(parameters).anyMatch(UserData.class::isInstance)) {
      text =
          ParameterizedMessage.format(
              message.getFormat(),
              Arrays.stream(parameters).map(p -> p instanceof UserData ? "..." : p).toArray());
    }
    return new Log4jLogEvent.Builder(event)
        .setMessage(new SimpleMessage(Printable.withoutQuotes(text)))
        .setThrown(withoutMessages(event.getThrown(), CAUSES_MAX))
        .build();
  }

  /** Copies an exception and its causes with class names and stack traces, but without messages. */
  private static @Nullable Throwable withoutMessages(@Nullable Throwable thrown, int causes) {
    if (thrown == null || causes < 0) {
      return null;
    }
    Throwable bare =
        new Throwable(thrown.getClass().getName(), withoutMessages(thrown.getCause(), causes - 1));
    bare.setStackTrace(thrown.getStackTrace());
    return bare;
  }

  /** Sets the role shown in subsequent log lines. */
  public static void setReplica(boolean isReplica) {
    System.setProperty(ROLE, isReplica ? "S" : "M");
  }

  /** Changes the level while the server runs. */
  public static void setLevel(LogLevel level) {
    Configurator.setRootLevel(libraryLevel(level));
    Configurator.setLevel(OWN, level(level));
  }

  /**
   * Returns the log level for libraries, which is never below INFO, because their debug output
   * contains passwords and data.
   */
  private static Level libraryLevel(LogLevel level) {
    return level(level).isMoreSpecificThan(Level.INFO) ? level(level) : Level.INFO;
  }

  private static Level level(LogLevel level) {
    return switch (level) {
      case DEBUG -> Level.TRACE;
      case VERBOSE -> Level.DEBUG;
      case NOTICE -> Level.INFO;
      case WARNING -> Level.WARN;
      case ERROR -> Level.ERROR;
      case NOTHING -> Level.OFF;
    };
  }
}
