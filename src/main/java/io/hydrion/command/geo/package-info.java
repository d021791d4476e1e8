/** Commands for geospatial indexes. */
@NullMarked
package io.hydrion.command.geo;

import org.jspecify.annotations.NullMarked;
