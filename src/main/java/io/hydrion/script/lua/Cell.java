package io.hydrion.script.lua;

import org.jspecify.annotations.Nullable;

/** A local variable that inner functions use too. */
public final class Cell {
  public @Nullable Object value;

  public Cell(@Nullable Object value) {
    this.value = value;
  }
}
