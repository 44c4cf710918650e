// Node-RED, unchanged and without its editor, driven as browser/remote.mjs is. Its one argument is a folder with flows.json,
// which has for each client a broker KEY, an output KEY-out, and an input KEY-FILTER for each filter.
const readline = require('node:readline');
const RED = require('node-red');

const tell = (key, event) => console.log(JSON.stringify({key, ...event}));
const send = (id, message) => RED.nodes.getNode(id).receive(message);
const until = async condition => { while (!condition()) await new Promise(resolve => setTimeout(resolve, 5)); };

const calls = {
  async connect({key, clean}) {
    send(`${key}-out`, {action: 'connect', broker: {cleansession: clean}});
    await until(() => RED.nodes.getNode(key).connected);
  },
  async subscribe({key, filter, qos, nl, rap, rh}) {
    send(`${key}-${filter}`, {action: 'subscribe', topic: {topic: filter, qos, nl, rap, rh}});
  },
  async unsubscribe({key, filter}) {
    send(`${key}-${filter}`, {action: 'unsubscribe', topic: filter});
  },
  async publish({key, topic, payload, qos, retain, properties}) {
    if (properties.correlationData) properties.correlationData = Buffer.from(properties.correlationData);
    send(`${key}-out`, {...properties, topic, payload: Buffer.from(payload, 'hex'), qos, retain});
  },
  async disconnect({key}) {
    await new Promise(resolve => RED.nodes.getNode(key).disconnect(resolve));
  },
};

RED.init(require('node:http').createServer(), {
  userDir: process.argv[2], flowFile: 'flows.json', httpAdminRoot: false, httpNodeRoot: false, credentialSecret: false,
  telemetry: {enabled: false, updateNotification: false}, externalModules: {autoInstall: false, palette: {allowInstall: false}},
  logging: {console: {level: 'off'}},
});
RED.hooks.add('onSend', events => {
  for (const {source: {node}, msg: {_msgid, _topic, payload, correlationData, ...rest}} of events) {
    tell(node.broker, {message: {...rest, input: node.name, payload: payload.toString('hex'), correlationData: correlationData?.toString('hex')}});
  }
});
RED.events.once('flows:started', () => {
  readline.createInterface({input: process.stdin}).on('close', () => process.exit()).on('line', line => {
    const call = JSON.parse(line);
    calls[call.what](call).then(() => tell(call.key, {result: null}), error => tell(call.key, {error: String(error)}));
  });
  tell('', {result: 'ready'});
});
RED.start();
