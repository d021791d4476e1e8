/**
 * Lua 5.1 in pure Java; it knows nothing about Redis. A {@link io.hydrion.script.lua.LuaState} runs
 * programs. Values are plain objects:
 *
 * <table>
 * <caption>Lua's types</caption>
 * <tr><td>nil</td><td>{@code null}</td></tr>
 * <tr><td>boolean</td><td>{@link java.lang.Boolean}, only its two constants</td></tr>
 * <tr><td>number</td><td>{@link java.lang.Double}, no other number class</td></tr>
 * <tr><td>string</td><td>{@link io.hydrion.script.lua.LuaString}</td></tr>
 * <tr><td>table</td><td>{@link io.hydrion.script.lua.LuaTable}</td></tr>
 * <tr><td>function</td><td>{@link io.hydrion.script.lua.LuaFunction}</td></tr>
 * <tr><td>thread</td><td>{@link io.hydrion.script.lua.Coroutine}</td></tr>
 * <tr><td>userdata</td><td>{@link io.hydrion.script.lua.LuaUserdata}</td></tr>
 * </table>
 *
 * <p>Differences from the reference implementation: weak tables keep their contents, {@code __gc}
 * is never called, precompiled programs are refused, and {@code getfenv} and {@code setfenv} accept
 * only functions and the levels 0 and 1. {@code error} adds no position for a level beyond the
 * {@code pcall} that catches it.
 *
 * <p>One thread at a time uses a state and everything that belongs to it; only {@link
 * io.hydrion.script.lua.LuaState#interrupt} may be called from another thread. Strings, library
 * functions and parsed programs are immutable, so several states can share them.
 */
@NullMarked
package io.hydrion.script.lua;

import org.jspecify.annotations.NullMarked;
