package io.hydrion.script;

import io.hydrion.protocol.spec.CommandTable;
import io.hydrion.script.lua.parser.Chunk;

/**
 * What a script's source says about every run. False means not proven.
 *
 * <p>The analysis assumes that no script can change the Redis globals. {@code isBounded} is an
 * estimate, which only chooses the thread.
 *
 * @param keepsToKeys whether the commands that the script runs touch only keys in KEYS, in any
 *     database
 * @param isBounded whether the script calls only a few commands, and itself ends after a number of
 *     steps that is roughly proportional to the size of its source and data
 * @param avoidsLinks whether none of its commands follows the links of a value to other keys
 * @param loopsOverArguments whether the script is bounded only for calls with few keys and
 *     arguments
 */
public record ScriptTraits(
    boolean keepsToKeys, boolean isBounded, boolean avoidsLinks, boolean loopsOverArguments) {
  /**
   * Analyses a script, in time proportional to its length.
   *
   * @param commands supplies the key positions of commands
   */
  public static ScriptTraits of(Chunk chunk, CommandTable commands) {
    return new ScriptAnalysis(commands, chunk.syntax()).traits();
  }
}
