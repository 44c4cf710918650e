// A house whose devices announce themselves as to Home Assistant. Its meter has run for a year.
import { execFileSync } from "node:child_process";
import { setTimeout as pause } from "node:timers/promises";
import mqtt from "mqtt";
import { setup } from "./scenes.mjs";

export const MARKUP = '=<img src="x">', MINUTE = 6e4, HOUR = 36e5, KWH_AN_HOUR = 0.5;

const cli = (words, input) => String(execFileSync("redis-cli", ["-e", "--json", "-p", setup.redis, "--user", "admin", ...words],
  { input, maxBuffer: 1 << 26, env: { ...process.env, REDISCLI_AUTH: setup.password } }));
export const call = (...words) => JSON.parse(cli(words));
export const callAll = (lines) => cli([], lines.join("\n"));

export async function until(isSo) {
  for (const end = Date.now() + 2 * MINUTE; !isSo(); await pause(200)) if (Date.now() > end) throw new Error(`never: ${isSo}`);
}

const sensor = (name, device_class, unit_of_measurement, more) => ["sensor", { name, device_class, unit_of_measurement, ...more }];
const ENTITIES = {
  temperature: sensor("Temperature", "temperature", "°C"), humidity: sensor("Humidity", "humidity", "%"), power: sensor("Power", "power", "W"),
  energy: sensor("Energy", "energy", "kWh", { state_class: "total_increasing" }), odd: sensor(MARKUP, undefined, MARKUP),
  linkquality: sensor("Link quality", undefined, "lqi", { entity_category: "diagnostic" }),
  door: ["binary_sensor", { name: "Door", device_class: "door" }], leak: ["binary_sensor", { name: "Leak", device_class: "moisture" }],
  relay: ["switch", { name: "Switch" }], lock: ["lock", { name: "Lock" }],
};

const DEVICES = [
  ["Bathroom", "Air", { temperature: 22.8, humidity: 64 }], ["Bathroom", "Washing machine", { power: 412, leak: "OFF" }],
  ["Bedroom", "Bedside lamp", { relay: "OFF" }], ["Bedroom", "Thermometer", { temperature: 18.4, humidity: 51 }],
  ["Cellar", "Boiler", { temperature: 57.5 }], ["Cellar", "Floor", { leak: "OFF" }], ["Cellar", "Freezer", { temperature: -18.5, linkquality: 90 }],
  ["Garage", "Main meter", { power: 1340, energy: 9000 }], ["Garage", "Gate", { door: "OFF" }], ["Garage", "Wallbox", { relay: "OFF", power: 0 }],
  ["Garden", "Greenhouse", { temperature: 9.1 }], ["Hall", "Front door", { lock: "LOCKED", door: "OFF" }],
  ["Kitchen", "Fridge", { temperature: 4.2 }], ["Kitchen", "Dishwasher", { power: 3 }], ["Kitchen", "Sink", { leak: "OFF" }],
  ["Living room", "Heater", { relay: "ON", power: 807.6 }], ["Living room", "Sofa", { temperature: 21.4, humidity: 45 }], ["Living room", "Standing lamp", { relay: "ON" }],
  ["Workshop", "Lathe", { relay: "OFF" }], ["Workshop", MARKUP, { odd: 7 }],
];

const pick = (field) => `{{ value_json.${field} }}`;
const APPLIANCES = [
  ["Bathroom", "Radiator", "climate", { temperature: 21.5, setpoint: 22, mode: "heat" }, {
    curr_temp_t: "~", curr_temp_tpl: pick("temperature"), temp_stat_t: "~", temp_stat_tpl: pick("setpoint"), temp_cmd_t: "~/set", min_temp: 4, max_temp: 35, temp_step: 0.5,
    mode_stat_t: "~", mode_stat_tpl: pick("mode"), mode_cmd_t: "~/set", modes: ["off", "heat"] }],
  ["Kitchen", "Blind", "cover", { state: "open", position: 70 }, { stat_t: "~", val_tpl: pick("state"), cmd_t: "~/set", pos_t: "~", pos_tpl: pick("position"), set_pos_t: "~/set" }],
  ["Garage", "Ceiling lamp", "light", { state: "ON", brightness: 127 }, { schema: "json", stat_t: "~", cmd_t: "~/set", brightness: true, bri_scl: 254 }],
  ["Hall", "Siren", "siren", {}, { cmd_t: "~/set", cmd_tpl: "{{ tone | default('fire') }}", cmd_off_tpl: "quiet" }],
];

function historyOf(field, value, number, now) {
  const ages = (count, step) => Array.from({ length: count }, (_, index) => (count - index) * step), hour = now - (now % HOUR) - 1;
  if (field === "energy") return ages(400 * 24, HOUR).map((age) => [hour + HOUR - age, value - (KWH_AN_HOUR * age) / HOUR]);
  if (typeof value === "string") return ages(6, (3 + (number % 3) / 2) * HOUR).map((age, index) => [now - age, ["leak", "lock"].includes(field) ? 0 : (index + (value === "OFF")) % 2]);
  return ages(72, 20 * MINUTE).map((age) => [now - age, +(value * (1 + 0.06 * Math.sin(age / HOUR / (1.5 + (number % 4))) + 0.015 * Math.sin((number * age) / HOUR / 7))).toFixed(1)]);
}

export async function openHouse() {
  const client = await mqtt.connectAsync(`mqtt://127.0.0.1:${setup.mqtt}`, { username: "admin", password: setup.password, keepalive: 0, reconnectPeriod: 0 });
  const publish = (topic, payload, retain) => client.publishAsync(topic, typeof payload === "string" ? payload : JSON.stringify(payload), { qos: 1, retain });
  const more = Array.from({ length: setup.devices - DEVICES.length - APPLIANCES.length }, (_, index) => [`Yard ${1 + Math.floor(index / 40)}`, `Probe ${index + 1}`, { temperature: 12, humidity: 70 }]);
  const all = [...DEVICES, ...more].map(([place, name, values], index) => ({ place, name, values, id: `d${index}` })), named = (name) => all.find((one) => one.name === name);
  const report = (name, values) => publish(`house/${named(name).id}`, values), commands = [];
  client.on("message", (topic, payload) => commands.push(`${all.find(({ id }) => id === topic.split("/")[1]).name} ${payload}`));
  await client.subscribeAsync("house/+/set");

  call("DEVICE", "ADOPT", "HOMEASSISTANT", "READINGS");
  await publish("house/status", "online", true);
  for (const { id, name, place, values } of all) {
    await Promise.all(Object.keys(values).map((field) => publish(`homeassistant/${ENTITIES[field][0]}/${id}/${field}/config`, {
      ...ENTITIES[field][1], unique_id: `${id}_${field}`, state_topic: `house/${id}`, value_template: `{{ value_json.${field} }}`, availability_topic: "house/status",
      ...(["relay", "lock"].includes(field) && { command_topic: `house/${id}/set` }), device: { identifiers: [id], name, suggested_area: place },
    }, true)));
  }
  const count = all.flatMap(({ values }) => Object.keys(values)).length;
  await until(() => call("DEVICE", "ENTITIES").length === count);
  await Promise.all(all.map(({ name, values }) => report(name, values)));
  await until(() => call("DEVICE", "ENTITIES").every(({ heard }) => heard));

  const entities = call("DEVICE", "ENTITIES"), now = Date.now();
  const keyOf = (name, field) => entities.find(({ device, topics }) => device === named(name).id && topics[0][1].includes(field)).series;
  callAll(DEVICES.flatMap(([, name, values], number) => Object.entries(values).map(([field, value]) =>
    `TS.MADD ${historyOf(field, value, number + field.length, now).map((sample) => `${keyOf(name, field)} ${sample.join(" ")}`).join(" ")}`)));
  call("TS.DEL", keyOf("Greenhouse", "temperature"), now - 6 * HOUR, "+"); // its battery is flat
  call("TS.ADD", keyOf("Boiler", "temperature"), now + 9000 * HOUR, 85); // its clock was wrong once
  const announce = (id, [place, name, component, , config]) =>
    publish(`homeassistant/${component}/${id}/${component}/config`, { ...config, "~": `house/${id}`, avty_t: "house/status", dev: { ids: id, name, sa: place } }, true);
  for (const one of APPLIANCES) {
    all.push({ name: one[1], id: one[2] });
    await announce(one[2], one);
    await report(one[1], one[3]);
  }
  await until(() => call("DEVICE", "ENTITIES", "light").every(({ heard }) => heard));

  async function renewBlind() {
    await publish("homeassistant/cover/cover/cover/config", "", true);
    all.push({ name: "New blind", id: "cover2" });
    await announce("cover2", APPLIANCES[1]);
  }
  return { report, commands, keyOf, renewBlind, close: () => client.end(true) };
}
