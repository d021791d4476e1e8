package io.hydrion.config;

import io.hydrion.util.Bytes;
import io.hydrion.util.text.Spelling;
import java.util.ArrayList;
import java.util.List;
import java.util.Map;
import java.util.Set;
import java.util.TreeMap;
import java.util.function.Consumer;
import java.util.regex.Pattern;
import org.jspecify.annotations.Nullable;

/**
 * Directives in environment variables: {@code HYDRION_MAXMEMORY_POLICY=allkeys-lru}. A variable
 * contains all arguments of a directive, in the syntax of redis.conf; for a directive that may be
 * repeated, it has one statement per line. A password may also come from a file; see {@link
 * Secrets}.
 */
final class EnvironmentParser {
  static final String SOURCE = "environment";

  private static final String PREFIX = "HYDRION_";

  /** Hyperion's name for {@code HYDRION_CLUSTER_FILE}, which overrides it. */
  private static final String CLUSTER_FILE = "HyperionPathConfig";

  /** Variables used by the launcher. */
  private static final Set<String> RESERVED =
      Set.of("CLASSPATH", "HOME", "JAVA", "JAVA_HOME", "JAVA_OPTS");

  /**
   * Variables that Kubernetes and Docker links set for a service named hydrion or
   * hydrion-something.
   */
  private static final Pattern INJECTED =
      Pattern.compile("(.*_)?(SERVICE_(HOST|PORT.*)|PORT_[0-9]+_(TCP|UDP|SCTP).*)|ENV_.*|NAME");

  private EnvironmentParser() {}

  /**
   * Converts each HYDRION_ environment variable to a statement for the consumer.
   *
   * @param warn receives a message about each ignored variable
   */
  static void forEach(
      Map<String, String> variables, Consumer<SourceLine> consumer, Consumer<String> warn) {
    String clusterFile = variables.getOrDefault(CLUSTER_FILE, "");
    if (!clusterFile.isEmpty()) {
      read(CLUSTER_FILE, Directives.CLUSTER_FILE, clusterFile, consumer);
    }
    for (Map.Entry<String, String> variable : new TreeMap<>(variables).entrySet()) {
      String key = variable.getKey();
      if (!key.startsWith(PREFIX) || isForeign(key.substring(PREFIX.length()))) {
        continue;
      }
      Directive<?> directive = directiveOf(key);
      if (isServiceAddress(key, variable.getValue())) {
        if (directive != null) {
          warn.accept("Environment variable " + key + " is a service's address and is ignored");
        }
      } else if (directive == null) {
        if (!readSecret(key, variables, consumer)) {
          warn.accept(
              "Environment variable "
                  + key
                  + " names no directive and is ignored"
                  + suggestion(key));
        }
      } else {
        read(key, directive, variable.getValue(), consumer);
      }
    }
  }

  /** Applies a variable such as HYDRION_REQUIREPASS_FILE. Returns false for any other kind. */
  private static boolean readSecret(
      String key, Map<String, String> variables, Consumer<SourceLine> consumer) {
    String name = key.replaceFirst(Secrets.FILE_SUFFIX + "$", "");
    Directive<?> directive = name.startsWith(PREFIX) ? directiveOf(name) : null;
    if (directive == null || !directive.sensitive()) {
      return false;
    }
    String secret = Secrets.get(variables, name);
    if (secret != null) {
      read(key, directive, secret, consumer);
    }
    return true;
  }

  private static String suggestion(String key) {
    List<String> known =
        Directive.names().stream().map(name -> Bytes.upper(name).replace('-', '_')).toList();
    return Spelling.suggestion(key.substring(PREFIX.length()), known).replace(" '", " '" + PREFIX);
  }

  private static boolean isForeign(String suffix) {
    return RESERVED.contains(suffix) || INJECTED.matcher(suffix).matches();
  }

  /** Whether a variable is like {@code HYDRION_CLUSTER_PORT=tcp://10.0.0.1:6379}. */
  private static boolean isServiceAddress(String key, String value) {
    return key.endsWith("_PORT") && value.contains("://");
  }

  private static @Nullable Directive<?> directiveOf(String key) {
    String name = Bytes.lower(key.substring(PREFIX.length()));
    Directive<?> dashed = Directive.find(name.replace('_', '-'));
    return dashed != null ? dashed : Directive.find(name);
  }

  private static void read(
      String key, Directive<?> directive, String value, Consumer<SourceLine> consumer) {
    if ((directive.sensitive() || directive == Directives.ACLFILE) && value.isEmpty()) {
      // Compose passes an unset ${VARIABLE} on as empty, which must not erase a file's passwords.
      return;
    }
    String text = directive.sensitive() ? key : key + "=" + value;
    Origin origin = new Origin(SOURCE, null, 0, text);
    if (!directive.statement()) {
      consumer.accept(new SourceLine(List.of(directive.name(), value), origin));
      return;
    }
    for (String line : value.split("\n", -1)) {
      List<String> words = SourceLine.wordsOf(line);
      if (words == null) {
        throw new ConfigException(ConfigParser.UNBALANCED, origin, directive.name());
      }
      if (!words.isEmpty()) {
        List<String> statement = new ArrayList<>(List.of(directive.name()));
        statement.addAll(words);
        consumer.accept(new SourceLine(List.copyOf(statement), origin));
      }
    }
  }
}
