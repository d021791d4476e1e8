/**
 * Everything that depends on the internals of Vert.x, which can change in any release. No other
 * package may use them. After an upgrade, start with {@code VertxInternalsTest}.
 */
@NullMarked
package io.hydrion.server.vertx;

import org.jspecify.annotations.NullMarked;
