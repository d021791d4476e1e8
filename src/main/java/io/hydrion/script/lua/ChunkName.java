package io.hydrion.script.lua;

/**
 * The name of a program.
 *
 * @param given the name that it was loaded with: {@code @name}, {@code =name}, or its source text
 * @param shown the form shown in messages
 */
public record ChunkName(String given, String shown) {
  /** The maximum length of a name in a message, including its delimiters. */
  private static final int SHOWN_MAX = 60;

  public static ChunkName of(String given) {
    return new ChunkName(given, show(given));
  }

  /**
   * Returns a Lua chunk's name for messages: {@code =name} or {@code @file} without the prefix,
   * otherwise the first line of the source.
   */
  private static String show(String name) {
    if (name.startsWith("=")) {
      return name.substring(1, Math.min(name.length(), SHOWN_MAX));
    } else if (name.startsWith("@")) {
      int space = SHOWN_MAX - " '...' ".length() - 1;
      String file = name.substring(1);
      return file.length() > space ? "..." + file.substring(file.length() - space) : file;
    }
    int space = SHOWN_MAX - " [string \"...\"] ".length() - 1;
    int end = 0;
    while (end < name.length() && name.charAt(end) != '\n' && name.charAt(end) != '\r') {
      end++;
    }
    int shown = Math.min(end, space);
    String rest = shown < name.length() ? "..." : "";
    return "[string \"" + name.substring(0, shown) + rest + "\"]";
  }

  @Override
  public String toString() {
    return shown;
  }
}
