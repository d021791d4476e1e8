package io.hydrion.module.table.plan;

import io.hydrion.module.table.Column;
import io.hydrion.module.table.Schema;
import io.hydrion.module.table.data.CharType;
import io.hydrion.module.table.data.PostgresType;
import io.hydrion.module.table.data.Type;
import java.util.List;
import org.jspecify.annotations.Nullable;

/**
 * A column of a relation.
 *
 * @param charType is set for a TEXT that SQL takes for a CHAR(n). Of a plan's operators, only the
 *     topmost projection may have one.
 */
public record Field(String name, Type type, @Nullable CharType charType) {
  public Field(String name, Type type) {
    this(name, type, null);
  }

  /** Returns a table's column as SQL sees it. */
  public static Field of(Column column) {
    return new Field(column.name(), column.type(), column.charType());
  }

  /** Returns a column by the result of {@link #typeName}. */
  public static Field parse(String name, String typeName) {
    CharType charType = CharType.find(typeName);
    return new Field(name, charType == null ? Type.parse(typeName) : Type.TEXT, charType);
  }

  /** Returns the schema of a table that has these columns, all of which are nullable. */
  public static Schema schemaOf(List<Field> fields) {
    Schema.Builder schema = Schema.builder();
    for (Field field : fields) {
      CharType charType = field.charType;
      schema.add(field.name, field.type, true, false, charType == null ? 0 : charType.length());
      if (charType != null) {
        schema.trim(field.name);
      }
    }
    return schema.build();
  }

  public PostgresType postgresType() {
    return charType == null ? PostgresType.of(type) : PostgresType.BPCHAR;
  }

  public int postgresModifier() {
    return charType == null ? PostgresType.modifier(type) : PostgresType.modifier(charType);
  }

  public String typeName() {
    return charType == null ? type.toString() : charType.toString();
  }
}
