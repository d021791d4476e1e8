/** {@code EventModule} adds the event store to a server; {@code EventCommands} are EVENT.*. */
@NullMarked
package io.hydrion.module.event.command;

import org.jspecify.annotations.NullMarked;
