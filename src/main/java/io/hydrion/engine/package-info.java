/**
 * Wiring only. {@code Engine} creates the parts of a server and connects them, {@code Commands} and
 * {@code HttpRoutes} hand them to the command families and routes, {@code Modules} lists the
 * features, and {@code Server} adds the ports and the life cycle.
 */
@NullMarked
package io.hydrion.engine;

import org.jspecify.annotations.NullMarked;
