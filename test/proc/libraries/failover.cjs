// Libraries at work while leaders are killed: node failover.cjs NAME PORT. See test/proc/13-libraries-failover.py.
const assert = require('node:assert/strict');
const { host, ports, ioredis, until, socketServer, socketClient, main } = require('./support.cjs');

const name = process.argv[2];
const control = ioredis(0);
const connection = { host, port: ports[0] };
const done = (n) => control.rpush(`done:${name}`, n);

// Submits pieces of work 0, 1, 2, ... until it is told to stop, says how many, and lives on for its workers.
async function produce(submit) {
  let count = 0;
  await until(async () => (await submit(count++), control.exists('stop')));
  await control.set(`submitted:${name}`, count);
  await new Promise(() => {});
}

main({
  'ioredis-sentinel'() {
    const client = new (require('ioredis'))({ sentinels: ports.map((port) => ({ host, port })), name: 'any-name', db: 0 });
    let count = 0;
    client.on('error', () => {});
    return until(() => client.sadd('done:ioredis', count).then(() => void count++, () => {}));
  },

  bullmq() {
    const { Queue, Worker } = require('bullmq');
    const queue = new Queue(name, { connection });
    new Worker(name, (job) => done(job.data.n), { connection, concurrency: 4 });
    return produce((n) => (n % 2 ? queue.add('one', { n }) : queue.addBulk([{ name: 'bulk', data: { n } }])));
  },

  'bee-queue'() {
    const queue = new (require('bee-queue'))(name, { redis: connection });
    queue.process(4, async (job) => done(job.data.n));
    return produce((n) => queue.createJob({ n }).save());
  },

  redlock() {
    const rivals = [0, 1].map(() => new (require('redlock'))([ioredis(0)], { retryCount: -1, retryDelay: 10, retryJitter: 5 }));
    return produce(async (n) => {
      await Promise.all(rivals.map(async (rival) => {
        const lock = await rival.lock('resource', 600000);
        assert.equal(await control.incr('inside'), 1);
        await control.decr('inside');
        await lock.unlock();
      }));
      await done(n);
    });
  },

  // Publishing may lose a message when the leader changes, so each is repeated until it is heard. No copy may come
  // twice or out of order.
  async 'socket.io'() {
    const server = () => socketServer(require('@socket.io/redis-adapter').createAdapter(ioredis(0), ioredis(0)));
    const sender = await server();
    let [sent, heard] = [0, 0];
    (await socketClient(await server())).on('news', (number) => {
      assert.ok(number > heard, `${number} after ${heard}`);
      heard = number;
    });
    return produce(async (n) => {
      const before = sent;
      await until(() => heard > before || void sender.emit('news', ++sent));
      await done(n);
    });
  },
});
