// The page Site: is my site well?
import { drawAlarms, readAlarms } from "./alarms.js";
import { ask, fieldsOf } from "./client.js";
import { drawConnectors } from "./connectors.js";
import { drawAddDevice } from "./device_forms.js";
import { card, count, drawRate, goTo, heading, make, meter, nothing, problem, quiet, since, tag, text } from "./elements.js";
import { drawRoom } from "./history.js";
import { counted, spacesOf } from "./model.js";
import { isDefaultReadable, live } from "./report.js";
import { drawPublish } from "./topic_forms.js";
import { alarmCountsOf, clusterVerdictOf, deviceCountsOf, healthOf, siteVerdictOf } from "./verdict.js";

const LOST_SHOWN = 6, BROKEN_SHOWN = 6;

/** @param {string} title @param {string} view @param {...Child} children */
const tile = (title, view, ...children) => make("a", { class: "card tile", href: `#${view}` }, make("h2", "", title), children);
/** @param {Child} value @param {string} [words] */
const figure = (value, words) => make("p", "figure", make("b", "", value), quiet(words));

/** @param {DeviceCounts} counts */
function drawDevices(counts) {
  if (!counts?.registered) return [figure("0", "registered"), meter([], 1), nothing("Add the first one")];
  const { registered, online, sleeping, lost, offline, unknown } = counts;
  const others = Object.entries({ lost, sleeping, offline, "never seen": unknown }).filter(([, size]) => size);
  return [figure(count(online + sleeping), `of ${count(registered)} ${sleeping ? "in touch" : "online"}`),
    meter([["good", online + sleeping], ["bad", lost]], registered),
    nothing(others.map(([words, size]) => `${count(size)} ${words}`).join(" · ") || "None is missing")];
}

/** @param {Cluster} cluster */
function drawMessages(cluster) {
  const brokers = cluster.nodes.map((node) => node.report?.mqtt).filter(Boolean);
  if (!brokers.length) return [figure("Off"), nothing("The setting mqtt-port turns MQTT on.")];
  return [drawRate(live.rates, "a second"), nothing(`${counted(brokers.reduce((sum, { clients }) => sum + clients, 0), "client")} connected`)];
}

/** @param {Cluster} cluster */
function drawCluster(cluster) {
  const { tone, title } = clusterVerdictOf(cluster), { nodes } = cluster;
  /** @param {Member} member */
  const toneOf = ({ report }) => (!report ? "bad" : report.troubles.length ? "warn" : "good");
  return [figure(nodes.filter((node) => node.report).length, `of ${counted(nodes.length, "node")} up`),
    make("div", "nodes", nodes.map((node) => make("i", { class: toneOf(node), title: `Node ${node.id}` }))),
    tone === "good" ? nothing("Every space takes writes") : make("p", `toned ${tone}`, title)];
}

// Each says what to do about it.
/** @param {SitePromise[]} promises @param {Advice[]} advice */
function drawBroken(promises, advice) {
  const broken = promises.filter(({ state }) => state === "broken").sort((a, b) => Number(b.alarm) - Number(a.alarm));
  const notes = [...broken, ...advice.map(({ name, text: words }) => ({ name: `Advice (${name})`, text: words }))];
  /** @param {Advice} note */
  const drawOne = ({ name, text: words }) => make("p", "note warn", make("b", "", name), `: ${words}`);
  return notes.length > 0 && make("div", "full troubles", notes.slice(0, BROKEN_SHOWN).map(drawOne),
    notes.length > BROKEN_SHOWN && nothing([`And ${notes.length - BROKEN_SHOWN} more: `, make("code", "", "skein promise"), " lists all."]));
}

async function readLost() {
  if (!isDefaultReadable()) throw new Error("This node cannot read which they are.");
  return ask(["DEVICE", "FIND", "PRESENCE", "lost", "COUNT", LOST_SHOWN, "FULL"]);
}

/** @param {DeviceCounts} counts */
async function drawLost(counts) {
  const found = counts?.lost ? await readLost().catch((/** @type {Error} */ error) => error) : [];
  /** @param {Device} one */
  const drawOne = (one) => make("div", "item row", make("span", "", goTo("devices", { id: one.id }, text(one.id)),
    quiet([one.name, one.place].filter(Boolean).map((words, index) => [index ? " · " : " ", text(words, 60)]))), tag("bad", `lost ${since(one.since) || ""}`));
  return card("lost", null, heading("Lost devices", counts?.lost > 0 && goTo("devices", { presence: "lost" }, `All ${count(counts.lost)}`)),
    found instanceof Error ? problem(found) : found.length ? found.map(fieldsOf).map(drawOne)
      : nothing("None. A device is lost when it goes without a goodbye, or is overdue."));
}

// A view that begins with the verdict and the open alarms. `drawRest` gives its buttons, fields and further cards.
/** @param {State} state @param {(cluster: Cluster) => Promise<View>} drawRest @returns {Promise<View>} */
export async function withVerdict(state, drawRest) {
  const { cluster, obstacle } = live;
  if (!cluster && !obstacle) return { title: "", cards: [] };
  if (cluster && obstacle) return { ...obstacle, stale: true };
  const rules = cluster && alarmCountsOf(cluster);
  const open = (rules ?? []).reduce((sum, rule) => sum + rule.firing + rule.acknowledged + rule.resolved + rule.shelved, 0);
  const [alarms, { buttons, fields, cards }] = await Promise.all([readAlarms(rules, state.rules), drawRest(cluster)]);
  const narrow = state.rules || alarms.failures.some((error) => error.message.startsWith("NOPERM"));
  return {
    ...(live.obstacle ?? obstacle ?? siteVerdictOf(live.cluster ?? cluster)), buttons,
    fields: [...(narrow ? [{ name: "rules", label: "Only rules that begin with" }] : []), ...(fields ?? [])],
    cards: [drawAlarms(alarms, state.rules ? 0 : open, state.alarms === "all"), cards],
  };
}

/** @param {State} state */
export const site = (state) => withVerdict(state, async (cluster) => (!cluster ? {} : {
  buttons: [drawPublish("Publish", ""), drawAddDevice()],
  cards: [
    drawBroken(healthOf(cluster)?.promises ?? [], healthOf(cluster)?.advice ?? []),
    make("div", "tiles full", tile("Devices", "devices", drawDevices(deviceCountsOf(cluster))), tile("Messages", "topics", drawMessages(cluster)),
      tile("History", "series", drawRoom(spacesOf(cluster))), tile("Cluster", "cluster", drawCluster(cluster))),
    make("div", "halves full", await drawLost(deviceCountsOf(cluster)), drawConnectors(cluster)),
  ],
}));
