// The main work of each Node.js library: node scenarios.cjs NAME PORT PORT PORT
const assert = require('node:assert/strict');
const { once } = require('node:events');
const { host, ports, url, ioredis, nodeRedis, until, socketServer, socketClient, main } = require('./support.cjs');

async function ioredisLike(Redis, key) {
  const [one, two] = ports.map((port) => new Redis(port, host));
  await one.pipeline().set(key, 1).incr(key).exec();
  assert.equal(await two.get(key), '2');
}

async function cache(open, key) {
  const [one, two] = [open(0), open(1)];
  await one.set(key, { a: 1 }, 600000);
  assert.deepEqual(await two.get(key), { a: 1 });
  await (two.del ?? two.delete).call(two, key);
  assert.ok(!(await open(2).get(key)));
}

function keyv(node) {
  const [{ Keyv }, { default: KeyvRedis }] = [require('keyv'), require('@keyv/redis')];
  return new Keyv(new KeyvRedis(url(node), { throwOnErrors: true })); // else a failed read looks like a missing key
}

// Broadcasts at one server until a client of the other hears it: adapters do not say when they listen.
async function broadcast(adapter) {
  const servers = [await socketServer(await adapter(0)), await socketServer(await adapter(1))];
  let heard;
  (await socketClient(servers[1])).on('news', (text) => (heard = text));
  await until(() => (servers[0].emit('news', 'hello'), heard));
  assert.equal(heard, 'hello');
  await until(async () => (await servers[0].fetchSockets()).length === 1);
}

main({
  ioredis: () => ioredisLike(require('ioredis'), 'ioredis'),
  iovalkey: () => ioredisLike(require('iovalkey'), 'iovalkey'),
  'cache-manager': () => cache((node) => require('cache-manager').createCache({ stores: [keyv(node)] }), 'manager'),
  cacheable: () => cache((node) => new (require('cacheable').Cacheable)({ secondary: keyv(node) }), 'cacheable'),
  'socket.io': () => broadcast((node) => require('@socket.io/redis-adapter').createAdapter(ioredis(node), ioredis(node))),
  'socket.io-streams': () => broadcast((node) => require('@socket.io/redis-streams-adapter').createAdapter(ioredis(node))),

  async 'ioredis-multi'() {
    const [one, two] = [ioredis(0), ioredis(1)];
    assert.deepEqual(await one.multi().set('m', 1).incr('m').exec(), [[null, 'OK'], [null, 2]]);
    await one.watch('m');
    await two.incr('m');
    assert.equal(await one.multi().incr('m').exec(), null);
  },

  async 'ioredis-pubsub'() {
    const subscriber = ioredis(0);
    await subscriber.subscribe('channel');
    const [message] = await Promise.all([once(subscriber, 'message'), ioredis(1).publish('channel', 'hello')]);
    assert.deepEqual(message, ['channel', 'hello']);
  },

  async 'node-redis'() {
    await (await nodeRedis(0)).multi().hSet('node-redis', 'a', 1).expire('node-redis', 600).exec();
    assert.equal(await (await nodeRedis(1)).hGet('node-redis', 'a'), '1');
  },

  async 'node-redis-cache'() {
    const cache = new (require('redis').BasicClientSideCache)();
    const reader = await require('redis').createClient({ url: url(0), RESP: 3, clientSideCache: cache }).connect();
    const writer = await nodeRedis(1);
    await writer.set('cached', 'old');
    await until(async () => (assert.equal(await reader.get('cached'), 'old'), cache.stats().hitCount));
    await writer.set('cached', 'new');
    await until(async () => (await reader.get('cached')) === 'new');
    for (let n = 0; n < 20; n++) {
      await reader.set('cached', n);
      await until(async () => (await reader.get('cached')) === `${n}`);
    }
  },

  async 'node-redis-sentinel'() {
    const sentinelRootNodes = ports.map((port) => ({ host, port }));
    const sentinel = await require('redis').createSentinel({ name: 'mymaster', sentinelRootNodes }).connect();
    assert.equal(await sentinel.incr('by-sentinel'), 1);
  },

  async 'node-redis-3'() {
    const batch = require('redis3').createClient(ports[0], host).multi().set('three', 1).incr('three');
    assert.deepEqual(await require('node:util').promisify(batch.exec).call(batch), ['OK', 2]);
  },

  async keyv() {
    await cache(keyv, 'keyv');
    await keyv(0).setMany([{ key: 'a', value: 1 }, { key: 'b', value: 2 }]);
    assert.deepEqual(await keyv(1).getMany(['a', 'b']), [1, 2]);
    await keyv(0).set('lasting', 1, 600000); // it sends a deadline, and checks that itself when it reads
    const left = await ioredis(1).pttl('lasting');
    assert.ok(left > 500000 && left < 610000, `${left} ms left`);
  },

  async unstorage() {
    const [{ createStorage }, { default: driver }] = [await import('unstorage'), await import('unstorage/drivers/redis')];
    await cache((node) => createStorage({ driver: driver({ url: url(node), base: 'unstorage' }) }), 'item');
  },

  async 'connect-redis'() {
    const { RedisStore } = await import('connect-redis');
    const [one, two] = [new RedisStore({ client: await nodeRedis(0) }), new RedisStore({ client: await nodeRedis(1) })];
    await one.set('id', { cookie: {}, user: 'ada' });
    assert.equal((await two.get('id')).user, 'ada');
    await two.destroy('id');
    assert.equal(await one.length(), 0);
  },

  async 'rate-limiter-flexible'() {
    const { RateLimiterRedis } = require('rate-limiter-flexible');
    const limiter = (node) => new RateLimiterRedis({ storeClient: ioredis(node), points: 2, duration: 600 });
    await limiter(0).consume('user');
    await limiter(1).consume('user');
    await assert.rejects(limiter(2).consume('user'), (refusal) => refusal.consumedPoints === 3);
    assert.equal((await limiter(0).get('user')).consumedPoints, 3);
  },

  async 'rate-limit-redis'() {
    for (const node of [0, 1, 2]) {
      const client = ioredis(node);
      const store = new (require('rate-limit-redis').RedisStore)({ sendCommand: (...words) => client.call(...words) });
      await store.init({ windowMs: 600000 });
      assert.equal((await store.increment('user')).totalHits, node + 1);
    }
  },

  async 'fastify-rate-limit'() {
    for (const node of [0, 1, 2]) {
      const app = require('fastify')();
      await app.register(require('@fastify/rate-limit'), { max: 2, timeWindow: 600000, redis: ioredis(node) });
      app.get('/', async () => 'hello');
      assert.equal((await app.inject('/')).statusCode, node < 2 ? 200 : 429);
    }
  },

  async redlock() {
    const redlock = (clients) => new (require('redlock'))(clients, { retryCount: 0 });
    // One address; then three, each with a space of its own (docs/programming/locks.md).
    for (const clients of [(node) => [ioredis(node)], () => [0, 1, 2].map((node) => ioredis(node, { db: node + 2 }))]) {
      const lock = await redlock(clients(0)).lock('redlock', 600000);
      await assert.rejects(redlock(clients(1)).lock('redlock', 600000), { name: 'LockError' });
      await (await lock.extend(600000)).unlock();
      await redlock(clients(2)).lock('redlock', 600000);
    }
    // Three addresses of one space are one vote of three: never a lock, so never a wrong one.
    await assert.rejects(redlock([0, 1, 2].map((node) => ioredis(node))).lock('one-space', 600000), { name: 'LockError' });
  },

  async 'redis-semaphore'() {
    const { Semaphore, RedlockMutex } = require('redis-semaphore');
    const options = { lockTimeout: 600000, acquireAttemptsLimit: 1 };
    const [one, two, three] = [0, 1, 2].map((node) => new Semaphore(ioredis(node), 'pool', 2, options));
    assert.deepEqual([await one.tryAcquire(), await two.tryAcquire(), await three.tryAcquire()], [true, true, false]);
    await one.release();
    assert.ok(await three.tryAcquire());
    const mutex = () => new RedlockMutex([0, 1, 2].map((node) => ioredis(node, { db: node + 2 })), 'mutex', options);
    assert.deepEqual([await mutex().tryAcquire(), await mutex().tryAcquire()], [true, false]);
  },

  async 'graphql-subscriptions'() {
    const pubsub = new (require('graphql-redis-subscriptions').RedisPubSub)({ publisher: ioredis(0), subscriber: ioredis(1) });
    let heard;
    await pubsub.subscribe('topic', (message) => (heard = message));
    await pubsub.publish('topic', { a: 1 });
    assert.deepEqual(await until(() => heard), { a: 1 });
  },

  async bullmq() {
    const { Queue, QueueEvents, Worker, FlowProducer } = require('bullmq');
    const at = (node) => ({ connection: { host, port: ports[node] } });
    const [queue, events] = [new Queue('mq', at(0)), new QueueEvents('mq', { ...at(1), lastEventId: '0' })];
    new Worker('mq', async (job) => {
      if (job.name === 'flaky' && !job.attemptsMade) throw new Error('once');
      return job.name === 'sum' ? Object.values(await job.getChildrenValues()).reduce((a, b) => a + b) : job.data.n * 2;
    }, at(2));
    const jobs = await queue.addBulk([
      { name: 'delayed', data: { n: 1 }, opts: { delay: 50 } },
      { name: 'urgent', data: { n: 2 }, opts: { priority: 1 } },
      { name: 'flaky', data: { n: 3 }, opts: { attempts: 2 } },
    ]);
    const children = [4, 5].map((n) => ({ name: 'part', queueName: 'mq', data: { n } }));
    jobs.push((await new FlowProducer(at(1)).add({ name: 'sum', queueName: 'mq', children })).job);
    assert.deepEqual(await Promise.all(jobs.map((job) => job.waitUntilFinished(events))), [2, 4, 6, 18]);
    assert.equal(await queue.getCompletedCount(), 6);
  },

  async bull() {
    const Queue = require('bull');
    new Queue('old', url(1)).process(async (job) => job.data.n * 2);
    assert.equal(await (await new Queue('old', url(0)).add({ n: 21 }, { delay: 20 })).finished(), 42);
  },

  async 'bee-queue'() {
    const queue = (node) => new (require('bee-queue'))('bee', { redis: { host, port: ports[node] } });
    const job = await (await queue(0).ready()).createJob({ n: 21 }).save();
    queue(1).process(async (taken) => taken.data.n * 2);
    assert.deepEqual(await once(job, 'succeeded'), [42]);
  },

  async 'node-resque'() {
    const { Queue, Worker } = require('node-resque');
    const jobs = { add: { perform: async (a, b) => a + b } };
    const queue = new Queue({ connection: { redis: ioredis(0) } }, jobs);
    const worker = new Worker({ connection: { redis: ioredis(1) }, queues: ['math'], timeout: 50 }, jobs);
    await Promise.all([queue.connect(), worker.connect()]);
    await queue.enqueue('math', 'add', [1, 2]);
    const [success] = await Promise.all([once(worker, 'success'), worker.start()]);
    assert.equal(success[2], 3);
  },
});
