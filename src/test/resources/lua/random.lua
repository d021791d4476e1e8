-- Runs random programs, each with globals of its own, and writes what they print. Both
-- implementations run this text; `write` is theirs. What differs between machines is not shown:
-- addresses and the sign of what is not a number.
collectgarbage("stop")
if getmetatable("") then
  getmetatable("").__index = nil -- the strings' library is tested by itself
end

local write = write or io.write

local function show(value)
  local kind = type(value)
  if value ~= value then
    return "not a number"
  elseif kind == "string" then
    return "'" .. value .. "'"
  elseif kind == "number" or kind == "boolean" or kind == "nil" then
    return tostring(value)
  end
  return kind
end

local function print(...)
  for i = 1, select("#", ...) do
    write(show((select(i, ...))), " ")
  end
  write("\n")
end

local shared = {
  assert = assert, coroutine = coroutine, error = error, getmetatable = getmetatable,
  ipairs = ipairs, next = next, pairs = pairs, pcall = pcall, print = print, rawget = rawget,
  select = select, setmetatable = setmetatable, tonumber = tonumber, type = type, unpack = unpack,
  one = 1, text = "text"
}

function shared.id(...)
  return ...
end

function shared.tostring(value)
  return show(value)
end

function shared.key(value)
  local kind = type(value)
  -- Debian's Lua hashes only a part of a longer string, so its tables have another order than in Redis.
  if kind == "string" and #value > 31 then
    return "long string"
  end
  return (kind == "table" or kind == "function" or kind == "thread") and kind or value
end

function shared.copy(table)
  if type(table) ~= "table" then
    return table
  end
  local copied = {}
  for key, value in next, table do
    copied[key] = value
  end
  return copied
end

local function run(name, source)
  write("== ", name, "\n")
  local program, message = loadstring(source, "=p")
  if program then
    local globals = setmetatable({}, {__index = shared})
    globals.list = {1, 2, 3, a = 1, name = "n"}
    setfenv(program, globals)
    print(pcall(program, 1, "two", nil, 4))
  else
    write(message, "\n")
  end
end

