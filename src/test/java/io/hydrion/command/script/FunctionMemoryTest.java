package io.hydrion.command.script;

import static org.assertj.core.api.Assertions.assertThat;

import io.hydrion.TestServers;
import io.hydrion.memory.MemoryBudget;
import io.hydrion.testing.CommandTest;
import java.util.Arrays;
import org.junit.jupiter.api.BeforeEach;
import org.junit.jupiter.api.Test;
import org.junit.jupiter.params.ParameterizedTest;
import org.junit.jupiter.params.provider.ValueSource;

/** Tests that the data which a library keeps between calls is charged as long as it is loaded. */
class FunctionMemoryTest extends CommandTest {
  private static final long MB = 1 << 20;

  private static String library(String name) {
    return "#!lua name=%s\nlocal cache = {} redis.register_function('%s', function(_, args)"
            .formatted(name, name)
        + " if args[1] then cache = nil return end"
        + " for i = 1, 4 do cache[#cache + 1] = string.rep('x', 2^20) end end)";
  }

  private long keptMegabytes() {
    MemoryBudget budget = TestServers.engine(server).context().budget();
    budget.refresh();
    return Math.round((double) budget.bytes(MemoryBudget.Part.LUA) / MB);
  }

  /** Fills the caches of two libraries. Data is charged once a garbage collection has kept it. */
  @BeforeEach
  void fill() {
    for (String name : new String[] {"first", "second"}) {
      check(name, "FUNCTION", "LOAD", library(name));
      run("FCALL", name, "0");
    }
    run(
        "FUNCTION",
        "LOAD",
        "#!lua name=other\nredis.register_function('other', function() string.rep('x', 2^17) end)");
    System.gc();
    run("FCALL", "other", "0");
    assertThat(keptMegabytes()).isEqualTo(8);
  }

  @Test
  void garbageOfAFunction_isReleasedWithoutAnotherCall() {
    run("FCALL", "first", "0", "drop");
    System.gc();
    assertThat(keptMegabytes()).isEqualTo(4);
  }

  /** Each body allocates over 3 MB, and keeps next to nothing. */
  @ParameterizedTest
  @ValueSource(
      strings = {
        "for i = 1, 1e5 do local letter = ('abc'):sub(2, 2) end",
        "for i = 1, 1e5 do local empty = (''):upper() end",
        "for round = 1, 100 do for i = 1, 1000 do kept[round .. ':' .. i] = i end"
            + " for key in pairs(kept) do kept[key] = nil end end"
      })
  void function_thatKeepsNothing_isChargedNothing(String body) {
    String code = "#!lua name=f\nlocal kept = {} redis.register_function('f', function() %s end)";
    check("f", "FUNCTION", "LOAD", code.formatted(body));
    assertThat(run("FCALL", "f", "0")).isNull();
    System.gc();
    run("FCALL", "other", "0");
    assertThat(keptMegabytes()).isEqualTo(8);
  }

  @Test
  void call_whoseArgumentsDoNotFit_leavesNoReservation() {
    MemoryBudget budget = TestServers.engine(server).context().budget();
    run(
        "FUNCTION",
        "LOAD",
        "#!lua name=f\nredis.register_function{function_name = 'f', callback = function() end,"
            + " flags = {'no-writes'}}");
    check("OK", "CONFIG", "SET", "maxmemory", "1", "work-memory", "9mb");
    String[] call = new String[5000];
    Arrays.fill(call, "0");
    call[0] = "FCALL";
    call[1] = "f";
    assertThat(run(call)).asString().startsWith("-ERR not enough memory");
    assertThat(budget.work().reservedBytes(MemoryBudget.Part.LUA)).isZero();
  }

  @Test
  void delete_releasesTheDataOfOnlyThatLibrary() {
    check("OK", "FUNCTION", "DELETE", "first");
    assertThat(keptMegabytes()).isEqualTo(4);
    check("OK", "FUNCTION", "DELETE", "second");
    assertThat(keptMegabytes()).isZero();
  }

  @Test
  void replacement_releasesTheData_unlessItFails() {
    String clash = library("first") + " redis.register_function('second', function() end)";
    check("-ERR Function second already exists", "FUNCTION", "LOAD", "REPLACE", clash);
    assertThat(keptMegabytes()).isEqualTo(8);
    check("first", "FUNCTION", "LOAD", "REPLACE", library("first"));
    assertThat(keptMegabytes()).isEqualTo(4);
    check("OK", "FUNCTION", "RESTORE", (String) run("FUNCTION", "DUMP"), "REPLACE");
    assertThat(keptMegabytes()).isZero();
  }
}
