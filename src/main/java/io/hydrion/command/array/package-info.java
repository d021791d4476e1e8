/** Commands for arrays. */
@NullMarked
package io.hydrion.command.array;

import org.jspecify.annotations.NullMarked;
