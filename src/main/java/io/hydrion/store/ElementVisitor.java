package io.hydrion.store;

import java.nio.ByteBuffer;

/** Receives the elements of a value one by one; must not change the value. */
@FunctionalInterface
public interface ElementVisitor {
  /** Receives an element: {@code n} bytes starting at {@code at}, valid only during the call. */
  void visit(ByteBuffer a, int at, int n);
}
