// node redlock 4.2.0: Redlock on five Redis nodes.
// npm install redlock@4 ioredis
// The optional argument is ioredis' commandTimeout in milliseconds. Without it, redlock waits for every node.
const Redis = require('ioredis')
const Redlock = require('redlock')
const { createInterface } = require('readline')

const RETRY = 200 // ms between two tries: the library's default
const OPTIONS = process.argv[2] ? { commandTimeout: Number(process.argv[2]) } : {}
const locks = new Map()
let redlock

const adapter = {
  async hello(ask) {
    const clients = ask.redis.map((url) => new Redis(url, OPTIONS))
    await Promise.all(clients.map((client) => new Promise((resolve) => client.once('ready', resolve))))
    redlock = new Redlock(clients)
    redlock.on('clientError', (error) => console.error(error.message))
    const uses = ask.redis.map((_, n) => `redis-${n + 1}`)
    return { ok: true, lock: `redlock ${require('redlock/package.json').version}`, uses, keys: ['{lock}'], several_locks: true }
  },
  async acquire(ask) {
    redlock.retryCount = Math.floor(ask.wait_ms / RETRY)
    const lock = await redlock.lock(ask.lock, ask.lease_ms)
    locks.set(ask.lock, lock)
    return { granted: true, valid_until_ms: lock.expiration }
  },
  async renew(ask) {
    const lock = await locks.get(ask.lock).extend(ask.lease_ms)
    return { held: true, valid_until_ms: lock.expiration }
  },
  async release(ask) {
    await locks.get(ask.lock).unlock()
    return { released: true }
  },
}
const refused = { acquire: { granted: false, reason: 'busy' }, renew: { held: false }, release: { released: false } }

async function main() {
  for await (const line of createInterface({ input: process.stdin })) {
    const ask = JSON.parse(line)
    const answer = await Promise.resolve(ask).then(adapter[ask.op])
      .catch((error) => (error instanceof Redlock.LockError ? refused[ask.op] : { error: String(error) }))
    console.log(JSON.stringify(answer))
  }
  process.exit()
}
main()
