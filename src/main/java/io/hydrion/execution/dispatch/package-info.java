/**
 * The way of a client's command to the executor: {@code Dispatcher} takes the commands of one read
 * through the {@code CommandPreconditions}, on the thread that read them.
 */
@NullMarked
package io.hydrion.execution.dispatch;

import org.jspecify.annotations.NullMarked;
