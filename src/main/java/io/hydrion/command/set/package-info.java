/** Commands for sets. */
@NullMarked
package io.hydrion.command.set;

import org.jspecify.annotations.NullMarked;
