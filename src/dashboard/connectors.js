// The connectors, put together from what each node reports of its own machine, as in src/connectors/runner/states.c.
import { get } from "./client.js";
import { ago, card, count, encode, goTo, heading, make, nothing, quiet, table, tag, text } from "./elements.js";
import { counted } from "./model.js";
import { drawAddReceiver, drawReceiverButtons } from "./receiver_forms.js";

const BY_WEIGHT = ["nowhere", "cut off", "starting", "failing"];
const ON_FIRST_PAGE = 6;

// Which machine's state is the connector's: the holder's, else that of one that knows why nobody holds it.
/** @param {ConnectorReport} connectorReport */
function weightOf({ holds, state, words }) {
  if (holds) return 4;
  if (state === "elsewhere") return 0;
  if (words) return 3;
  return state === "standby" ? 2 : 1;
}

/** @param {ConnectorName} connectorName @param {Member[]} nodes @returns {Connector} */
function stateOf({ name, kind }, nodes) {
  const machines = nodes.flatMap(({ id, age_ms: age, report }) =>
    report.connectors.here.filter((one) => one.name === name).map((one) => ({ ...one, id, age })));
  const weight = Math.max(0, ...machines.map(weightOf)), holder = machines.find(({ holds }) => holds);
  const successes = machines.filter((one) => "success_age_ms" in one).map((one) => one.success_age_ms + one.age);
  const state = holder?.state ?? BY_WEIGHT[weight];
  return { name, kind, holder, state, machines, successes, alert: weight < 2 || machines.some(({ alert }) => alert) };
}

/** @param {Cluster} report */
export function connectorsOf(report) {
  const nodes = report.nodes.filter((node) => node.report?.connectors);
  const newest = nodes.map((node) => node.report.connectors).sort((a, b) => b.version - a.version)[0];
  const current = report.nodes.some((node) => node.report?.spaces.some(({ name, writable }) => name === "system" && writable));
  const all = [...(newest?.defined ?? []), ...(current ? [] : nodes.flatMap((node) => node.report.connectors.here))];
  return [...new Map(all.map((one) => [one.name, one])).values()].map((one) => stateOf(one, nodes));
}

/** @param {Connector} connector */
function toneOf({ alert, state, holder }) {
  if (alert) return "bad";
  if (state === "failing") return "warn";
  return holder && state !== "starting" ? "good" : "none";
}

/** @param {Connector} connector */
function wordsOf({ state, machines }) {
  if (state === "nowhere") return make("div", "", "No machine that may run it has skein-connectors running, or answers.");
  return machines.filter((one) => one.words).map((one) => make("div", "", quiet(`Node ${one.id}: `), text(encode(one.words), 600)));
}

/** @param {Connector} connector */
const successOf = ({ successes }) => successes.length > 0 && ago(Math.min(...successes));

/** @param {Connector} connector */
function rowOf(connector) {
  const { name, kind, holder, state } = connector;
  return [name, kind, tag(toneOf(connector), state), holder ? `Node ${holder.id}` : "", count(holder?.waiting ?? 0), successOf(connector) || "never",
    wordsOf(connector), kind === "notify" && drawReceiverButtons(name)];
}

// For the page Site. Those in trouble come first, with the far side's last words.
/** @param {Cluster} cluster */
export function drawConnectors(cluster) {
  /** @param {Connector} one */
  const troubled = (one) => one.alert || one.state === "failing";
  const all = connectorsOf(cluster).sort((a, b) => Number(troubled(b)) - Number(troubled(a)));
  const rows = all.slice(0, ON_FIRST_PAGE).map((one) => make("div", "item",
    make("div", "row", make("span", "", make("b", "", one.name), quiet([` ${one.kind}`, successOf(one) && ` · worked ${successOf(one)}`])),
      tag(toneOf(one), one.state)), troubled(one) && make("div", "words", wordsOf(one))));
  return card("connectors", null, heading("Connectors", all.length > 0 && goTo("connectors", {}, `All ${all.length}`)),
    rows.length ? rows : nothing([make("code", "", "skein connector add"), " sends alarms, readings or backups elsewhere. This site has none."]));
}

/** @returns {Promise<View>} */
export async function connectors() {
  const response = await get("report");
  if (!response.ok) throw new Error((await response.text()).trim());
  const all = connectorsOf(await response.json()), alerts = all.filter(({ alert }) => alert).length;
  const headings = ["Connector", "Kind", "State", "On", "#Waiting", "#Last success", "Last words", "#"];
  return {
    tone: alerts ? "warn" : "none",
    title: alerts ? `${counted(alerts, "connector")} ${alerts > 1 ? "need" : "needs"} attention` : counted(all.length, "connector"),
    detail: "Each runs on one machine at a time. Another takes over when that one dies or cannot reach the far side.",
    buttons: drawAddReceiver(),
    cards: [card("full", null, all.length ? table(headings, all.map(rowOf)) : nothing("A receiver sends alarms to a phone or by mail. skein connector add makes the other kinds, such as a backup."))],
  };
}
