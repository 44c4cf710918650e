// One device: its readings, topics, twin, connections and refusals. A part that the user may not read says so, and the rest stays.
import { askAll, fieldsOf, literally, pairsOf, spaces, sure } from "./client.js";
import { readClients } from "./clients.js";
import { timeOf } from "./clock.js";
import { drawSaveButton } from "./csv.js";
import { desire, editDevice, removeDevice } from "./device_forms.js";
import { ago, card, code, count, facts, goTo, heading, make, nothing, problem, quiet, since, tag, text } from "./elements.js";
import { capital, counted, duration } from "./model.js";
import { drawPinButton } from "./pins.js";
import { drawPlot } from "./plot.js";
import { drawReadings, listReadings, placeOf, readValues } from "./readings.js";
import { readRefusals } from "./refusals.js";
import { drawReplaceButton, readWithdrawn } from "./replacement.js";
import { action } from "./rights.js";
import { addRule } from "./rule_forms.js";
import { readLines, readSeries } from "./samples.js";
import { drawRuleButton } from "./series.js";
import { drawSpans, spanOf } from "./spans.js";
import { drawSetPoints } from "./switches.js";
import { drawKick, drawPublish } from "./topic_forms.js";
import { drawStoring, linksIn, notesOf } from "./topics.js";

const READINGS_MAX = 60, PLOTS_MAX = 8, TOPICS_MAX = 12, BRANCHES_MAX = 4, REFUSALS_MAX = 10;

export const TONES = { online: "good", sleeping: "good", offline: "none", lost: "bad", unknown: "none" };

// ---- Readings ----

/** @param {Series} series */
function titleOf({ key, labels, description }) {
  const { __name__: name = key, ...others } = Object.fromEntries(labels.filter(([label]) => label !== "device" && (label !== "entity" || !description.title)));
  return [text(description.title || name, 80), Object.values(others).map((value) => quiet([" ", text(value, 40)]))];
}

/** @param {Reading[]} readings @param {Space[]} all @param {State} state */
async function drawPlots(readings, all, state) {
  const found = await Promise.all(readings.map(({ key, entity }) => readSeries(placeOf(key, all).key, placeOf(key, all).space, entity))), span = spanOf(state, found);
  const plots = await Promise.all(found.map(async (series, at) => {
    const { key, space } = series, plot = { ...await readLines([series], { ...state, span }), bare: true };
    return card("reading", null, heading(goTo("series", { space, key }, titleOf(series)), drawSaveButton(plot, "small"), drawPinButton("reading", readings[at].key, "small"),
      drawRuleButton(all.find(({ name }) => name === space), (prefix) => addRule(series, prefix), "small")), drawPlot(plot));
  }));
  return plots.length > 0 && make("div", "full", drawSpans(state, span), make("div", "halves", plots));
}

/** @param {Device} one @param {State} state */
async function drawAllReadings(one, state) {
  const [[{ readings, unread }], all] = await Promise.all([listReadings([one.id], 0), spaces()]), values = await readValues(readings.slice(0, READINGS_MAX));
  const settings = values.filter(({ entity }) => entity?.role === "setting"), rest = values.filter((value) => !settings.includes(value));
  const telling = rest.filter(({ housekeeping }) => !housekeeping), others = rest.filter(({ housekeeping }) => housekeeping);
  /** @param {Present[]} some */
  const list = (some) => make("div", "presents", drawReadings(some, all, one));
  return [
    card("full", "Readings", values.length ? list(telling) : nothing(["None yet. Series with the label ", code(`device=${one.id}`), " appear here."]),
      settings.length > 0 && [make("h3", "", "Settings"), list(settings)],
      others.length > 0 && [make("h3", "", "About itself"), list(others)],
      readings.length > values.length && make("p", "pager", goTo("series", { match: `*device=${one.id}[,}]*` }, `All ${count(readings.length)} series`))),
    await drawSetPoints(one),
    await drawPlots([...telling, ...settings].filter(({ time }) => time !== undefined).slice(0, PLOTS_MAX), all, state),
    unread.length > 0 && card("full unread", "Announced, and not stored",
      unread.map((entity) => make("div", "item", make("b", "", text(entity.title || entity.key)), make("div", "words quiet", text(entity.problem))))),
  ];
}

// ---- Topics: its own branch, and one level more ----

/** @param {Flat<Topic>[] | Error} reply @param {LinkInfo[]} links @param {string} branch */
async function drawTopics(reply, links, branch) {
  const entries = sure(reply).map(fieldsOf), branches = entries.filter((entry) => !("payload" in entry)).slice(0, BRANCHES_MAX);
  const deeper = await askAll(branches.map(({ name }) => ["MQTT", "TOPICS", name, "COUNT", TOPICS_MAX]));
  const topics = [...entries, ...deeper.flatMap((one) => sure(one).map(fieldsOf))].filter((entry) => "payload" in entry);
  if (!topics.length) return nothing(["Nothing has come below ", code(branch), " since this page was opened."]);
  return topics.slice(0, TOPICS_MAX).map((entry) => make("div", "item",
    make("div", "row", make("span", "", goTo("topics", { branch, topic: entry.name }, code(entry.name.slice(branch.length))), quiet(` ${notesOf(entry)}`)),
      drawStoring(entry.name, links, "small")),
    make("div", "words", code(entry.payload, 160))));
}

// ---- The rest ----

/** @param {Device} one */
function drawTwin(one) {
  /** @param {string} title @param {string} json @param {number} [version] */
  const state = (title, json, version) => [make("h3", "", title, version > 0 && quiet(` version ${version}`)), make("div", { class: "block", tabindex: 0 }, code(json, 32768))];
  return [state("Desired", one.desired, one["desired-version"]), state("Reported", one.reported, one["reported-version"]),
    !one.synced && state("Desired and not reported", one.delta)];
}

// `past` is the reply to DEVICE CONNECTIONS, which has the open one too.
/** @param {MqttClient} client @param {Flat<Connection>[] | Error} past */
function drawConnections(client, past) {
  const rows = (Array.isArray(past) ? past : []).map(fieldsOf).map(({ node, address, began, ended, open, why }) => make("div", "item",
    make("div", "row", make("span", "", began > 0 ? timeOf(began) : "Earlier", began > 0 && ended > 0 && ` for ${duration(ended - began)}`),
      quiet([text(address), ` to node ${node}`])),
    make("div", "words", open ? tag("good", "open") : text(why))));
  return [
    client ? nothing([client.node ? ["Connected to node ", client.node, " from ", text(client.address)] : "Its stored session waits",
      ` · ${counted(client.subscriptions, "subscription")} · ${counted(client.backlog, "message")} queued`]) : nothing("It is not connected."),
    rows, past instanceof Error && problem(past),
  ];
}

/** @param {string} id */
async function drawRefusals(id) {
  const { all, failures } = await readRefusals(literally(id)), own = all.filter((row) => row.id === id || row.user === id);
  const rows = own.slice(0, REFUSALS_MAX).map(({ action, object, why, count: times, age }) => make("div", "item",
    make("div", "row", make("span", "", tag("warn", action), " ", object && code(object, 160)), quiet([times > 1 && `${count(times)} times, `, ago(age)])),
    make("div", "words", text(why))));
  return [rows.length ? rows : nothing("No node has refused it anything since its start."), failures.map(problem)];
}

/** @param {Device} one */
function drawFacts(one) {
  /** @type {DeviceText[]} */
  const described = ["name", "kind", "manufacturer", "model", "firmware", "place", "longitude", "latitude", "via", "user", "adopted"];
  return facts([
    ["Presence", tag(TONES[one.presence], one.presence)], ["Last seen", one.presence !== "online" && since(one.seen)],
    ["Wakes every", one.every > 0 && duration(one.every * 1000)], ["Disabled", one.disabled > 0 && "yes"],
    ...described.map((name) => [capital(name), one[name] && text(one[name])]),
    ["Capabilities", one.capabilities.length > 0 && text(one.capabilities.join(", "), 2000)],
    ...pairsOf(one.labels).map(([name, value]) => [text(name), text(value)]),
  ]);
}

/** @param {State} state @returns {Promise<View>} */
export async function device(state) {
  const { id } = state, branch = `devices/${id}/`;
  const [reply, topics, links, past] = await askAll([["DEVICE", "GET", id],
    ["MQTT", "TOPICS", branch, "COUNT", TOPICS_MAX], ["MQTT", "LINKINFO"], ["DEVICE", "CONNECTIONS", id]]);
  if (!reply) return { title: text(id), detail: "There is no such device.", cards: [] };
  const one = fieldsOf(sure(reply)), [readings, messages, refusals, client] = await Promise.all([
    drawAllReadings(one, state).catch((error) => card("full", "Readings", problem(error))), drawTopics(topics, linksIn(links), branch).catch(problem),
    drawRefusals(id).catch(problem), readClients(literally(id)).then(({ list }) => list[0], (/** @type {Error} */ error) => error)]);
  const presence = one.presence === "unknown" ? "Never seen" : `${capital(one.presence)}${one.since > 0 ? ` since ${timeOf(one.since, false)}` : ""}`;
  return {
    tone: TONES[one.presence], title: text(one.name || id), detail: [presence, [one.name && id, one.place].filter(Boolean).map((words) => [" · ", text(words, 80)])],
    buttons: [action(["DEVICE", "SET", id, "NAME", ""], "Edit", () => editDevice(one)), drawReplaceButton(one, await readWithdrawn()), drawPublish("Publish", branch)],
    cards: [readings, make("div", "halves full",
      make("div", "column", card("topics", "Topics", messages), card("refusals", "Refusals", refusals),
        card("connections", null, heading("Connections", client && !(client instanceof Error) && drawKick(id)),
          client instanceof Error ? problem(client) : drawConnections(client, past))),
      make("div", "column", card("twin", null, heading("Twin", action(["DEVICE", "DESIRE", id, "{}"], "Set desired state", () => desire(one), "small")), drawTwin(one)),
        card("about", null, heading("About", action(["DEVICE", "DEL", id], "Remove", () => removeDevice(id), "small")), drawFacts(one))))],
  };
}
