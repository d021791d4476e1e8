/**
 * Answers queries on PostgreSQL's system catalogs, with which SQL tools list tables and columns.
 * {@link io.hydrion.module.table.catalog.CatalogQuery} is the entry point. The catalogs and most
 * functions are defined in the resource {@code catalog.sql}, and a small interpreter evaluates them
 * (decision 28). The definitions are immutable; all other state belongs to one query's thread.
 */
@NullMarked
package io.hydrion.module.table.catalog;

import org.jspecify.annotations.NullMarked;
