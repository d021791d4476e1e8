/**
 * The network server: listeners, connections, and the event loops that run commands. A connection
 * and its session belong to one event loop, and each loop has one {@link
 * io.hydrion.execution.Worker}.
 *
 * <p>In each cycle, a loop reads its ready sockets into an {@link
 * io.hydrion.execution.dispatch.InputBatch}, runs it, and sends the replies; {@code LoopContext}
 * has those steps. {@code Connection} has a client's logic for all transports. On plain epoll
 * sockets, {@code DirectSocket} and {@code SharedBuffers} move short requests and replies past the
 * channel.
 */
@NullMarked
package io.hydrion.server.resp;

import org.jspecify.annotations.NullMarked;
