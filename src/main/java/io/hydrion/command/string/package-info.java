/** Commands for strings, bitmaps and HyperLogLogs. */
@NullMarked
package io.hydrion.command.string;

import org.jspecify.annotations.NullMarked;
