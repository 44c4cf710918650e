// The MQTT clients of all nodes.
import { askAll, fieldsOf, nextOf, PAGE, paging, pairsOf, patternOf } from "./client.js";
import { card, count, make, nothing, pager, problem, quiet, table, tag, text } from "./elements.js";
import { bytes, counted } from "./model.js";
import { live } from "./report.js";
import { drawKick } from "./topic_forms.js";

const PATIENCE_MS = 2000; // with a node

// Each node lists the cluster's sessions and its own connections. Only a client's own node knows what it has dropped for it, so
// that node's row wins. A user who may not ask all nodes gets this one's list.
/** @param {string} pattern @param {string} [after] */
export async function readClients(pattern, after) {
  /** @type {["MQTT", "CLIENTS", ...Word[]]} */
  const command = ["MQTT", "CLIENTS", pattern, ...paging(after)];
  const [all] = await askAll([["NODE", "QUERY", "ALL", "PARTIAL", "TIMEOUT", PATIENCE_MS, ...command]]);
  /** @type {[node: number, reply: Flat<MqttClient>[] | Error][]} */
  const nodes = all instanceof Error ? [[0, (await askAll([command]))[0]]] : pairsOf(all);
  /** @type {Map<string, MqttClient>} */
  const byId = new Map();
  const failed = nodes.flatMap(([node, error]) => (error instanceof Error ? [{ node, error }] : []));
  if (failed.length === nodes.length) throw failed[0].error;
  for (const client of nodes.flatMap(([, reply]) => (reply instanceof Error ? [] : reply.map(fieldsOf)))) {
    if (!byId.has(client.id) || client.dropped !== null) byId.set(client.id, client);
  }
  /** @param {string} whose @param {Error} error */
  const lacks = (whose, error) => new Error(`Clients of ${whose} may be missing: ${error.message.replace(/^[A-Z]+ /, "")}`);
  return {
    list: [...byId.values()].sort((a, b) => (a.id < b.id ? -1 : 1)),
    failures: all instanceof Error ? [lacks("other nodes", all)] : failed.map(({ node, error }) => lacks(`node ${node}`, error)),
  };
}

/** @param {MqttClient} client */
function rowOf(client) {
  return [
    text(client.id, 120), client.node ? tag("good", `node ${client.node}`) : tag("none", "away"), client.node > 0 && text(client.address),
    client.expiry ? "stored" : "clean", count(client.subscriptions), count(client.backlog),
    client.dropped === null ? quiet("–") : make("span", client.dropped ? "toned warn" : "", count(client.dropped)),
    drawKick(client.id),
  ];
}

/** @param {string | Error} info */
function headlineOf(info) {
  if (info instanceof Error) return { title: "MQTT clients" };
  const figures = Object.fromEntries([...info.matchAll(/^mqtt_(\w+):(\d+)/gm)].map((match) => [match[1], Number(match[2])]));
  if (!("clients" in figures)) return { title: "MQTT is off", detail: "The setting mqtt-port turns it on." };
  const connected = live.cluster?.nodes.reduce((sum, node) => sum + (node.report?.mqtt?.clients ?? 0), 0);
  return {
    title: connected === undefined ? "MQTT clients" : `${counted(connected, "client")} connected`,
    detail: `The cluster has ${counted(figures.sessions, "session")}, ${count(figures.sessions_away)} of them away, and queues `
      + `${counted(figures.queued_messages, "message")} (${bytes(figures.queued_bytes)} of ${bytes(figures.limit_bytes)}). `
      + `Dropped so far: ${count(figures.queue_dropped_total)} from full queues, ${count(figures.messages_dropped_total)} by this node.`,
  };
}

/** @param {State} state @returns {Promise<View>} */
export async function clients({ match, after }) {
  const [[info], { list, failures }] = await Promise.all([askAll([["INFO", "mqtt"]]),
    readClients(patternOf(match), after).catch((error) => ({ list: null, failures: [error] }))]);
  const headings = ["Client", "Connected", "Address", "Session", "#Subscriptions", "#Backlog", "#Dropped", "#"];
  return {
    ...headlineOf(info),
    fields: [{ name: "match", label: "Client id, or *part*" }],
    cards: [card("full", null, list && [list.length ? table(headings, list.slice(0, PAGE).map(rowOf)) : nothing("No client found."), pager(nextOf(list, "id"))],
      failures.map(problem))],
  };
}
