/**
 * Passes client commands to the executor. {@code Dispatcher} takes the commands from one socket
 * read through the {@code CommandPreconditions}, on the thread that read them.
 */
@NullMarked
package io.hydrion.execution.dispatch;

import org.jspecify.annotations.NullMarked;
