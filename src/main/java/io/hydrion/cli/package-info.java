/**
 * The programs of the launcher. {@code Main} runs the server or one of the tools, each on the
 * thread that calls it.
 */
@NullMarked
package io.hydrion.cli;

import org.jspecify.annotations.NullMarked;
