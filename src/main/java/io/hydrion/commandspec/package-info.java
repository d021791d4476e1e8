/**
 * The command model: everything that is known about a command without running it. {@link
 * io.hydrion.commandspec.CommandSpec} describes a command, {@link io.hydrion.commandspec.KeySpec}
 * tells which arguments are keys, {@link io.hydrion.commandspec.SyntaxParser} parses the syntax
 * that COMMAND DOCS shows, and {@link io.hydrion.commandspec.CommandTable} finds a command by its
 * name. All of it is immutable once the server runs.
 */
@NullMarked
package io.hydrion.commandspec;

import org.jspecify.annotations.NullMarked;
