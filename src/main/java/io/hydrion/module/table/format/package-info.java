/**
 * Serializes tables and results: {@link io.hydrion.module.table.format.TableCodec} for whole
 * tables, {@link io.hydrion.module.table.format.TableFile} reads CSV, Arrow and Parquet, and {@link
 * io.hydrion.module.table.format.ArrowWriter} and {@link io.hydrion.module.table.format.CsvWriter}
 * write results. Readers treat all input as untrusted. All objects belong to one thread.
 */
@NullMarked
package io.hydrion.module.table.format;

import org.jspecify.annotations.NullMarked;
