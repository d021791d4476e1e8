/** Commands that report on the server: INFO, MEMORY, LATENCY, SLOWLOG, HOTKEYS and MONITOR. */
@NullMarked
package io.hydrion.command.info;

import org.jspecify.annotations.NullMarked;
