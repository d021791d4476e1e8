/**
 * Compiles hot Lua functions to JVM bytecode, on a thread of its own. The compiler needs Java 25,
 * and is in {@code src/main/java25}.
 */
@NullMarked
package io.hydrion.script.lua.jit;

import org.jspecify.annotations.NullMarked;
