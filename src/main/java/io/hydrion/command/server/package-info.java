/** Commands that manage the server: CONFIG, SAVE, SHUTDOWN, COMMAND and DEBUG. */
@NullMarked
package io.hydrion.command.server;

import org.jspecify.annotations.NullMarked;
