package io.hydrion.module.table.postgres;

import io.hydrion.module.table.data.PostgresType;
import io.hydrion.module.table.data.Type;
import io.hydrion.module.table.plan.Field;

/** A column of a result, with the object identifier and the modifier of its PostgreSQL type. */
record ResultColumn(String name, int oid, int modifier) {
  static ResultColumn of(String name, Type type) {
    return of(new Field(name, type));
  }

  static ResultColumn of(Field field) {
    return new ResultColumn(field.name(), field.postgresType().oid(), field.postgresModifier());
  }

  boolean isText() {
    return oid == PostgresType.TEXT.oid() || oid == PostgresType.BPCHAR.oid();
  }
}
