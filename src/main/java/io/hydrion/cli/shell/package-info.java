/**
 * The client behind {@code hydrion cli}. {@code Prompt} edits lines, {@code Shell} runs them,
 * {@code ShellSession} follows redirects, and {@code ReplyPrinter} shows the replies. {@code
 * TableUpload} does the work of {@code hydrion table load}. All belong to one thread; only {@code
 * RespConnection} also has an event loop.
 */
@NullMarked
package io.hydrion.cli.shell;

import org.jspecify.annotations.NullMarked;
