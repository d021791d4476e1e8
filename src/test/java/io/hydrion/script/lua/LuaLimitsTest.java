package io.hydrion.script.lua;

import static org.assertj.core.api.Assertions.assertThat;
import static org.assertj.core.api.Assertions.assertThatThrownBy;

import io.hydrion.script.lua.stdlib.BaseLibrary;
import io.hydrion.script.lua.stdlib.StringLibrary;
import io.hydrion.testing.Integration;
import io.hydrion.testing.TestEffort;
import java.time.Duration;
import java.util.ArrayList;
import java.util.List;
import java.util.SplittableRandom;
import org.junit.jupiter.api.Test;
import org.junit.jupiter.api.Timeout;
import org.junit.jupiter.params.ParameterizedTest;
import org.junit.jupiter.params.provider.ValueSource;

/** Tests that no Lua program or source text can hang or crash the server. */
class LuaLimitsTest {
  private final int sourceCount = TestEffort.times(1_500);

  private static final class Killed extends RuntimeException {
    private static final long serialVersionUID = 1;
  }

  private final LuaState state =
      BaseLibrary.newState(
          new LuaMemory(() -> 32 << 20) {
            @Override
            boolean canCollect() {
              return true;
            }

            @Override
            void collect() {
              System.gc(); // simulates a concurrent garbage collection cycle
            }
          });

  /** Kills the Lua program after the given number of interrupt checks. */
  private void killAfter(int checks) {
    int[] left = {checks};
    state.interrupt(
        new Runnable() {
          @Override
          public void run() {
            if (left[0]-- <= 0) {
              throw new Killed();
            }
            state.interrupt(this);
          }
        });
  }

  private Object run(String source) {
    return state.run(LuaFiles.parse(source, "=p").load(state));
  }

  /** Each round allocates exactly 1 KiB, and keeps half of it. The padding shifts the samples. */
  @ParameterizedTest
  @ValueSource(ints = {100, 612})
  void memory_thatIsKeptInAFixedRhythm_isLimited(int padding) {
    StringLibrary.install(state);
    String loop =
        """
        local padding, kept = string.rep('x', %s), {}
        for i = 1, 1e5 do
          kept[i] = string.rep('x', 480)
          local garbage = string.rep('x', 480)
        end
        return #kept
        """;
    assertThatThrownBy(() -> run(loop.formatted(padding)))
        .hasMessageContaining("not enough memory");
  }

  /**
   * No Lua function in this test is called often enough to be compiled, which would make its stack
   * frames smaller.
   */
  @Test
  void recursion_ofInterpretedFunctions_goesAsDeepAsInLua() {
    String ring =
        """
        fs = {}
        for i = 0, 999 do
          fs[i] = loadstring("local n = ... return n == 0 and 0 or 1 + fs[n % 1000](n - 1)")
        end
        return fs[0](16000)
        """;
    assertThat(run(ring)).isEqualTo(16000.0);
  }

  @ParameterizedTest
  @ValueSource(
      strings = {
        "while true do end",
        "repeat until false",
        "load(gcinfo)",
        "for i = 1, 1e300 do end",
        "local function f() return f() end f()",
        "while true do pcall(function() while true do end end) end",
        "coroutine.wrap(function() while true do end end)()",
        "while true do pcall(coroutine.wrap(function() while true do end end)) end",
        "local t = setmetatable({}, {}) getmetatable(t).__index = function(t, k) return t[k] end"
            + " while true do pcall(function() return t.x end) end",
        "for k in function() return 1 end do end",
        "local function f(n) if n == 0 then while true do end end return 1 + f(n - 1) end f(5000)"
      })
  void interrupt_endlessProgram_endsIt(String source) {
    killAfter(1_000);
    assertThatThrownBy(() -> run(source)).isInstanceOf(Killed.class);
    assertThat(run("return 1 + 1")).isEqualTo(2.0);
  }

  @ParameterizedTest
  @ValueSource(
      strings = {
        "local s = 'x' while true do s = s .. s end",
        "local t = {} for i = 1, 1e9 do t[i] = {} end",
        "local t = {} for i = 1, 3e6 do t[i] = i + 0.5 end",
        "local t, f = {}, function() end for i = 1, 1e6 do t[i] = coroutine.create(f) end",
        "local t, s = {}, 'a=1 ' for i = 1, 12 do s = s .. s end"
            + " for i = 1, 500 do t[i] = assert(loadstring(s)) end",
        "local t local function grow() t = {t, 1, 2, 3, 4, 5, 6, 7, 8, 9} end for i = 1, 2e5 do"
            + " pcall(grow) end grow()",
        "local function f(n) if n == 0 then coroutine.yield() end return 1 + f(n - 1) end"
            + " for i = 1, 100 do coroutine.wrap(f)(3000) end",
        "local t, s = {}, '' for i = 1, 1000 do s = s .. 'x' end"
            + " for i = 1, 1e9 do t[i] = s .. i end",
        "local t = {} for i = 1, 1e6 do t[i] = function() return i end end",
        "local t = {} for i = 1, 1e9 do t[i] = coroutine.wrap(function() coroutine.yield() end)"
            + " t[i]() end"
      })
  @Integration
  void run_programThatKeepsAll_runsOutOfMemory(String source) {
    assertThatThrownBy(() -> run(source))
        .isInstanceOf(LuaError.class)
        .hasMessageContaining("not enough memory");
    state.forgetHeldBytes();
    assertThat(run("local t = {} for i = 1, 1e5 do t[i] = {i} end return #t")).isEqualTo(1e5);
  }

  /** Each of these programs allocates next to nothing except its stacks, which exceed the limit. */
  @ParameterizedTest
  @ValueSource(
      strings = {
        "for i = 1, 8 do coroutine.wrap(f)(5000) end",
        "for i = 1, 200 do coroutine.wrap(f)(140) end",
        "local t = {} for i = 1, 7000 do t[i] = true end"
            + " local function g(n, ...) return n == 0 and 0 or g(n - 1, ...) + #{(...)} end"
            + " g(1000, unpack(t))"
      })
  void run_programWithLargeStacks_runsOutOfMemory(String source) {
    LuaState small =
        BaseLibrary.newState(
            new LuaMemory(() -> 4 << 20) {
              @Override
              void collect() {
                System.gc();
              }
            });
    String recursion =
        "local function f(n) if n == 0 then coroutine.yield() return 0 end"
            + " return 1 + f(n - 1) end ";
    assertThatThrownBy(() -> small.run(LuaFiles.parse(recursion + source, "=p").load(small)))
        .hasMessageContaining("not enough memory");

    small.forgetHeldBytes();
    String oneAtATime = "for i = 1, 200 do local c = coroutine.wrap(f) c(140) c() end return 1";
    assertThat(small.run(LuaFiles.parse(recursion + oneAtATime, "=p").load(small))).isEqualTo(1.0);
  }

  /** A thread that outlived its program would change the state of the next one. */
  @Test
  void run_programThatLeavesACoroutineInADeepCall_endsItsThread() throws InterruptedException {
    LuaState own = BaseLibrary.newState(new LuaMemory(() -> 64 << 20));
    List<Thread> threads = new ArrayList<>();
    own.globals()
        .put(
            LuaString.of("note"), LuaFunction.of((s, args) -> threads.add(Thread.currentThread())));
    String source =
        "local function f(n) if n == 0 then coroutine.yield() return 0 end return 1 + f(n - 1) end"
            + " coroutine.wrap(function() note() return 1 + f(5000) end)()";

    own.run(LuaFiles.parse(source, "=p").load(own));

    assertThat(threads.getFirst().join(Duration.ofSeconds(10))).isTrue();
  }

  @Test
  @Integration
  void run_programThatDropsWhatItHeld_hasMemoryAgain() {
    String source =
        "for i = 1, 4 do assert(not pcall(function() local t while true do t = {t} end end)) end"
            + " local t = {} for i = 1, 1e5 do t[i] = {i} end return #t";
    assertThat(run(source)).isEqualTo(1e5);
  }

  @Test
  @Integration
  void run_programThatKeepsNothing_hasMemory() {
    assertThat(run("local n = 0 for i = 1, 3e6 do n = n + #('key' .. i) end return n"))
        .isEqualTo(28888896.0);
  }

  @ParameterizedTest
  @ValueSource(strings = {"a.b", "a+a", "a()", "a:b()", "a[1]", "a or b", "a and b"})
  void run_longChain_needsNoStack(String link) {
    String tail = link.substring(1).repeat(100_000);
    String source = "local a = {} return pcall(function() return a" + tail + " end)";
    assertThat(run(source)).isInstanceOf(Object[].class);
  }

  @ParameterizedTest
  @ValueSource(
      strings = {"(", "{", "- ", "not ", "a..", "a^", "function() return ", "a[", "a(", "{[", "#"})
  void parse_deepExpression_isRefused(String opening) {
    assertThatThrownBy(() -> LuaFiles.parse("return " + opening.repeat(1_000_000), "=p"))
        .isInstanceOf(LuaError.class)
        .hasMessageContaining("chunk has too many syntax levels");
  }

  @ParameterizedTest
  @ValueSource(strings = {"do ", "while a do ", "if a then ", "repeat ", "local function f() "})
  void parse_deepBlocks_areRefused(String opening) {
    assertThatThrownBy(() -> LuaFiles.parse(opening.repeat(1_000_000), "=p"))
        .isInstanceOf(LuaError.class)
        .hasMessageContaining("chunk has too many syntax levels");
  }

  /** Runs Lua programs in which random bytes and tokens were changed, removed or moved. */
  @Test
  void run_damagedSource_endsOrFails() {
    run("function print() end list, one, text, id, key, copy = {1, 2}, 1, 't', type, type, next");
    long seed = 15;
    for (int i = 0; i < sourceCount; i++) {
      SplittableRandom random = new SplittableRandom(seed + i);
      String source = damage(ProgramGenerator.program(random), random);
      killAfter(1_000);
      try {
        run(source);
      } catch (LuaError | Killed e) {
        assertThat(e).isNotNull();
      } catch (Throwable e) {
        throw new AssertionError("seed " + (seed + i) + ":\n" + source, e);
      }
    }
  }

  private static String damage(String program, SplittableRandom random) {
    StringBuilder text = new StringBuilder(program);
    for (int n = 1 + random.nextInt(3); n > 0; n--) {
      int at = random.nextInt(text.length());
      int end = Math.min(text.length(), at + random.nextInt(12));
      switch (random.nextInt(4)) {
        case 0 -> text.delete(at, end);
        case 1 -> text.insert(random.nextInt(text.length()), text.substring(at, end));
        case 2 -> text.setCharAt(at, (char) random.nextInt(256));
        default -> text.insert(at, program, 0, random.nextInt(program.length()));
      }
      if (text.isEmpty()) {
        text.append(' ');
      }
    }
    return text.toString();
  }

  /** If these colliding keys ended up in one hash chain, inserting them would take many minutes. */
  @Test
  @Timeout(value = 60, threadMode = Timeout.ThreadMode.SEPARATE_THREAD)
  void table_withKeysThatCollideInLuasHash_staysUsable() {
    LuaTable table = BaseLibrary.newState(new LuaMemory(() -> 1L << 30)).newTable();
    for (long i = 0; i < 500_000; i++) {
      table.put(Double.longBitsToDouble(0x40000000 + i << 32 | 0x7000001 - i), Boolean.TRUE);
    }
    int count = 0;
    for (int at = table.next(0); at != 0; at = table.next(at), count++) {
      assertThat(table.get(table.keyAt(at))).isEqualTo(true);
    }
    assertThat(count).isEqualTo(500_000);
  }
}
