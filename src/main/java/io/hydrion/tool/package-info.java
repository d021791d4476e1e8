/**
 * Shared code for all command-line tools, including those of modules: the base class {@code Tool},
 * common options, and the client {@code RespConnection}. {@code ShellSession} adds cluster
 * redirects. Each instance is confined to one thread.
 */
@NullMarked
package io.hydrion.tool;

import org.jspecify.annotations.NullMarked;
