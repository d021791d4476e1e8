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
 *
 * <p>These groups of classes share one package so that a handler cannot call the steps around it:
 *
 * <ul>
 *   <li>Running a command: {@code CommandExecutor}, {@code HandlerRunner}, {@code
 *       OptimisticReader}, {@code HeldLocks} and {@code Transactions}.
 *   <li>What a handler calls: {@code Request} and its parts, {@code Database}, {@code StringValues}
 *       and {@code CollectionViews}.
 *   <li>What follows from a change: {@code KeySignals}, {@code Propagation}, {@code Effects},
 *       {@code JournalAppender} and {@code KeyspaceNotifier}.
 *   <li>Commands that wait: {@code Suspension}, {@code Blocking}, {@code BackgroundWork} and {@code
 *       LongCommands}.
 * </ul>
 */
@NullMarked
package io.hydrion.execution;

import org.jspecify.annotations.NullMarked;
