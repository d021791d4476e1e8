/**
 * Runs Lua scripts and functions for EVAL, FCALL and the commands that manage them. {@link
 * io.hydrion.script.Scripts} is the entry point.
 *
 * <p>A script runs in a {@code LuaHost}, a Lua state that one thread uses at a time, and under the
 * locks of the keys that its call declares, or of all shards if it may use others. The commands
 * that it calls go through the execution core, and all their effects become one record in the
 * journal.
 */
@NullMarked
package io.hydrion.script;

import org.jspecify.annotations.NullMarked;
