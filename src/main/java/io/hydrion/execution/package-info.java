/**
 * Runs commands. {@link io.hydrion.execution.CommandExecutor} is the only way to run a command or
 * to change keys; the comment at its top lists the steps. {@code Dispatcher} checks the commands
 * that a client sends and passes them on to it. A {@link io.hydrion.execution.CommandDefinition}
 * connects a command to its handler, and a {@link io.hydrion.execution.Request} is what the handler
 * gets to see.
 *
 * <p>A command runs on the I/O thread that read it, unless it may take long. State that belongs to
 * one thread is in its {@link io.hydrion.execution.Worker}; state that all threads share is in the
 * {@link io.hydrion.execution.ServerContext}. Keys are guarded by the locks of their shards.
 */
@NullMarked
package io.hydrion.execution;

import org.jspecify.annotations.NullMarked;
