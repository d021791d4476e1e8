/** The compressed columns that tables keep. A {@code Segment} is immutable. */
@NullMarked
package io.hydrion.module.table.encoding;

import org.jspecify.annotations.NullMarked;
