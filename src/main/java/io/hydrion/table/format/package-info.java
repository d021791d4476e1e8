/**
 * Serializes tables and results: {@link io.hydrion.table.format.TableCodec} for whole tables,
 * {@link io.hydrion.table.format.ArrowWriter} and {@link io.hydrion.table.format.ArrowReader} for
 * Apache Arrow streams, {@link io.hydrion.table.format.CsvWriter} and {@link
 * io.hydrion.table.format.CsvReader} for CSV. Readers treat all input as untrusted. All objects
 * belong to one thread.
 */
@NullMarked
package io.hydrion.table.format;

import org.jspecify.annotations.NullMarked;
