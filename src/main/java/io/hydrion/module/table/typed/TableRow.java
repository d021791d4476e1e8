package io.hydrion.module.table.typed;

import java.lang.annotation.ElementType;
import java.lang.annotation.Retention;
import java.lang.annotation.RetentionPolicy;
import java.lang.annotation.Target;

/**
 * Marks a record as a table's row. For a record {@code Sale}, {@link TableRowProcessor} generates
 * {@code SaleTable}. A column may be NULL if its component is boxed or marked {@code @Nullable}.
 */
@Target(ElementType.TYPE)
@Retention(RetentionPolicy.CLASS)
public @interface TableRow {
  /** The record class of the previous schema version, if there is one. */
  Class<?> previous() default void.class;

  /** Declares the precision and scale of a {@code BigDecimal} record component. */
  @Target(ElementType.RECORD_COMPONENT)
  @Retention(RetentionPolicy.CLASS)
  @interface Decimal {
    int precision();

    int scale();
  }
}
