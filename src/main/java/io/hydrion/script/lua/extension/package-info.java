/**
 * The libraries that Redis adds to Lua: bit, cjson, cmsgpack and struct. Their functions work on
 * the state that calls them.
 */
@NullMarked
package io.hydrion.script.lua.extension;

import org.jspecify.annotations.NullMarked;
