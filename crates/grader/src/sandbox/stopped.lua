-- Gives the lock's key its `left_ms` for as long as the learner's script runs, and parks it again afterwards.
-- Redis lets no key expire within a script, so the script finds the key however late it runs.
local own, key = script, KEYS[1]
script = function(...)
  if left_ms then redis.call('PEXPIRE', key, left_ms) end
  local reply = own(...)
  local after_ms = redis.call('PTTL', key)
  if after_ms >= 0 then
    -- Before Redis 7.2, PTTL counts down within a script.
    if left_ms and after_ms < left_ms then after_ms = left_ms end
    redis.call('PEXPIREAT', key, parked_ms + after_ms)
  end
  return reply
end
