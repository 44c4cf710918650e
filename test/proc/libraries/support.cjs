// What the Node.js scenarios share. They wait without a limit: the test that starts them has one.
const { once } = require('node:events');
const { setTimeout: sleep } = require('node:timers/promises');

const host = '127.0.0.1';
const ports = process.argv.slice(3).map(Number);
const url = (node) => `redis://${host}:${ports[node]}`;

module.exports = {
  host, ports, url,
  ioredis: (node, options) => new (require('ioredis'))({ host, port: ports[node], ...options }),
  nodeRedis: (node) => require('redis').createClient({ url: url(node) }).connect(),

  async until(condition) {
    for (;; await sleep(20)) {
      const found = await condition();
      if (found) return found;
    }
  },

  async socketServer(adapter) {
    const http = require('node:http').createServer().listen(0, host);
    await once(http, 'listening');
    return new (require('socket.io').Server)(http, { adapter });
  },

  async socketClient(server) {
    const client = require('socket.io-client')(`ws://${host}:${server.httpServer.address().port}`, { transports: ['websocket'] });
    await once(client, 'connect');
    return client;
  },

  async main(scenarios) {
    process.exitCode = 1; // if it runs out of things to wait for
    await scenarios[process.argv[2]]();
    process.exit(0);
  },
};
