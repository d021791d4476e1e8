/**
 * The stream of key changes. Each worker collects the changes of its command in {@code
 * PendingChanges}, and passes them to the {@code KeyListeners} before it releases the keys' locks.
 * {@code Watches} is one of those. {@code PostCommandTasks} has what must wait until the locks are
 * released, such as keyspace notifications.
 */
@NullMarked
package io.hydrion.execution.change;

import org.jspecify.annotations.NullMarked;
