// MQTT.js clients that mqtt_libraries.py drives: a JSON line in for each call, a JSON line out for each event.
import readline from 'node:readline';
import mqtt from 'mqtt';

const clients = new Map();
const tell = (key, event) => console.log(JSON.stringify({key, ...event}));

const calls = {
  connect({key, port, name, version, clean, lasting}) {
    const properties = version === 5 && lasting ? {sessionExpiryInterval: 3600} : undefined;
    const client = mqtt.connect({host: '127.0.0.1', port, clientId: name, protocolVersion: version, clean, properties, reconnectPeriod: 0, resubscribe: false});
    clients.set(key, client);
    client.stream.setNoDelay(true);
    client.on('message', (topic, payload, {qos, retain, properties}) => tell(key, {message: {...properties, topic, payload, qos, retain}}));
    return new Promise((resolve, reject) => client.on('connect', answer => resolve(answer.sessionPresent)).on('error', reject));
  },
  async subscribe({key, filter, identifier, qos, nl, rap, rh}) {
    const properties = identifier ? {subscriptionIdentifier: identifier} : undefined;
    return (await clients.get(key).subscribeAsync(filter, {qos, nl, rap, rh, properties}))[0].qos;
  },
  async unsubscribe({key, filter}) {
    await clients.get(key).unsubscribeAsync(filter);
  },
  async publish({key, topic, payload, qos, retain, properties}) {
    if (properties.correlationData) properties.correlationData = Buffer.from(properties.correlationData);
    await clients.get(key).publishAsync(topic, Buffer.from(payload, 'hex'), {qos, retain, properties});
  },
  async disconnect({key}) {
    await clients.get(key).endAsync();
  },
};

Buffer.prototype.toJSON = function () { return this.toString('hex'); };
readline.createInterface({input: process.stdin}).on('close', () => process.exit()).on('line', line => {
  const call = JSON.parse(line);
  calls[call.what](call).then(result => tell(call.key, {result: result ?? null}), error => tell(call.key, {error: String(error)}));
});
tell('', {result: 'ready'});
