/** Commands for streams and consumer groups. */
@NullMarked
package io.hydrion.command.stream;

import org.jspecify.annotations.NullMarked;
