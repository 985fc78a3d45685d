-- KEYS[1]: the lock. ARGV[1]: your token. ARGV[2]: the lease in ms. ARGV[3]: send time by your clock, in ms.
redis.call('SET', KEYS[1], ARGV[1], 'PX', ARGV[2])
return ARGV[3] + ARGV[2]
