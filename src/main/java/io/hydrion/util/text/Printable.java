package io.hydrion.util.text;

import java.util.regex.Pattern;

/** Keeps a peer's text from forging lines and fields in reports and logs. */
public final class Printable {
  /**
   * A regular expression that matches line terminators and terminal control characters, except tab.
   */
  public static final String CONTROL = "[\\p{Cc}\\p{Zl}\\p{Zp}&&[^\\t]]";

  private static final Pattern CONTROLS = Pattern.compile(CONTROL);
  private static final Pattern NOT_OF_HOST = Pattern.compile("[^\\w.:%\\[\\]-]");
  private static final Pattern QUOTED = Pattern.compile("(?s)(?<!\\w)'.*'");
  private static final Pattern DIRECTORY = Pattern.compile("(?<!\\S)\\.?/\\S*/");

  private Printable() {}

  /**
   * A text as one line, with a question mark for each line separator and control character except
   * tab.
   */
  public static String line(String text) {
    return CONTROLS.matcher(text).replaceAll("?");
  }

  /** Redacts the quoted part of an error message, which may be a key, a value or a password. */
  public static String withoutQuotes(String error) {
    return QUOTED.matcher(error).replaceAll("'...'");
  }

  /** Strips the directories from file paths in a message that is sent to a client. */
  public static String withoutDirectories(String message) {
    return DIRECTORY.matcher(message).replaceAll("");
  }

  /** Truncates a text at its first zero byte, as C string functions would. */
  public static String upToZero(String text) {
    int zero = text.indexOf('\0');
    return zero < 0 ? text : text.substring(0, zero);
  }

  /** Truncates a text to {@code lengthMax} characters, appending "..." if it was longer. */
  public static String abbreviate(String text, int lengthMax) {
    return text.length() <= lengthMax ? text : text.substring(0, lengthMax) + "...";
  }

  /**
   * Sanitizes a host name or IP address by replacing each invalid character with a question mark.
   */
  public static String host(String text) {
    return NOT_OF_HOST.matcher(text).replaceAll("?");
  }
}
