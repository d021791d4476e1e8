/**
 * The HTTP port: connections, authentication, and the {@code Exchange} in which a request runs
 * commands. {@code HttpGateway} starts and stops it. A connection, its sessions and its requests
 * belong to the event loop that reads it.
 */
@NullMarked
package io.hydrion.server.http;

import org.jspecify.annotations.NullMarked;
