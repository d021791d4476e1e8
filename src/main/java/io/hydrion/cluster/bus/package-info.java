/** The cluster bus: one authenticated port for all messages between nodes. Thread-safe. */
@NullMarked
package io.hydrion.cluster.bus;

import org.jspecify.annotations.NullMarked;
