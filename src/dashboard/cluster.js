// The cluster's page: nodes, spaces, links and the time line, from one report.
import { askEvery, request, session } from "./client.js";
import { ago, drawRate, make, quiet, RATES_SHOWN, update } from "./elements.js";
import { drawHistoryLine } from "./history.js";
import {
  bytes, capital, causes, counted, duration, eventsOf, gathered, idsOf, latency, linksOf, named, number, sidesOf, spacesOf,
} from "./model.js";

/** @param {string} selector @returns {HTMLElement} */
const $ = (selector) => document.querySelector(selector);
/** @type {Map<number, Trend>} */
const trends = new Map(); // by node: its previous report, and rates

// ---- Nodes ----

/** @param {Member} member */
function trendOf({ id, report }) {
  let trend = trends.get(id);
  if (!trend || report.uptime_ms < trend.report.uptime_ms) trends.set(id, (trend = { report, rates: [] }));
  const ms = report.uptime_ms - trend.report.uptime_ms;
  if (ms < 1000) return trend;
  trend.rates = [...trend.rates, (Math.max(0, report.commands - trend.report.commands) * 1000) / ms].slice(-RATES_SHOWN);
  trend.processor = (report.cpu_us - trend.report.cpu_us) / ms / 10;
  trend.report = report;
  return trend;
}

/** @param {NodeReport} report @param {Trend} trend */
function factsOf(report, trend) {
  const flash = "daily_bytes" in report ? `${bytes(report.daily_bytes)} a day` : `${bytes(report.written_bytes)} so far`;
  return [
    ["Clients", number(report.clients)],
    ["Processor", "processor" in trend ? `${number(trend.processor)} %` : "–"],
    ["Memory", bytes(report.resident_bytes)],
    ["Data, buffers", `${bytes(report.data_bytes)}, ${bytes(report.buffer_bytes)}`],
    ["Last disk sync", latency(report.fsync_us)],
    ["Flash writes", flash],
    "flash_life_ms" in report && ["Flash life at that rate", duration(report.flash_life_ms).replace(/^100\sy/, "over $&")],
    "flash_advised_delay_ms" in report && [`With commit-delay ${report.flash_advised_delay_ms}ms`, duration(report.flash_advised_life_ms)],
    "battery" in report && ["Battery", `${Math.round(report.battery / 10)} %`, report.charging ? "charging" : report.energy !== "normal" && report.energy],
  ].filter(Boolean);
}

/** @param {Member} node @param {SpaceViews[]} spaces */
function drawNode(node, spaces) {
  /** @param {string} tone @param {string} tag */
  const heading = (tone, tag) => make("div", "row", make("h3", "", `Node ${node.id}`), make("span", `tag ${tone}`, tag));
  const { report } = node;
  if (!report) {
    return make("article", "card absent", heading("bad", "out of reach"),
      make("p", "quiet", node.address, "lost_ms" in node && ` · lost ${ago(node.lost_ms)}`), make("p", "note bad", capital(node.why)));
  }
  const led = spaces.filter((space) => space.lead?.leader === node.id).length;
  const trend = trendOf(node);
  return make("article", "card",
    led ? heading("good", `leads ${counted(led, "space")}`) : heading("none", node.role),
    make("p", "quiet", `${node.address} · up ${duration(report.uptime_ms)} · ${report.version}`),
    drawRate(trend.rates, "commands/s"),
    make("dl", "", factsOf(report, trend).map(([name, value, aside]) =>
      [make("dt", "", name), make("dd", "", aside && quiet(`${aside} · `), value)])),
    report.troubles.map((text) => make("p", "note warn", capital(text))));
}

// ---- Spaces ----

/** @param {number} id @param {SpaceReport} view */
function drawAccess(id, view) {
  const [tone, text] = !view ? ["none", "unknown"]
    : view.writable ? ["good", "read, write"]
    : view.readable ? ["warn", "read only"]
    : ["bad", "unavailable"];
  return make("span", `tag ${tone}`, make("b", "", `Node ${id}`), ` ${text}`);
}

/** @type {Texts} */
const withoutLeader = { cache: "each key has its owners", paxos: "a majority agrees on each key" };

/** @param {SpaceViews} spaceViews */
function drawLeader({ facts, lead }) {
  if ("tip" in facts)
    return make("p", "", `Block ${facts.tip} is the tip, and ${facts.final} is final. `,
      quiet(`${counted(facts.side_blocks, "block")} on forks, ${counted(facts.pool_bundles, "bundle")} in the pool.`));
  if (!("leader" in facts)) return make("p", "quiet", `Needs no leader: ${withoutLeader[facts.protocol] ?? "changes merge"}.`);
  if (!lead) return null; // the nodes say why
  const why = lead.why_leader.replace(/^elected/, `elected ${causes[lead.cause]}`);
  return make("p", "", `Node ${lead.leader} has led for ${duration(lead.elected_ms)}. `, quiet(`${capital(why)}.`));
}

const RIGHTS_MS = 30000;
/** @type {Login} */
let mayHandOver; // the login that has this right

/** @param {SpaceViews} space @param {Member[]} nodes */
function drawHandover(space, nodes) {
  const others = nodes.filter((node) => node.report && node.role === "voter" && node.id !== space.lead.leader);
  return others.length > 0 && make("select", { name: space.name, "aria-label": `Hand over ${space.name}` },
    make("option", { value: "" }, "Hand over to…"), others.map(({ id }) => make("option", { value: id }, `node ${id}`)));
}

/** @param {SpaceViews} space @param {Cluster} cluster */
function drawSpace(space, { nodes, self }) {
  const { facts, views, lags } = space;
  /** @type {Map<string, number[]>} */
  const hindrances = new Map();
  for (const [id, { why_not }] of views) if (why_not) hindrances.set(why_not, [...(hindrances.get(why_not) ?? []), id]);
  const behind = [...lags].map(([id, lag]) => `node ${id} is ${counted(lag, "change")} behind`).join(", ");
  return make("div", "space",
    make("div", "", make("b", "", space.name), quiet(` ${facts.protocol} `), facts.prefix && make("code", "", `${facts.prefix}*`),
      make("p", "quiet", `${counted(facts.keys, "key")} · ${bytes(facts.bytes)}`, facts.bytes_max > 0 && ` of ${bytes(facts.bytes_max)}`,
        facts.protocol === "cache" && " on the node with the most"),
      drawHistoryLine(space),
      session && session === mayHandOver && space.lead?.leader === self && drawHandover(space, nodes)),
    make("div", "",
      make("div", "access", nodes.filter((node) => node.role !== "witness").map(({ id }) => drawAccess(id, views.get(id)))),
      drawLeader(space),
      [...hindrances].map(([why, ids]) => make("p", "toned bad", `On ${named(ids)}: ${why}.`)),
      behind && make("p", "toned warn", `${capital(behind)}; the oldest has waited ${duration(space.unsentMs)}.`)));
}

// ---- Links ----

/** @param {Cluster} cluster @param {PeerLink[]} links */
function describeLinks(cluster, links) {
  const { near, far, majority } = sidesOf(cluster, links);
  const within = links.filter((link) => near.includes(link.a) && near.includes(link.b));
  const lines = [
    ...within.filter((link) => link.up === false).map(({ a, b }) => `No link between ${named([a, b])}.`),
    ...within.filter((link) => link.up && link.flapping).map(({ a, b }) => `The link between ${named([a, b])} is unsteady.`),
  ];
  if (far.length) lines.unshift(`This side: ${named(near)}, ${majority ? "a" : "no"} majority.`, `Down or cut off: ${named(far)}.`);
  const relays = idsOf(cluster.nodes.filter((node) => node.relay)), hubs = idsOf(cluster.nodes.filter((node) => node.hub));
  const relayed = links.filter((link) => link.relayed).length;
  if (relayed) lines.push(`Not drawn: ${counted(relayed, "link")} through relays${relays.length ? ` (${named(relays)})` : ""}.`);
  if (hubs.length) lines.push(`The loss of ${hubs.length > 1 ? "any of " : ""}${named(hubs)} would split the cluster.`);
  return lines.length ? lines : [links.length ? "Every node reaches every other." : "A cluster of one."];
}

/** @param {Cluster} cluster @param {PeerLink[]} links @param {number} leader */
function drawLinks(cluster, links, leader) {
  const count = cluster.nodes.length;
  const places = new Map(cluster.nodes.map(({ id }, index) => {
    const angle = (2 * Math.PI * (index - (count % 2 ? 0 : 0.5))) / count;
    return [id, { x: Math.round(110 * Math.sin(angle)), y: Math.round(-110 * Math.cos(angle)) }];
  }));
  const edges = links.filter((link) => !link.relayed).map((link) => {
    const a = places.get(link.a), b = places.get(link.b), x = (a.x + b.x) / 2, y = (a.y + b.y) / 2;
    const tone = link.up ? (link.flapping ? "warn" : "good") : link.up === false ? "bad" : "none";
    const labelled = link.up && link.roundTripUs > 0 && (count <= 3 || (count <= 6 && [link.a, link.b].includes(cluster.self)));
    return {
      line: make("line", { class: tone, x1: a.x, y1: a.y, x2: b.x, y2: b.y }),
      label: labelled && [make("rect", { x: x - 24, y: y - 9, width: 48, height: 18 }), make("text", { x, y }, latency(link.roundTripUs))],
    };
  });
  const dots = cluster.nodes.map(({ id, report, hub }) => {
    const { x, y } = places.get(id);
    return make("g", !report ? "bad" : id === leader ? "good leads" : "good",
      hub && make("circle", { class: "hub", cx: x, cy: y, r: 25 }), make("circle", { cx: x, cy: y, r: 20 }), make("text", { x, y }, id));
  });
  const heights = [...places.values()].map(({ y }) => y), top = Math.min(...heights) - 34;
  const box = { viewBox: `-150 ${top} 300 ${Math.max(...heights) + 34 - top}`, "aria-hidden": true };
  return [make("svg", box, edges.map((edge) => edge.line), edges.map((edge) => edge.label), dots),
    ...describeLinks(cluster, links).map((text) => make("p", "quiet", text))];
}

// ---- The whole ----

/** @param {LogEvent} logEvent */
function drawEvent({ title, detail, level, ageMs, ids }) {
  const tone = { warn: "toned warn", error: "toned bad" }[level] ?? "";
  return make("div", "event", make("time", "", ago(ageMs)),
    make("span", "", make("span", tone, title), detail && quiet(` · ${detail}`)), quiet(named(ids)));
}

/** @param {SlowCommand} slowCommand */
function drawSlow({ command, took_us, id, ageMs }) {
  return make("div", "row", make("span", "", make("code", "", command.replace("|", " ").toUpperCase()), quiet(` node ${id}, ${ago(ageMs)}`)),
    make("span", "", latency(took_us)));
}

/** @param {Cluster} cluster */
export function showCluster(cluster) {
  const asker = session;
  if (asker) askEvery(RIGHTS_MS, [["NODE", "TRANSFER", 1, "default"]], "may").then(([may]) => (mayHandOver = may === 1 && asker), console.warn);
  const spaces = spacesOf(cluster);
  /** @param {Element[]} list */
  const orNothing = (list) => (list.length ? list : [make("p", "quiet", "Nothing so far.")]);
  update($("#nodes"), cluster.nodes.map((node) => drawNode(node, spaces)));
  update($("#spaces"), spaces.map((space) => drawSpace(space, cluster)));
  update($("#links"), drawLinks(cluster, linksOf(cluster), spaces[0].lead?.leader));
  update($("#events"), orNothing(eventsOf(cluster).map(drawEvent)));
  update($("#slow"), orNothing(gathered(cluster, "slow").slice(0, 10).map(drawSlow)));
  $("#cluster").hidden = false;
  $("#cluster").classList.remove("stale");
}

$("#spaces").addEventListener("change", async ({ target }) => {
  const select = /** @type {HTMLSelectElement} */ (target), { name, value } = select;
  select.value = "";
  if (!confirm(`Hand over ${name} to node ${value}?`)) return;
  const response = await request(`leader/${name}/${value}`, { method: "POST" }).catch(() => null);
  $("#outcome").textContent = response?.ok ? `Asked node ${value} to take over ${name}.` : (await response?.text()) ?? "No answer.";
});
