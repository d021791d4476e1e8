/**
 * The command model: everything that is known about a command without running it. {@link
 * io.hydrion.protocol.spec.CommandSpec} describes a command, {@link
 * io.hydrion.protocol.spec.KeySpec} tells which arguments are keys, {@link
 * io.hydrion.protocol.spec.SyntaxParser} parses the syntax that COMMAND DOCS shows, and {@link
 * io.hydrion.protocol.spec.CommandTable} finds a command by its name. All of it is immutable once
 * the server runs.
 */
@NullMarked
package io.hydrion.protocol.spec;

import org.jspecify.annotations.NullMarked;
