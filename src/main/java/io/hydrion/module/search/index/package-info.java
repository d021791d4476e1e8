/**
 * The data of an index. A {@link io.hydrion.module.search.index.SearchIndex} collects new documents
 * in a small buffer, seals that into an immutable {@link
 * io.hydrion.module.search.index.IndexSegment}, and merges segments into larger ones. A deletion
 * only marks a document; the next merge gives its memory back.
 *
 * <p>The index's monitor guards the buffer, the list of segments and the marks. A query holds it
 * only to take an {@link io.hydrion.module.search.index.IndexSnapshot}, which no write changes.
 * Vectors are stored outside the segments, in one {@code VectorIndex} per field, and are identified
 * by a hash of their key called the label.
 */
@NullMarked
package io.hydrion.module.search.index;

import org.jspecify.annotations.NullMarked;
