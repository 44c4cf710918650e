// The MQTT broker: its clients, and the tree of topics.
import { askAll, fieldsOf, nextOf, PAGE, paging, sure } from "./client.js";
import { address, ago, card, code, count, link, make, nothing, pager, problem, quiet, table, tag, text } from "./elements.js";
import { bytes, counted } from "./model.js";

const OPEN_MAX = 12; // branches

// ---- Clients ----

// INFO's figures; null for a user who may not see them.
function figuresOf(info) {
  return info instanceof Error ? null : Object.fromEntries([...info.matchAll(/^mqtt_(\w+):(\d+)/gm)].map((match) => [match[1], Number(match[2])]));
}

function headlineOf(figures) {
  if (!figures) return { title: "MQTT clients" };
  if (!("clients" in figures)) return { title: "MQTT is off", detail: "The setting mqtt-port turns it on." };
  return {
    title: `${counted(figures.clients, "client")} on this node`,
    detail: `The cluster has ${counted(figures.sessions, "session")}, ${count(figures.sessions_away)} of them away, and queues `
      + `${counted(figures.queued_messages, "message")} (${bytes(figures.queued_bytes)} of ${bytes(figures.limit_bytes)}). `
      + `Dropped so far: ${count(figures.queue_dropped_total)} from full queues, ${count(figures.messages_dropped_total)} by this node.`,
  };
}

// Words without a wildcard are looked for at the beginning, which costs no more than the answer.
export const patternOf = (match = "") => (/[*?[]/.test(match) ? match : `${match.replaceAll("\\", "\\\\")}*`);

export async function clients({ match, after }) {
  const [info, found] = await askAll([["INFO", "mqtt"], ["MQTT", "CLIENTS", patternOf(match), ...paging(after)]]);
  const list = found instanceof Error ? [] : found.map(fieldsOf);
  const rows = list.slice(0, PAGE).map((client) => [
    text(client.id, 120), client.node ? tag("good", `node ${client.node}`) : tag("none", "away"), client.node > 0 && text(client.address),
    client.expiry ? "stored" : "clean", count(client.subscriptions), count(client.backlog),
    client.dropped === null ? quiet("–") : make("span", client.dropped ? "toned warn" : "", count(client.dropped)),
  ]);
  return {
    ...headlineOf(figuresOf(info)),
    fields: [{ name: "match", label: "Client id, or *part*" }],
    cards: [card("full", null, found instanceof Error ? problem(found) : [
      rows.length ? table(["Client", "Connected", "Address", "Session", "#Subscriptions", "#Backlog", "#Dropped"], rows) : nothing("No client found."),
      pager(nextOf(list, "id")),
      make("p", "pager quiet", "Only a client's own node knows what it has dropped for it, and lists it if it is clean and has no will."),
    ])],
  };
}

// ---- Topics. No topic has a +, so that separates the open branches in the address ----

const parentOf = (name) => name.slice(0, name.slice(0, -1).lastIndexOf("/") + 1);

function drawTopic({ name, retained, messages, age, size, payload }, depth) {
  const notes = [messages > 0 && `${counted(messages, "message")}, ${ago(age)}`, size > payload.length && bytes(size), retained && "retained"];
  return make("div", "topic", code(name.slice(depth)), make("span", "", code(payload), size > payload.length && quiet("…")),
    quiet(notes.filter(Boolean).join(" · ")));
}

function drawLevel(branch, levels, open) {
  const reply = levels.get(branch);
  if (reply instanceof Error) return make("div", "tree", problem(reply));
  const list = reply.map(fieldsOf), next = nextOf(list, "name");
  const entries = list.slice(0, PAGE).map((entry) => {
    if ("payload" in entry) return drawTopic(entry, branch.length);
    const expanded = open.includes(entry.name);
    const others = expanded ? open.filter((name) => !name.startsWith(entry.name)) : [...open, entry.name];
    // With too many open, only those above this one stay so.
    const kept = others.length > OPEN_MAX ? others.filter((name) => entry.name.startsWith(name)) : others;
    const href = address(kept.length > OPEN_MAX ? { branch: entry.name, open: null, after: null } : { open: kept.join("+") || null });
    return make("div", "", make("a", { class: "branch", href, "aria-expanded": expanded }, code(entry.name.slice(branch.length))),
      expanded && drawLevel(entry.name, levels, open));
  });
  return make("div", "tree", entries.length ? entries : nothing("Nothing is retained here, and nothing has come yet."),
    next && make("p", "pager", link({ branch: branch || null, after: next, open: null }, "More")));
}

export async function topics(state) {
  const root = (state.branch ?? "").replace(/[^/]$/, "$&/");
  const open = (state.open?.split("+") ?? []).filter((name) => name !== root).slice(0, OPEN_MAX), branches = [root, ...open];
  const replies = await askAll(branches.map((branch) => ["MQTT", "TOPICS", branch, ...paging(branch === root && state.after)]));
  sure(replies[0]);
  const levels = new Map(branches.map((branch, index) => [branch, replies[index]]));
  return {
    title: "Topics",
    detail: "What is retained, and what has been published in the cluster since somebody opened this view.",
    fields: [{ name: "branch", label: "Branch, such as plant/hall2/" }],
    cards: [card("full", root && text(root), drawLevel(root, levels, open), (root || state.after) && make("p", "pager",
      state.after && link({ after: null }, "First page"), root && link({ branch: parentOf(root) || null, after: null, open: null }, "Up")))],
  };
}
