/**
 * The command-line programs. {@code Main} runs the server or one of the tools on the calling
 * thread.
 */
@NullMarked
package io.hydrion.cli;

import org.jspecify.annotations.NullMarked;
