package io.hydrion.module.table.catalog;

import io.hydrion.module.table.data.TableException;

/** Limits the depth of a recursion, so that no query can overflow the stack. */
final class NestingLimit {
  private static final int DEPTH_MAX = 150;

  private int depth;

  void enter() {
    if (++depth > DEPTH_MAX) {
      throw TableException.invalid("the catalog query is nested too deeply");
    }
  }

  void leave() {
    depth--;
  }
}
