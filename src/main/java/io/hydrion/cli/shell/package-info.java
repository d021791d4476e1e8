/**
 * The client behind {@code hydrion cli}. {@code Prompt} edits lines, {@code Shell} runs them, and
 * {@code ReplyPrinter} shows the replies. All belong to one thread.
 */
@NullMarked
package io.hydrion.cli.shell;

import org.jspecify.annotations.NullMarked;
