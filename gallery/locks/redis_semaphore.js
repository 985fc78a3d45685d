// redis-semaphore 5.8.0, its Mutex: one Redis; renews by itself and tells when the lock is lost.
// npm install redis-semaphore ioredis
const Redis = require('ioredis')
const { Mutex } = require('redis-semaphore')
const { createInterface } = require('readline')

const send = (answer) => console.log(JSON.stringify(answer))
const mutexes = new Map()
let redis, acquiring

const adapter = {
  hello(ask) {
    redis = new Redis(ask.redis[0])
    redis.on('error', (error) => console.error(error.message))
    const title = `redis-semaphore ${require('redis-semaphore/package.json').version}`
    return { ok: true, lock: title, uses: ['redis-1'], keys: ['mutex:{lock}'], several_locks: true, cancel: true }
  },
  async acquire(ask) {
    const mutex = new Mutex(redis, ask.lock, {
      lockTimeout: ask.lease_ms,
      ...(ask.wait_ms ? { acquireTimeout: ask.wait_ms } : { acquireAttemptsLimit: 1 }),
      onLockLost: () => send({ lost: true, lock: ask.lock }), // without this the program would end
    })
    mutexes.set(ask.lock, mutex)
    acquiring = new AbortController()
    return { granted: await mutex.tryAcquire(acquiring.signal), renews: true }
  },
  renew: () => ({ unsupported: true }), // the library renews by itself
  async release(ask) {
    await mutexes.get(ask.lock).release()
    return { released: null } // the library does not tell
  },
}

async function main() {
  for await (const line of createInterface({ input: process.stdin })) {
    const ask = JSON.parse(line)
    // Keep reading while a call is under way, because `cancel` comes then. The library can abort only an acquire.
    if (ask.op === 'cancel') acquiring?.abort()
    else Promise.resolve(ask).then(adapter[ask.op]).catch((error) => ({ error: String(error) })).then(send)
  }
  process.exit()
}
main()
