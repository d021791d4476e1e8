/**
 * What restricts the commands of all clients at the moment: {@code ServerFlags} and {@code Pause}.
 * Thread-safe.
 */
@NullMarked
package io.hydrion.execution.state;

import org.jspecify.annotations.NullMarked;
