// Counts with INCR until the standard input ends: rolling.mjs LIBRARY PORT HOST... See test/proc/22-rolling.py.
// The libraries' own retries are off, so that every failure shows.
import assert from 'node:assert/strict';
import Redis from 'ioredis';
import { createClient } from 'redis';

const [library, port, ...hosts] = process.argv.slice(2);
const ignore = () => {};
const ioredis = (host, options) => new Redis({ host, port: Number(port), retryStrategy: null, ...options }).on('error', ignore);
const connect = {
  ioredis,
  'ioredis-deaf': (host) => ioredis(host, { maintNotifications: 'disabled' }),
  'node-redis': (host) =>
    createClient({ RESP: 3, socket: { host, port: Number(port), reconnectStrategy: false } }).on('error', ignore).connect(),
}[library];

let running = true;
process.stdin.on('end', () => (running = false)).resume();
let retries = 0;

async function count(_, at) {
  const key = `${library}:${at}`;
  let client = await connect(hosts[at]);
  for (let expected = 1; running; expected++) {
    const value = await client.incr(key).catch(async (error) => {
      assert.match(error.message, /closed|ECONNRESET|EPIPE/i);
      retries++;
      at = (at + 1) % hosts.length;
      client = await connect(hosts[at]);
      return client.incr(key);
    });
    assert.equal(value, expected);
  }
}

await Promise.all(hosts.map(count));
process.stdout.write(`${retries}\n`, () => process.exit(0));
