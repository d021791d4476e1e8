package io.hydrion.config;

import java.util.Set;
import org.jspecify.annotations.Nullable;

/**
 * Validators for string settings. Each returns Redis's error message, or null if the value is
 * valid.
 */
final class Checks {
  private static final String BAD_TEMPLATE =
      "template format is invalid or contains unknown variables";
  private static final int HOSTNAME_MAX = 255;
  private static final String NODENAME_FORBIDDEN = "!#$%&()*+:;<>?@[]^{|}~";

  /** Variables of a process title that always have a value, and those that may be empty. */
  private static final Set<String> TITLE_FULL =
      Set.of("listen-addr", "config-file", "port", "tls-port");

  private static final Set<String> TITLE_MAYBE_EMPTY = Set.of("title", "server-mode", "unixsocket");

  private Checks() {}

  static @Nullable String none(String text) {
    return null;
  }

  /**
   * Limits the length of a zone name, because every cluster node stores the zones of all others.
   */
  static @Nullable String zone(String text) {
    return text.length() > HOSTNAME_MAX ? "Zones must be less than 256 characters" : null;
  }

  static @Nullable String clusterName(String text) {
    return text.matches("[A-Za-z0-9._/-]{0,128}")
        ? null
        : "A cluster's name has up to 128 letters, digits, dots, dashes, underscores and slashes";
  }

  static @Nullable String fraction(String text) {
    try {
      double value = Double.parseDouble(text);
      return value > 0 && value < 1 ? null : "argument must be above 0 and below 1";
    } catch (NumberFormatException e) {
      return "argument must be a number";
    }
  }

  static @Nullable String magnitude(String text) {
    try {
      double value = Double.parseDouble(text);
      return value >= 0 && Double.isFinite(value) ? null : "argument must be 0 or more";
    } catch (NumberFormatException e) {
      return "argument must be a number";
    }
  }

  /** Accepts only C and POSIX locales, because strings are always compared bytewise. */
  static @Nullable String locale(String text) {
    return Set.of("", "C", "POSIX", "C.UTF-8", "C.utf8").contains(text)
        ? null
        : "Invalid locale name";
  }

  static @Nullable String dbfilename(String text) {
    return isBaseName(text) ? null : "dbfilename can't be a path, just a filename";
  }

  static @Nullable String appendfilename(String text) {
    if (text.isEmpty()) {
      return "appendfilename can't be empty";
    }
    return isBaseName(text) ? null : "appendfilename can't be a path, just a filename";
  }

  static @Nullable String appenddirname(String text) {
    if (text.isEmpty()) {
      return "appenddirname can't be empty";
    }
    return isBaseName(text) ? null : "appenddirname can't be a path, just a dirname";
  }

  private static boolean isBaseName(String text) {
    return text.indexOf('/') < 0 && text.indexOf('\\') < 0;
  }

  static @Nullable String hostname(String text) {
    if (text.length() > HOSTNAME_MAX) {
      return "Hostnames must be less than 256 characters";
    }
    for (int i = 0; i < text.length(); i++) {
      char c = text.charAt(i);
      if (!isAlphanumeric(c) && c != '-' && c != '.') {
        return "Hostnames may only contain alphanumeric characters, hyphens or dots";
      }
    }
    return null;
  }

  static @Nullable String nodename(String text) {
    for (int i = 0; i < text.length(); i++) {
      if (NODENAME_FORBIDDEN.indexOf(text.charAt(i)) >= 0) {
        return "Announced human node name contained invalid character";
      }
    }
    return null;
  }

  /**
   * Validates the Sentinel primary name. It must not contain spaces or commas, which separate
   * fields in Sentinel's events and INFO.
   */
  static @Nullable String primaryName(String text) {
    return text.matches("[\\w.:-]{1,128}")
        ? null
        : "The name must have 1 to 128 letters, digits, dots, colons, hyphens or underscores";
  }

  /**
   * Validates a process title template. It may contain known variables in braces and doubled braces
   * as literals, and must not expand to nothing when all optional variables are empty.
   */
  static @Nullable String titleTemplate(String text) {
    StringBuilder title = new StringBuilder();
    int at = 0;
    while (at < text.length()) {
      int brace = text.indexOf('{', at);
      title.append(text, at, brace < 0 ? text.length() : brace);
      if (brace < 0) {
        break;
      }
      int end = text.indexOf('}', brace);
      if (text.startsWith("{", brace + 1)) {
        title.append('{');
        end = brace + 1;
      } else if (end < 0 || !appendVariable(text.substring(brace + 1, end), title)) {
        return BAD_TEMPLATE;
      }
      at = end + 1;
    }
    return title.toString().replace(" ", "").isEmpty() ? BAD_TEMPLATE : null;
  }

  private static boolean appendVariable(String name, StringBuilder title) {
    if (TITLE_FULL.contains(name)) {
      title.append(name);
      return true;
    }
    return TITLE_MAYBE_EMPTY.contains(name);
  }

  private static boolean isAlphanumeric(char c) {
    return (c >= 'a' && c <= 'z') || (c >= 'A' && c <= 'Z') || (c >= '0' && c <= '9');
  }
}
