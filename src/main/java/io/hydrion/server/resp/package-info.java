/**
 * The network server: listeners, connections, and the event loops that run commands. A connection
 * and its session belong to one event loop, and each loop has one {@link
 * io.hydrion.execution.Worker}.
 */
@NullMarked
package io.hydrion.server.resp;

import org.jspecify.annotations.NullMarked;
