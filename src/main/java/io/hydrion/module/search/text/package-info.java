/**
 * How a text becomes terms: {@link io.hydrion.module.search.text.TextTokenizer} finds its words,
 * and {@link io.hydrion.module.search.text.StemLanguage} their stems. {@link
 * io.hydrion.module.search.text.Highlighter} marks them in a reply.
 *
 * <p>Texts are UTF-8, in strings with one character per byte. Nothing here is shared between
 * threads, except a cache of stems.
 */
@NullMarked
package io.hydrion.module.search.text;

import org.jspecify.annotations.NullMarked;
