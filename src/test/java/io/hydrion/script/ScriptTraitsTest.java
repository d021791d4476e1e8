package io.hydrion.script;

import static org.assertj.core.api.Assertions.assertThat;

import io.hydrion.engine.Engine;
import io.hydrion.script.lua.LuaError;
import io.hydrion.script.lua.LuaFunction;
import io.hydrion.script.lua.LuaMemory;
import io.hydrion.script.lua.LuaState;
import io.hydrion.script.lua.LuaString;
import io.hydrion.script.lua.LuaTable;
import io.hydrion.script.lua.parser.Chunk;
import io.hydrion.script.lua.stdlib.BaseLibrary;
import io.hydrion.testing.TestClient;
import io.hydrion.util.Bytes;
import io.hydrion.util.time.Clock;
import java.util.ArrayList;
import java.util.Arrays;
import java.util.List;
import java.util.stream.Stream;
import org.jspecify.annotations.Nullable;
import org.junit.jupiter.api.AfterEach;
import org.junit.jupiter.api.Test;
import org.junit.jupiter.params.ParameterizedTest;
import org.junit.jupiter.params.provider.FieldSource;

/** Tests the static analysis of Lua scripts, and that the scripts really behave as it predicts. */
class ScriptTraitsTest {
  private static final String TOKEN_BUCKET =
      """
      local rate, capacity = tonumber(ARGV[1]), tonumber(ARGV[2])
      local now, requested = tonumber(ARGV[3]), tonumber(ARGV[4])
      local state = redis.call('HMGET', KEYS[1], 'tokens', 'time')
      local tokens = tonumber(state[1]) or capacity
      local last = tonumber(state[2]) or now
      tokens = math.min(capacity, tokens + math.max(0, now - last) * rate)
      local allowed = tokens >= requested
      if allowed then tokens = tokens - requested end
      redis.call('HSET', KEYS[1], 'tokens', tokens, 'time', now)
      redis.call('EXPIRE', KEYS[1], math.ceil(capacity / rate) * 2)
      return {allowed and 1 or 0, tostring(tokens)}
      """;

  private static final String SLIDING_WINDOW =
      """
      local key = KEYS[1]
      local time = redis.call('TIME')
      local now = tonumber(time[1]) * 1000 + math.floor(tonumber(time[2]) / 1000)
      redis.call('ZREMRANGEBYSCORE', key, 0, now - tonumber(ARGV[1]))
      if redis.call('ZCARD', key) < tonumber(ARGV[2]) then
        redis.call('ZADD', key, now, now .. ':' .. ARGV[3])
        redis.call('PEXPIRE', key, ARGV[1])
        return 1
      end
      return 0
      """;

  private static final String REENTRANT_LOCK =
      """
      if ((redis.call('exists', KEYS[1]) == 0) or (redis.call('hexists', KEYS[1], ARGV[2]) == 1))
      then
        redis.call('hincrby', KEYS[1], ARGV[2], 1);
        redis.call('pexpire', KEYS[1], ARGV[1]);
        return nil;
      end;
      return redis.call('pttl', KEYS[1]);
      """;

  private static final String REENTRANT_UNLOCK =
      """
      if (redis.call('hexists', KEYS[1], ARGV[3]) == 0) then return nil end;
      local counter = redis.call('hincrby', KEYS[1], ARGV[3], -1);
      if (counter > 0) then redis.call('pexpire', KEYS[1], ARGV[2]); return 0;
      else redis.call('del', KEYS[1]); redis.call('publish', KEYS[2], ARGV[1]); return 1; end;
      """;

  private static final String EXTEND_LOCK =
      """
      local token = redis.call('get', KEYS[1])
      if not token or token ~= ARGV[1] then return 0 end
      local expiration = redis.call('pttl', KEYS[1])
      if not expiration then expiration = 0 end
      if expiration < 0 then return 0 end
      local newttl = ARGV[2]
      if ARGV[3] == "0" then newttl = ARGV[2] + expiration end
      redis.call('pexpire', KEYS[1], newttl)
      return 1
      """;

  /**
   * Scripts that the analysis must recognize as both bounded in running time and using only their
   * declared keys.
   */
  static final List<String> BOTH =
      List.of(
          TOKEN_BUCKET,
          SLIDING_WINDOW,
          REENTRANT_LOCK,
          REENTRANT_UNLOCK,
          EXTEND_LOCK,
          "if redis.call(\"get\",KEYS[1]) == ARGV[1] then return redis.call(\"del\",KEYS[1]) else"
              + " return 0 end",
          "return redis.call('set', KEYS[1], ARGV[1])",
          "for i, k in ipairs(KEYS) do redis.call('set', k, i) end return redis.status_reply('OK')",
          "local r = {} for _, k in ipairs(KEYS) do r[#r + 1] = redis.call('get', k) end return r",
          "");

  static final List<String> KEEPS =
      List.of(
          "return redis['call']('get', KEYS[1])",
          "return (redis).call('get', (KEYS[1]))",
          "local call = redis.call return call('GeT', KEYS[ARGV[1] + 1])",
          "local redis = redis return redis.pcall('get', KEYS[1])",
          "return server.call('get', KEYS[1])",
          "local command = 'get' return redis.call(command, KEYS[1])",
          "local keys = KEYS return redis.call('get', keys[#keys])",
          "local a, b = KEYS[1], KEYS[2] return redis.call('rename', a, b)",
          "local a, b = unpack(KEYS) return redis.call('mget', a, b)",
          "return redis.call('del', unpack(KEYS))",
          "return redis.call('mget', KEYS[1], unpack(KEYS, 2))",
          "return redis.call('mset', KEYS[1], 'x', KEYS[2], 'y')",
          "return redis.call('sadd', KEYS[1], unpack(ARGV))",
          "return redis.call('object', 'ENCODING', KEYS[1])",
          "return redis.call('lpop', KEYS[9])",
          "local function get(i) return redis.call('get', KEYS[i]) end return get(1)",
          "local k = KEYS[1] local f = function() return redis.call('get', k) end return f()",
          "local f = function() return redis.call('incr', KEYS[1]) end return pcall(f)",
          "for _, k in pairs(KEYS) do redis.call('incr', k) end",
          "for i = 1, #KEYS do redis.call('incr', KEYS[i]) end",
          "local i = 1 while KEYS[i] do redis.call('incr', KEYS[i]) i = i + 1 end",
          "redis.call('ping') redis.call('echo', 'x') return redis.call('publish', 'c', 'm')",
          "redis.log(redis.LOG_DEBUG, 'x') return redis.sha1hex(cjson.encode(KEYS))",
          "local t = {} t.key = KEYS[1] ARGV[1] = 'x' return redis.call('get', KEYS[1])",
          "local c = coroutine.wrap(function() return redis.call('get', KEYS[1]) end) return c()",
          "return redis.call('bitop', 'and', KEYS[1], KEYS[2], KEYS[3])",
          "return redis.call('mget')");

  static final List<String> STRAYS =
      List.of(
          "return redis.call('get', 'x')",
          "return redis.call('get', ARGV[1])",
          "return server.call('get', ARGV[1])",
          "return redis.call('get', KEYS[1] .. ':x')",
          "return redis.call('get', KEYS[1] or 'x')",
          "return redis.call(ARGV[1], KEYS[1])",
          "return redis.call('no-such-command', KEYS[1])",
          "return redis.call()",
          "return redis.call(unpack(ARGV))",
          "return redis.call(...)",
          "return redis.call('del', unpack(ARGV))",
          "return redis.call('del', KEYS[1], unpack(ARGV))",
          "return redis.call('mset', KEYS[1], 'x', 'b', 'y')",
          "return redis.call('mset', KEYS[1], unpack(ARGV))",
          "return redis.call('rename', KEYS[1], 'x')",
          "return redis.call('rename', KEYS[1], redis.call('get', KEYS[1]))",
          "return redis.call('object', ARGV[1], KEYS[1])",
          "return redis.call('object', 'encoding', 'x')",
          "return redis.call('sort', KEYS[1], 'by', 'w_*')",
          "return redis.call('zunionstore', KEYS[1], 1, 'x')",
          "return redis.call('keys', '*')",
          "return redis.call('scan', 0)",
          "return redis.call('randomkey')",
          "return redis.call('dbsize')",
          "return redis.call('flushall')",
          "local KEYS = {'x'} return redis.call('get', KEYS[1])",
          "local function f() KEYS = nil end f()",
          "KEYS[1] = 'x' return redis.call('get', KEYS[1])",
          "KEYS.x, KEYS[1] = 1, 'x' return redis.call('get', KEYS[1])",
          "local k = KEYS k[1] = 'x' return redis.call('get', KEYS[1])",
          "local f, k = ipairs(KEYS) k[1] = 'x' return redis.call('get', KEYS[1])",
          "local t = {KEYS} t[1][1] = 'x' return redis.call('get', KEYS[1])",
          "table.insert(KEYS, 'x') return redis.call('get', KEYS[#KEYS])",
          "table.sort(KEYS) return redis.call('get', KEYS[1])",
          "local k = KEYS[1] for i = 1, 2 do redis.call('get', k) k = 'x' end",
          "local k = KEYS[1] local function f() k = 'x' end f() return redis.call('get', k)",
          "for _, k in ipairs(KEYS) do k = 'x' redis.call('get', k) end",
          "for k in pairs(KEYS) do redis.call('get', k) end",
          "for _, k in ipairs(ARGV) do redis.call('get', k) end",
          "local ipairs = function() return next, {'x'} end"
              + " for _, k in ipairs(KEYS) do redis.call('get', k) end",
          "local function get(k) return redis.call('get', k) end return get('x')",
          "local function get(...) return redis.call('get', ...) end return get('x')",
          "local redis = {call = redis.call} return redis.call('get', 'x')",
          "local call = redis.call call = redis.pcall return call('get', 'x')",
          "return pcall(redis.call, 'get', 'x')",
          "return redis[ARGV[1]]('get', 'x')",
          "local r = {redis} return r[1].call('get', 'x')",
          "return _G.redis.call('get', 'x')",
          "return loadstring('return redis.call(\"get\", \"x\")')()",
          "return getfenv().redis.call('get', 'x')",
          "unpack = function() return 'x' end return redis.call('get', unpack(KEYS))",
          "function ipairs() end",
          "redis.call = nil",
          "return rawset(KEYS, 1, 'x')",
          "return setmetatable({}, {__index = redis})");

  static final List<String> BOUNDED =
      List.of(
          "for i = 1, 10000 do end",
          "for i = 100, 1, -1 do for j = 1, 100 do end end",
          "for i = 1, #ARGV, 2 do redis.call('set', ARGV[i], ARGV[i + 1]) end",
          "local n = #ARGV for i = n, 1, -1 do local x = ARGV[i] end",
          "for k, v in pairs(ARGV) do local x = k .. v end",
          "for w in string.gmatch(ARGV[1], '[^,]+') do local x = w end",
          "for w in ARGV[1]:gmatch('%w+') do local x = w end",
          "for _, a in ipairs(ARGV) do for _, b in ipairs(ARGV) do end end",
          "local t = redis.call('keys', '*') local r = {} for i, k in ipairs(t) do r[i] = k end",
          "local r = {} for _, k in ipairs(ARGV) do table.insert(r, k) end return r",
          "local t = cjson.decode(ARGV[1]) t.x = 1 return cjson.encode(t)",
          "return ('x'):rep(100)",
          "return string.rep('x', 10000)",
          "return ARGV[1]:match('^(%d+):')",
          "return string.find(ARGV[1], 'a.c')",
          "return ARGV[1]:gsub('%s+', ' ')",
          "for i, v in ipairs(ARGV) do redis.call('set', KEYS[1] .. ':' .. v .. i, v) end",
          "local t = {3, 1, 2} table.sort(t, function(a, b) return a > b end) return t",
          "local function f(x) return x + 1 end local function g(x) return f(f(x)) end return g(1)",
          "local f = string.format return f('%d', 1)",
          "return pcall(function() error('x') end)",
          "return (function() return 1 end)()",
          "for i = 1, 100 do local t = {} t[1] = i end");

  static final List<String> LONG =
      List.of(
          "while true do end",
          "repeat until false",
          "local function f() while true do end end",
          "for i = 1, 10001 do end",
          "for i = 1, 200 do for j = 1, 200 do end end",
          "for i = 1, ARGV[1] do end",
          "for i = 1, tonumber(ARGV[1]) do end",
          "for i = 1, 1e999 do end",
          "for i = 1, 2, 0 do end",
          "for i = 1, 2, 1e-9 do end",
          "for i = 9007199254740992, 9007199254740993 do end",
          "for i = -1e9, #ARGV do end",
          "for i = 1, #ARGV[1] do for j = 1, #ARGV[1] do end end",
          "for w in ARGV[1]:gmatch('%w+') do redis.call('get', w) end",
          "for _, v in ipairs(redis.call('lrange', KEYS[1], 0, -1)) do redis.call('get', v) end",
          "for _, v in ipairs(ARGV) do redis.call('lpos', KEYS[1], v) end",
          "for i = 1, 20 do redis.call('smembers', KEYS[1]) end",
          "for i = 1, 1000 do redis.call('get', KEYS[1]) end",
          "for i = 1, #ARGV do local s = table.concat(ARGV) end",
          "local t = {1} for i in ipairs(t) do t[i + 1] = 1 end",
          "local t = {1} local u = t for i in ipairs(t) do u[i + 1] = 1 end",
          "local t = {1} local u = {t} for i in ipairs(u[1]) do t[i + 1] = 1 end",
          "local t = {1} for i in ipairs(t) do table.insert(t, 1) end",
          "local t = {1} local function add() t[#t + 1] = 1 end for i in ipairs(t) do add() end",
          "for i in ipairs(ARGV) do ARGV[i + 1] = 1 end",
          "for k in next, ARGV do end",
          "for k in function() return 1 end do end",
          "local function f() return f() end return f()",
          "local f f = function() return f() end return f()",
          "local g local function f() return g() end g = function() return f() end return f()",
          "local t = {} t.f = function() return t.f() end return t.f()",
          "local t = {} function t:len() return self:len() end return t:len()",
          "local function f(g) return g(g) end return f(f)",
          "local function f(...) return (...)(...) end return f(f)",
          "local function a() end local function b() for i = 1, 900 do a() end end"
              + " local function c() for i = 1, 900 do b() end end return c()",
          "return string.rep('x', ARGV[1])",
          "return ('x'):rep(1e9)",
          "local f = string.rep f = f return f('x', 1e9)",
          "return ('').rep('x', 1e9)",
          "return ARGV[1]:find(ARGV[2])",
          "return ARGV[1]:find('.-.-.-x')",
          "return ARGV[1]:find('%d+x')",
          "return ARGV[1]:find('%b()')",
          "return ARGV[1]:gsub('x', string.rep)",
          "return ARGV[1]:gmatch('^a+b')",
          "local t = {1} table.sort(t, function() while true do end end)",
          "return pcall(string.rep, 'x', 1e9)",
          "return pcall(ARGV[1])",
          "local s = 'x' for i = 1, 27 do s = s .. s end return s",
          "local s = 'x' " + "s = s .. s ".repeat(27) + "return s",
          "local s = 'x' " + "s = string.format('%s%s', s, s) ".repeat(27) + "return s",
          "local s = '' for v in ARGV[1]:gmatch('%w') do s = s .. v end return s",
          "local s = 'x' for _ in ipairs(ARGV) do s = s .. s end return s",
          "ARGV[1] = ARGV[1] .. ARGV[1] return ARGV[1]",
          "local s = ARGV[1] s = s:gsub('.', s) return s",
          "local s = 'x' " + "s = table.concat({s, s, s, s}) ".repeat(9) + "return s",
          "return loadstring('while true do end')()",
          "return coroutine.wrap(function() end)()");

  private final Engine engine = TestClient.newEngine(Clock.system());

  @AfterEach
  void close() {
    engine.close();
  }

  private ScriptTraits traits(String script) {
    return ScriptTraits.of(
        Chunk.parse(Bytes.of(script), "@user_script"), engine.context().commands());
  }

  @ParameterizedTest
  @FieldSource("BOTH")
  void boundedScriptOnDeclaredKeys_isRecognized(String script) {
    assertThat(traits(script))
        .isEqualTo(new ScriptTraits(true, true, true, script.contains("ipairs(KEYS)")));
  }

  @ParameterizedTest
  @FieldSource("KEEPS")
  void scriptOnDeclaredKeys_isRecognized(String script) {
    assertThat(traits(script).keepsToKeys()).isTrue();
  }

  @ParameterizedTest
  @FieldSource("STRAYS")
  void scriptThatMayUseUndeclaredKeys_isRecognized(String script) {
    assertThat(traits(script).keepsToKeys()).isFalse();
  }

  @ParameterizedTest
  @FieldSource("BOUNDED")
  void boundedScript_isRecognized(String script) {
    assertThat(traits(script).isBounded()).isTrue();
  }

  @ParameterizedTest
  @FieldSource("LONG")
  void unboundedScript_isRecognized(String script) {
    assertThat(traits(script).isBounded()).isFalse();
  }

  @Test
  void deepAndLongScripts_areRead() {
    assertThat(traits("return 1" + " + 1".repeat(200_000)))
        .isEqualTo(new ScriptTraits(false, false, false, false));
    assertThat(traits("return ARGV" + "[1]".repeat(200_000)))
        .isEqualTo(new ScriptTraits(false, false, false, false));
    String nested = "(".repeat(90) + "1" + " + 1)".repeat(90);
    assertThat(traits("return " + nested)).isEqualTo(new ScriptTraits(true, true, true, false));
    assertThat(traits("redis.call('get', KEYS[1])\n".repeat(40_000)))
        .isEqualTo(new ScriptTraits(true, false, true, false));
  }

  /** Runs the scripts and asks the server for the keys of each command they send. */
  @Test
  void scriptsThatKeepToKeys_runNoCommandOnOthers() {
    List<String> keys = List.of("{k}1", "{k}2", "{k}3");
    TestClient client = new TestClient(engine);
    List<String> touched = new ArrayList<>();
    for (String script : Stream.of(BOTH, KEEPS).flatMap(List::stream).toList()) {
      LuaState state = BaseLibrary.newState(new LuaMemory(() -> 16 << 20));
      LuaTable redis = state.newTable();
      LuaFunction call =
          LuaFunction.of(
              (s, args) -> {
                String[] command =
                    Arrays.stream(args).map(ScriptTraitsTest::argument).toArray(String[]::new);
                List<String> question = new ArrayList<>(List.of("COMMAND", "GETKEYS"));
                question.addAll(List.of(command));
                if (client.call(question.toArray(String[]::new)) instanceof List<?> found) {
                  found.forEach(key -> touched.add((String) key));
                }
                return toLua(state, client.call(command));
              });
      put(redis, "call", call);
      put(redis, "pcall", call);
      put(state.globals(), "redis", redis);
      put(state.globals(), "KEYS", toLua(state, keys));
      put(state.globals(), "ARGV", toLua(state, List.of("1", "2", "3", "4")));
      try {
        state.run(Chunk.parse(Bytes.of(script), "@user_script").load(state));
      } catch (LuaError e) {
        // A script may fail, for example with WRONGTYPE. The keys that it touched before are still
        // checked.
      }
      assertThat(keys).as(script).containsAll(touched);
    }
    assertThat(touched).hasSizeGreaterThan(40).contains("{k}1", "{k}2", "{k}3");
  }

  private static void put(LuaTable table, String name, Object value) {
    table.put(LuaString.of(name), value);
  }

  private static String argument(@Nullable Object value) {
    if (value instanceof Double d) {
      return Long.toString(d.longValue());
    } else if (value instanceof LuaString s) {
      return s.toString();
    }
    throw new LuaError("command arguments must be strings or integers");
  }

  private static Object toLua(LuaState state, @Nullable Object reply) {
    return switch (reply) {
      case null -> false;
      case Long n -> (double) n;
      case List<?> list -> {
        LuaTable table = state.newTable();
        for (int i = 0; i < list.size(); i++) {
          table.put(i + 1, toLua(state, list.get(i)));
        }
        yield table;
      }
      default -> LuaString.of(reply.toString());
    };
  }
}
