// Times a Node lock library and plain commands of its client. See mod.rs.
const Redis = require('ioredis')

const [name, stores] = [process.argv[1], JSON.parse(process.argv[2])]
const RELEASE = "return redis.call('get', KEYS[1]) == ARGV[1] and redis.call('del', KEYS[1]) or 0"
const [WARM_UP, ROUNDS] = [2000, 400] // the JIT compiler needs a long warm-up
const options = name.endsWith('timeout') ? { commandTimeout: 500 } : {}
const nodes = stores.redis.slice(0, name.includes('redlock') ? 5 : 1).map((url) => new Redis(url, options))
const onEach = (command) => Promise.all(nodes.map(command))

function libraryAttempt() {
  if (name.includes('redlock')) {
    const redlock = new (require('redlock'))(nodes)
    return () => redlock.lock(name, 60000).then((lock) => lock.unlock())
  }
  const mutex = new (require('redis-semaphore').Mutex)(nodes[0], name, { lockTimeout: 60000 })
  return () => mutex.acquire().then(() => mutex.release())
}

async function main() {
  const [script] = await onEach((node) => node.script('LOAD', RELEASE))
  const library = libraryAttempt()
  const plain = async () => {
    await onEach((node) => node.set('plain', 'token', 'PX', 60000, 'NX'))
    await onEach((node) => node.evalsha(script, 1, 'plain', 'token'))
  }
  const times = [[], []]
  for (let round = 0; round < WARM_UP + ROUNDS; round++) {
    for (const [index, attempt] of [library, plain].entries()) {
      const began = performance.now()
      await attempt()
      times[index].push((performance.now() - began) * 1000)
    }
  }
  console.log(JSON.stringify(times.map((all) => all.slice(WARM_UP).sort((a, b) => a - b)[ROUNDS / 2])))
  process.stdin.on('data', () => library().then(() => 'done', () => 'an error').then(console.log))
  process.stdin.on('end', () => process.exit())
}
main()
