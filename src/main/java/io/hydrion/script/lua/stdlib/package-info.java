/**
 * Lua's standard libraries: base, coroutine, string, table, math and os. Their functions work on
 * the state that calls them.
 */
@NullMarked
package io.hydrion.script.lua.stdlib;

import org.jspecify.annotations.NullMarked;
