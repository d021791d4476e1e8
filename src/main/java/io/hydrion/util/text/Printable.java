package io.hydrion.util.text;

import java.util.regex.Pattern;

/** Keeps a peer's text from forging lines and fields in reports and logs. */
public final class Printable {
  /** A regular expression for what ends a line for some reader, or controls a terminal. */
  public static final String CONTROL = "[\\p{Cc}\\p{Zl}\\p{Zp}&&[^\\t]]";

  private static final Pattern CONTROLS = Pattern.compile(CONTROL);
  private static final Pattern NOT_OF_HOST = Pattern.compile("[^\\w.:%\\[\\]-]");
  private static final Pattern QUOTED = Pattern.compile("(?s)(?<!\\w)'.*'");
  private static final Pattern DIRECTORY = Pattern.compile("(?<!\\S)\\.?/\\S*/");

  private Printable() {}

  /** A text as one line, with a question mark for each control character. */
  public static String line(String text) {
    return CONTROLS.matcher(text).replaceAll("?");
  }

  /** An error without what it quotes, which may be a key, a value or a password. */
  public static String withoutQuotes(String error) {
    return QUOTED.matcher(error).replaceAll("'...'");
  }

  /** A message for a client, with the names of files but not of their directories. */
  public static String withoutDirectories(String message) {
    return DIRECTORY.matcher(message).replaceAll("");
  }

  /** The part of a text that C sees: all before its first zero byte. */
  public static String upToZero(String text) {
    int zero = text.indexOf('\0');
    return zero < 0 ? text : text.substring(0, zero);
  }

  /** At most so many characters of a text, followed by three dots if it has more. */
  public static String abbreviate(String text, int lengthMax) {
    return text.length() <= lengthMax ? text : text.substring(0, lengthMax) + "...";
  }

  /** A host name or IP address, with a question mark for each character that none has. */
  public static String host(String text) {
    return NOT_OF_HOST.matcher(text).replaceAll("?");
  }
}
