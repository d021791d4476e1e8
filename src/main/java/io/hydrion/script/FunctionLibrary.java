package io.hydrion.script;

import io.hydrion.script.lua.LuaFunction;
import java.security.MessageDigest;
import java.security.NoSuchAlgorithmException;
import java.util.HexFormat;
import java.util.Map;
import java.util.Set;
import org.jspecify.annotations.Nullable;

/**
 * A library of functions loaded by FUNCTION LOAD.
 *
 * @param code its source, including the first line that names it
 * @param digest see {@link #digestOf}
 * @param functions by name, in the order in which they were registered
 */
public record FunctionLibrary(
    String name, byte[] code, String digest, Map<String, Function> functions, long memory) {
  /** Returns the SHA-256 of a library's code, in hexadecimal. */
  public static String digestOf(byte[] code) {
    try {
      return HexFormat.of().formatHex(MessageDigest.getInstance("SHA-256").digest(code));
    } catch (NoSuchAlgorithmException e) {
      throw new IllegalStateException("every Java platform has SHA-256", e);
    }
  }

  /**
   * A function that FCALL runs.
   *
   * @param isBounded whether its whole library is proven to have a {@linkplain
   *     ScriptTraits#isBounded bounded running time}
   * @param owner the identity under which the data of its library is counted
   */
  public record Function(
      String name,
      LuaFunction callback,
      @Nullable String description,
      Set<ScriptFlag> flags,
      boolean isBounded,
      Object owner) {}
}
