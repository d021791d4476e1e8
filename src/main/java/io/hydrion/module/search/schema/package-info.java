/**
 * Search index definitions, and the analysis of documents for indexing. An {@link
 * io.hydrion.module.search.schema.IndexDefinition} is made from the commands that create it. With
 * it, a {@link io.hydrion.module.search.schema.DocumentAnalysis} turns the {@link
 * io.hydrion.module.search.schema.DocumentContent} of a key into terms, numbers and vectors.
 *
 * <p>Definitions are immutable. Names and words are strings with one character per byte.
 */
@NullMarked
package io.hydrion.module.search.schema;

import org.jspecify.annotations.NullMarked;
