/**
 * What all transports share: the {@code Backend} that admits clients and runs their commands, and
 * {@code LocalConnection} for clients without a RESP socket.
 */
@NullMarked
package io.hydrion.server;

import org.jspecify.annotations.NullMarked;
