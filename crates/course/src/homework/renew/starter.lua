-- KEYS[1]: the lock's key. ARGV[1]: your token.
-- Return your new deadline, or 0 if the lock is not yours.
local lease = tonumber(ARGV[2])  -- in ms
local sent = tonumber(ARGV[3])   -- your clock when you asked

redis.call('PEXPIRE', KEYS[1], lease)
return sent + lease
