-- Runs the learner's script, which is the function `script`, and returns what it called and printed, then its reply.
-- The learner's script comes first in the text that Redis gets, so that errors have its line numbers.
local MAX_NOTES, MAX_BYTES = 20, 400
local notes = {}

local function words(...)
  local all = {}
  for at = 1, math.min(select('#', ...), MAX_NOTES) do
    local value = select(at, ...)
    if type(value) == 'table' then
      value = value.ok and "{ok = '" .. tostring(value.ok) .. "'}" or value.err or 'a table'
    end
    all[at] = tostring(value):sub(1, MAX_BYTES)
  end
  return table.concat(all, ' '):sub(1, MAX_BYTES)
end

local function note(call, reply)
  if #notes < 2 * MAX_NOTES then
    table.insert(notes, call)
    table.insert(notes, reply)
  elseif #notes == 2 * MAX_NOTES then
    table.insert(notes, 'further calls')
    table.insert(notes, 'not shown')
  end
end

local function send(...)
  local reply = redis.pcall(...)
  note(words(...), type(reply) == 'string' and "'" .. words(reply) .. "'" or words(reply))
  return reply
end

local function field(_, name)
  if name == 'pcall' then return send end
  if name ~= 'call' then return redis[name] end
  -- `return redis.call(...)` leaves no line on the stack, so take the line when the name is looked up.
  local _, place = pcall(error, '', 3)
  return function(...)
    local reply = send(...)
    if type(reply) == 'table' and reply.err then error(place .. reply.err, 0) end
    return reply
  end
end

local reply = script(setmetatable({}, { __index = field }), function(...) note('print', words(...)) end)
return { notes, reply }
