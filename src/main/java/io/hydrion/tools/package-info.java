/**
 * Command-line tools, which the launcher selects by its first argument: {@link
 * io.hydrion.tools.CheckLog}, {@link io.hydrion.tools.CheckRdb}, {@link
 * io.hydrion.tools.ClusterTool} and {@link io.hydrion.tools.Stress}. Each runs on the thread that
 * calls it.
 */
@NullMarked
package io.hydrion.tools;

import org.jspecify.annotations.NullMarked;
