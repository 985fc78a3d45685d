// redis-semaphore 5.8.0, its Mutex: one Redis; renews by itself and tells when the lock is lost.
// npm install redis-semaphore ioredis
const Redis = require('ioredis')
const { Mutex } = require('redis-semaphore')
const { createInterface } = require('readline')

const send = (answer) => console.log(JSON.stringify(answer))
let redis, mutex

const adapter = {
  hello(ask) {
    redis = new Redis(ask.redis[0])
    redis.on('error', (error) => console.error(error.message))
    return { ok: true, lock: `redis-semaphore ${require('redis-semaphore/package.json').version}`, uses: ['redis-1'], keys: ['mutex:{lock}'] }
  },
  async acquire(ask) {
    mutex = new Mutex(redis, ask.lock, {
      lockTimeout: ask.lease_ms,
      ...(ask.wait_ms ? { acquireTimeout: ask.wait_ms } : { acquireAttemptsLimit: 1 }),
      onLockLost: () => send({ lost: true }), // without this the program would end
    })
    return { granted: await mutex.tryAcquire(), renews: true }
  },
  renew: () => ({ unsupported: true }), // the library renews by itself
  async release() {
    await mutex.release()
    return { released: null } // the library does not tell
  },
}

async function main() {
  for await (const line of createInterface({ input: process.stdin })) {
    const ask = JSON.parse(line)
    send(await Promise.resolve(ask).then(adapter[ask.op]).catch((error) => ({ error: String(error) })))
  }
  process.exit()
}
main()
