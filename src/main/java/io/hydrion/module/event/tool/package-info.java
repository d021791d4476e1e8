/** The tool {@code hydrion stress}. Each of its clients has a thread of its own. */
@NullMarked
package io.hydrion.module.event.tool;

import org.jspecify.annotations.NullMarked;
