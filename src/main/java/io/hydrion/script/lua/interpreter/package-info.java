/** Runs Lua functions on trees of nodes until they are hot. Nodes may be shared by threads. */
@NullMarked
package io.hydrion.script.lua.interpreter;

import org.jspecify.annotations.NullMarked;
