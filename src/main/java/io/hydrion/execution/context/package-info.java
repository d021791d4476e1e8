/**
 * The three views that a module has of its server: {@code ServerEnvironment}, {@code ServerData}
 * and {@code ClientControls}. {@code ServerContext} combines them. Thread-safe.
 */
@NullMarked
package io.hydrion.execution.context;

import org.jspecify.annotations.NullMarked;
