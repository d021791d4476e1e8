/**
 * Serializes tables and results: {@link io.hydrion.module.table.format.TableCodec} for whole
 * tables, {@link io.hydrion.module.table.format.TableFile} reads CSV, JSON Lines, Arrow and
 * Parquet, and {@link io.hydrion.module.table.format.ArrowWriter} and {@link
 * io.hydrion.module.table.format.CsvWriter} write results. Readers treat all input as untrusted.
 * Each object belongs to one thread at a time; the splits of a file are read in parallel.
 */
@NullMarked
package io.hydrion.module.table.format;

import org.jspecify.annotations.NullMarked;
