package io.hydrion.module.table.postgres;

import io.hydrion.module.table.data.PostgresType;
import io.hydrion.module.table.data.Type;

/** A column of a result, with the object identifier and the modifier of its PostgreSQL type. */
record ResultColumn(String name, int oid, int modifier) {
  static ResultColumn of(String name, Type type) {
    return new ResultColumn(name, PostgresType.of(type).oid(), PostgresType.modifier(type));
  }
}
