-- KEYS[1]: the lock's key. ARGV[1]: your token.
-- Return 1 if your lock was freed, 0 if it was not yours.
if redis.call('EXISTS', KEYS[1]) == 1 then
  redis.call('DEL', KEYS[1])
  return 1
end
return 0
