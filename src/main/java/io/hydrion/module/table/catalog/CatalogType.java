package io.hydrion.module.table.catalog;

import static java.lang.Integer.parseInt;

import io.hydrion.module.table.data.SqlState;
import io.hydrion.module.table.data.Type;
import io.hydrion.module.table.data.ValueText;
import io.hydrion.util.Bytes;
import java.nio.ByteBuffer;
import java.time.Instant;
import java.time.temporal.ChronoUnit;
import java.util.List;
import java.util.Map;
import java.util.function.Predicate;
import java.util.stream.Stream;

/**
 * A PostgreSQL type, as {@code pg_type} lists it.
 *
 * @param length the size of a value in bytes, or a negative number if it varies
 * @param elementOid the type of an array's elements, or 0
 * @param arrayOid the type of an array of this type, or 0
 */
public record CatalogType(
    int oid, String name, String sqlName, int length, Kind kind, int elementOid, int arrayOid) {
  /** How the values of a type are represented. */
  enum Kind {
    BOOLEAN,
    /** A {@code Long}. */
    INTEGER,
    /** A {@code Double}; a finite {@code numeric} is a {@code BigDecimal}. */
    FLOAT,
    STRING,
    /** An {@code Object[]}. */
    ARRAY,
    /** A {@code String} in the text format, which a query can pass on but not create. */
    OPAQUE,
    /** A placeholder for another type. */
    PSEUDO
  }

  static final List<CatalogType> ALL =
      CatalogDefinitions.resource("types.csv")
          .lines()
          .skip(1)
          .flatMap(CatalogType::withArray)
          .toList();

  private static final Instant EPOCH = Instant.parse("2000-01-01T00:00:00Z");

  private static final Map<String, String> ALIASES =
      Map.of("int", "int4", "double", "float8", "float", "float8", "decimal", "numeric");

  /** The type of a string constant, a NULL or a parameter until its context gives it another. */
  static final CatalogType UNKNOWN = named("unknown");

  static final CatalogType BOOL = named("bool");
  static final CatalogType INT4 = named("int4");
  static final CatalogType INT8 = named("int8");
  static final CatalogType FLOAT8 = named("float8");
  static final CatalogType NUMERIC = named("numeric");
  static final CatalogType TEXT = named("text");

  private static Stream<CatalogType> withArray(String line) {
    String[] fields = line.split(",", -1);
    CatalogType type =
        new CatalogType(
            parseInt(fields[0]),
            fields[1],
            fields[2],
            parseInt(fields[3]),
            Kind.valueOf(fields[4]),
            parseInt(fields[5]),
            parseInt(fields[6]));
    CatalogType array =
        new CatalogType(
            type.arrayOid, "_" + type.name, type.sqlName + "[]", -1, Kind.ARRAY, type.oid, 0);
    return type.arrayOid == 0 ? Stream.of(type) : Stream.of(type, array);
  }

  static CatalogType named(String name) {
    String known = ALIASES.getOrDefault(name, name);
    return find(type -> type.name.equals(known) || type.sqlName.equals(known), name);
  }

  /** Returns the type with an object identifier; 0 stands for a type that is not yet known. */
  static CatalogType of(int oid) {
    return oid == 0 ? UNKNOWN : find(type -> type.oid == oid, oid);
  }

  private static CatalogType find(Predicate<CatalogType> test, Object name) {
    return ALL.stream()
        .filter(test)
        .findFirst()
        .orElseThrow(() -> SqlState.UNDEFINED_OBJECT.error("type \"%s\" does not exist", name));
  }

  /** Converts a value of a catalog query's result from the text format to the binary format. */
  public static byte[] toBinary(int oid, String text) {
    CatalogType type = of(oid);
    if (type.name.equals("timestamptz")) {
      long micros = ValueText.parseLong(Type.TIMESTAMPTZ, Bytes.utf8(text));
      return CatalogValues.encode(micros - ChronoUnit.MICROS.between(Instant.EPOCH, EPOCH), type);
    }
    Object value = CatalogValues.parse(text, type);
    if (type.kind == Kind.ARRAY) {
      CatalogType element = type.element();
      value = CatalogValues.map(value, each -> CatalogValues.parse((String) each, element));
    }
    return CatalogValues.encode(value, type);
  }

  /**
   * Converts a parameter from the binary format to the text format.
   *
   * @throws TableException if it is invalid or too large
   */
  public static String fromBinary(int oid, byte[] bytes) {
    CatalogValues.checkSize((long) BuiltInFunctions.SPLIT_FACTOR * bytes.length);
    return CatalogValues.format(CatalogValues.decode(ByteBuffer.wrap(bytes), of(oid)));
  }

  CatalogType element() {
    if (kind != Kind.ARRAY) {
      throw SqlState.DATATYPE_MISMATCH.error("type %s is not an array", sqlName);
    }
    return of(elementOid);
  }

  CatalogType array() {
    int array = resolved().arrayOid;
    return find(type -> type.oid == array, sqlName + "[]");
  }

  boolean isUnknown() {
    return oid == UNKNOWN.oid;
  }

  CatalogType resolved() {
    return isUnknown() ? TEXT : this;
  }

  /** Whether this is an array that begins at index 0, and is written with blanks. */
  boolean isVector() {
    return name.endsWith("vector");
  }

  /** Whether this is an object identifier that is written as a name, such as {@code regclass}. */
  boolean isOidAlias() {
    return name.startsWith("reg");
  }

  /** Returns the type that clients receive: text for OID aliases and vectors. */
  CatalogType printable() {
    return isOidAlias() || isVector()
        ? TEXT
        : kind == Kind.ARRAY ? element().printable().array() : resolved();
  }

  /** Whether a value of another type is converted to this one without a cast. */
  boolean accepts(CatalogType other) {
    return other.isUnknown()
        || switch (kind) {
          case BOOLEAN, STRING, OPAQUE -> kind == other.kind;
          case INTEGER -> kind == other.kind || (isOidAlias() && other.kind == Kind.STRING);
          case FLOAT -> kind == other.kind || other.kind == Kind.INTEGER;
          case ARRAY -> kind == other.kind && element().accepts(other.element());
          case PSEUDO ->
              !isUnknown() && !name.equals(other.kind == Kind.ARRAY ? "anynonarray" : "anyarray");
        };
  }

  /** Returns the type in which values of this type and another are compared or combined. */
  CatalogType common(CatalogType other) {
    if (accepts(other) && other.accepts(this) && oid != other.oid) {
      return kind == Kind.STRING
          ? TEXT
          : other.length > length || other.name.equals("oid") ? other : this;
    } else if (accepts(other) || other.accepts(this)) {
      return accepts(other) ? this : other;
    }
    throw SqlState.DATATYPE_MISMATCH.error(
        "types %s and %s cannot be matched", sqlName, other.sqlName);
  }
}
