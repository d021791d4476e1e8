/** Commands for sorted sets. */
@NullMarked
package io.hydrion.command.zset;

import org.jspecify.annotations.NullMarked;
