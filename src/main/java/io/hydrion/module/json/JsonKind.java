package io.hydrion.module.json;

import io.hydrion.util.Bytes;

/** The types of JSON values. */
public enum JsonKind {
  OBJECT,
  ARRAY,
  STRING,
  INTEGER,
  /** A number with a fraction or an exponent. */
  NUMBER,
  BOOLEAN,
  NULL;

  public boolean isContainer() {
    return this == OBJECT || this == ARRAY;
  }

  public boolean isNumeric() {
    return this == INTEGER || this == NUMBER;
  }

  /** Returns the name of this JSON type as it appears in replies. */
  public String label() {
    return Bytes.lower(name());
  }
}
