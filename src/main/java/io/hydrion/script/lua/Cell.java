package io.hydrion.script.lua;

import org.jspecify.annotations.Nullable;

/** Holds a Lua local variable that closures capture. */
public final class Cell {
  public @Nullable Object value;

  public Cell(@Nullable Object value) {
    this.value = value;
  }
}
