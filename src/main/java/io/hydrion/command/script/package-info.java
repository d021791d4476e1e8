/** Commands for scripts and functions. */
@NullMarked
package io.hydrion.command.script;

import org.jspecify.annotations.NullMarked;
