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
 * @param charType is set for a TEXT that SQL takes for a CHAR or a VARCHAR. Of a plan's operators,
 *     only the topmost projection may have one.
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
      CharType padded = field.paddedType();
      int length =
          padded != null ? padded.length() : field.charType == null ? 0 : Column.ANY_LENGTH;
      schema.add(field.name, field.type, true, false, length);
      if (padded != null) {
        schema.trim(field.name);
      }
    }
    return schema.build();
  }

  /** Returns the type of a CHAR, or null. Clients see a VARCHAR as a TEXT. */
  public @Nullable CharType paddedType() {
    return CharType.VARYING.equals(charType) ? null : charType;
  }

  public PostgresType postgresType() {
    return paddedType() == null ? PostgresType.of(type) : PostgresType.BPCHAR;
  }

  public int postgresModifier() {
    CharType padded = paddedType();
    return padded == null ? PostgresType.modifier(type) : PostgresType.modifier(padded);
  }

  public String typeName() {
    return charType == null ? type.toString() : charType.toString();
  }
}
