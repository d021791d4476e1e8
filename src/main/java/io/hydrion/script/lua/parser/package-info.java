/** Turns Lua source into a {@code Chunk}. A parser belongs to one thread; a chunk is immutable. */
@NullMarked
package io.hydrion.script.lua.parser;

import org.jspecify.annotations.NullMarked;
