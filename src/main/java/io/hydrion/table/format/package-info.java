/**
 * Serializes tables and results: {@link io.hydrion.table.format.TableCodec} for whole tables,
 * {@link io.hydrion.table.format.TableFile} reads CSV, Arrow and Parquet, and {@link
 * io.hydrion.table.format.ArrowWriter} and {@link io.hydrion.table.format.CsvWriter} write results.
 * Readers treat all input as untrusted. All objects belong to one thread.
 */
@NullMarked
package io.hydrion.table.format;

import org.jspecify.annotations.NullMarked;
