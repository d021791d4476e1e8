/**
 * What all tools stand on, also those of modules: {@code Tool}, their options, and {@code
 * RespConnection}, their one client. {@code ShellSession} adds redirects. Each belongs to one
 * thread.
 */
@NullMarked
package io.hydrion.tool;

import org.jspecify.annotations.NullMarked;
