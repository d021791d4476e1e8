package io.hydrion.command.stream;

import io.hydrion.testing.CommandTest;
import org.junit.jupiter.api.Test;

/** Deleted entries stay in their block for a while, and must not affect the others. */
class DeletedEntriesTest extends CommandTest {
  @Test
  void entryBelowADeletedOne_isFound() {
    for (String id : new String[] {"5-0", "6-0", "9-0"}) {
      check(id, "XADD", "s", id, "f", "v");
    }
    check(1L, "XDEL", "s", "9-0");
    check("OK", "XSETID", "s", "9-0", "MAXDELETEDID", "0-1");
    check("OK", "XSETID", "s", "6-0");
    check("7-0", "XADD", "s", "7-0", "f", "v");
    check(1L, "XDEL", "s", "7-0");
    check(2L, "XLEN", "s");
  }
}
