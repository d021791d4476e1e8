/** Commands for lists, including the blocking ones. */
@NullMarked
package io.hydrion.command.list;

import org.jspecify.annotations.NullMarked;
