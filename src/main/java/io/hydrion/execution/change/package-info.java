/**
 * Key change notifications. Each worker collects the changes of its command in {@code
 * PendingChanges}, and passes them to the {@code KeyListeners}, such as {@code Watches}, before it
 * releases the keys' locks. {@code PostCommandTasks} holds the work that must wait until the locks
 * are released, such as keyspace notifications.
 */
@NullMarked
package io.hydrion.execution.change;

import org.jspecify.annotations.NullMarked;
