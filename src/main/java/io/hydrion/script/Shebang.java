package io.hydrion.script;

import io.hydrion.util.Bytes;
import io.hydrion.util.text.QuotedWords;
import java.util.Arrays;
import java.util.EnumSet;
import java.util.List;
import java.util.Set;
import org.jspecify.annotations.Nullable;

/**
 * The first line of a script, {@code #!lua flags=no-writes}, or of a library, {@code #!lua
 * name=mylib}.
 *
 * @param length its length in bytes, without the line break
 * @param flags the script's flags; null if there is no such line, in which case the script may do
 *     anything that was allowed before flags existed
 * @param name the name of a library, else empty
 * @param engine the language of a library, else empty
 */
record Shebang(int length, @Nullable Set<ScriptFlag> flags, String name, String engine) {
  private static final Shebang NONE = new Shebang(0, null, "", "");

  /** Parses a script's optional shebang line. */
  static Shebang ofScript(byte[] body) throws InvalidScriptException {
    if (!begins(body)) {
      return NONE;
    }
    int end = Bytes.indexOf(body, 0, body.length, '\n');
    if (end < 0) {
      throw new InvalidScriptException("Invalid script shebang");
    }
    List<String> words = words(body, end);
    if (words.isEmpty()) {
      throw new InvalidScriptException("Invalid engine in script shebang");
    }
    if (!words.getFirst().equals("#!lua")) {
      throw new InvalidScriptException("Unexpected engine in script shebang: " + words.getFirst());
    }
    Set<ScriptFlag> flags = EnumSet.noneOf(ScriptFlag.class);
    for (String word : words.subList(1, words.size())) {
      if (!word.startsWith("flags=")) {
        throw new InvalidScriptException("Unknown lua shebang option: " + word);
      }
      for (String name : word.substring("flags=".length()).split(",", -1)) {
        ScriptFlag flag = ScriptFlag.of(name);
        if (flag != null) {
          flags.add(flag);
        } else if (!name.isEmpty() || word.length() > "flags=".length()) {
          throw new InvalidScriptException("Unexpected flag in script shebang: " + name);
        }
      }
    }
    return new Shebang(end, flags, "", "");
  }

  /** Parses a function library's mandatory shebang line. */
  static Shebang ofLibrary(byte[] code) throws InvalidScriptException {
    if (!begins(code)) {
      throw new InvalidScriptException("Missing library metadata");
    }
    int end = Bytes.indexOf(code, 0, code.length, '\n');
    List<String> words = end < 0 ? List.of() : words(code, end);
    if (words.isEmpty()) {
      throw new InvalidScriptException("Invalid library metadata");
    }
    String name = null;
    for (String word : words.subList(1, words.size())) {
      if (!Bytes.lower(word).startsWith("name=")) {
        throw new InvalidScriptException("Invalid metadata value given: " + word);
      }
      if (name != null) {
        throw new InvalidScriptException(
            "Invalid metadata value, name argument was given multiple times");
      }
      name = word.substring("name=".length());
    }
    if (name == null) {
      throw new InvalidScriptException("Library name was not given");
    }
    return new Shebang(end, null, name, words.getFirst().substring(2));
  }

  private static boolean begins(byte[] text) {
    return text.length > 1 && text[0] == '#' && text[1] == '!';
  }

  /**
   * Splits the line into words, quoted as in Redis inline commands; empty if a quote is unclosed.
   */
  private static List<String> words(byte[] text, int end) {
    List<String> words = QuotedWords.split(Bytes.string(text, 0, end));
    return words == null ? List.of() : words;
  }

  /** Returns the source after the shebang line. The line break is kept to preserve line numbers. */
  byte[] rest(byte[] text) {
    return length == 0 ? text : Arrays.copyOfRange(text, length, text.length);
  }
}
