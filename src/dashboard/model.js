// What a cluster's report (NODE REPORT) means, in words. Nothing here touches the page.

const rounded = (value) => (value < 10 ? +value.toFixed(1) : Math.round(value));

function scaled(value, step, units) {
  let unit = 0;
  for (; value >= step && unit < units.length - 1; unit++) value /= step;
  return `${rounded(value)}\u00a0${units[unit]}`;
}

export const bytes = (value) => scaled(value, 1024, ["B", "KiB", "MiB", "GiB", "TiB"]);
export const latency = (us) => scaled(us, 1000, ["µs", "ms", "s"]);
export const number = (value) => rounded(value).toLocaleString("en");
export const counted = (count, noun) => `${number(count)} ${noun}${count === 1 ? "" : "s"}`;
export const capital = (text) => text.charAt(0).toUpperCase() + text.slice(1);
export const named = (ids) => `node${ids.length > 1 ? "s" : ""} ${new Intl.ListFormat("en-GB").format(ids.map(String))}`;

export function duration(ms) {
  const units = [[365 * 864e5, "years"], [864e5, "days"], [36e5, "h"], [6e4, "min"]];
  const [size, name] = units.find(([size]) => ms >= 2 * size) ?? [1000, "s"];
  return `${Math.floor(ms / size)}\u00a0${name}`;
}

export const idsOf = (nodes) => nodes.map((node) => node.id);
const reporting = (cluster) => cluster.nodes.filter((node) => node.report);

export const causes = {
  start: "at the start",
  link_lost: "after the previous leader was lost",
  timeout: "after a timeout",
  handover: "by a handover",
};

// Each space with every node's view of it. The system space comes last.
export function spacesOf(cluster) {
  const spaces = new Map();
  for (const node of reporting(cluster)) {
    for (const view of node.report.spaces) {
      if (!spaces.has(view.name)) spaces.set(view.name, { name: view.name, views: new Map(), lags: new Map() });
      const space = spaces.get(view.name);
      if (node.role !== "witness") space.views.set(node.id, view);
      if (!space.facts || view.keys > space.facts.keys) space.facts = view;
      if (view.why_leader && view.term >= (space.lead?.term ?? 0)) space.lead = view;
      if (view.unsent_ms < 2000) continue; // on their way
      space.unsentMs = Math.max(space.unsentMs ?? 0, view.unsent_ms);
      view.lags.forEach((lag, index) => {
        const to = node.report.links[index].to;
        if (lag) space.lags.set(to, (space.lags.get(to) ?? 0) + lag);
      });
    }
  }
  return [...spaces.values()].sort((a, b) => (a.name === "system") - (b.name === "system"));
}

// One per pair of nodes. `up` is undefined if neither end reports.
export function linksOf(cluster) {
  const end = (from, to) => from.report?.links.find((link) => link.to === to.id);
  return cluster.nodes.flatMap((a, index) => cluster.nodes.slice(index + 1).map((b) => {
    const ends = [end(a, b), end(b, a)].filter(Boolean);
    return {
      a: a.id,
      b: b.id,
      up: ends.length ? ends.every((link) => link.up) : undefined,
      flapping: ends.some((link) => link.flapping),
      relayed: ends.some((link) => link.relayed),
      roundTripUs: Math.max(0, ...ends.map((link) => link.round_trip_us)),
    };
  }));
}

export function sidesOf(cluster, links) {
  const near = new Set([cluster.self]);
  for (const id of near) {
    for (const link of links) if (link.up && (link.a === id || link.b === id)) near.add(link.a).add(link.b);
  }
  const ids = idsOf(cluster.nodes);
  const voters = idsOf(cluster.nodes.filter((node) => node.role === "voter" || node.role === "witness"));
  return {
    near: ids.filter((id) => near.has(id)),
    far: ids.filter((id) => !near.has(id)),
    majority: voters.filter((id) => near.has(id)).length * 2 > voters.length,
  };
}

export function verdictOf(cluster, spaces, links) {
  const absent = idsOf(cluster.nodes.filter((node) => !node.report));
  const troubled = idsOf(reporting(cluster).filter((node) => node.report.troubles.length));
  const drained = idsOf(reporting(cluster).filter((node) => (node.report.energy ?? "normal") !== "normal"));
  const stuck = spaces.filter((space) => ![...space.views.values()].some((view) => view.writable));
  const hindered = spaces.some((space) => [...space.views.values()].some((view) => !view.writable || view.why_not));
  const present = `${reporting(cluster).length} of ${counted(cluster.nodes.length, "node")} in reach.`;
  if (stuck.length) {
    const title = stuck.length === spaces.length ? "No space takes writes" : `${counted(stuck.length, "space")} cannot be written`;
    const minority = sidesOf(cluster, links).majority ? "" : " That is no majority. If the others are running, they may be serving.";
    return { tone: "bad", title: absent.length ? `${title} here` : title, detail: present + minority };
  }
  const warning = (title) => ({ tone: "warn", title: capital(title), detail: `${present} Every space still takes writes.` });
  if (absent.length) return warning(`${named(absent)} ${absent.length > 1 ? "are" : "is"} out of reach`);
  if (troubled.length) return warning(`${named(troubled)} ${troubled.length > 1 ? "need" : "needs"} attention`);
  if (drained.length) return warning(`${named(drained)} ${drained.length > 1 ? "are" : "is"} low on battery`);
  if (links.some((link) => !link.up)) return warning("a link is down");
  if (hindered) return warning("not every node takes writes");
  const behind = [...new Set(spaces.flatMap((space) => [...space.lags.keys()]))].sort((a, b) => a - b);
  if (behind.length) return warning(`${named(behind)} ${behind.length > 1 ? "are" : "is"} behind`);
  if (links.some((link) => link.flapping)) return warning("a link is unsteady");
  return { tone: "good", title: "All is well", detail: `${present} Every space can be read and written.` };
}

// ---- The time line: the nodes' log lines ----

const phrases = new Map(Object.entries({
  "new leader": (line) => [`Node ${line.node} leads ${line.space}`, `term ${line.term}, ${causes[line.cause]}`],
  "peer linked": (line) => [`Linked to node ${line.peer}`, ""],
  "peer link lost": (line) => [`Lost the link to node ${line.peer}`, line.why],
  "skeind starts": (line) => ["Started", `version ${line.version}`],
  "space opened": (line) => [`Opened the space ${line.space}`, line.protocol],
  "handing leadership over": (line) => [`Handing over to node ${line.to}`, line.reason],
  "peer seems dead": (line) => [`Node ${line.peer} seems dead`, ""],
  "peer is alive again": (line) => [`Node ${line.peer} is alive again`, ""],
  ready: () => ["Ready to serve", ""],
}));

function phrase(text) {
  const pairs = [...text.matchAll(/(\w+)=(?:"([^"]*)"?|(\S*))/g)].map((match) => [match[1], match[2] ?? match[3]]);
  const { msg = text, trouble, ...fields } = Object.fromEntries(pairs);
  if (trouble) return [capital(msg.split(": ")[1] ?? msg), trouble.replaceAll("_", " ")];
  const details = Object.entries(fields).map(([name, value]) => `${name.replaceAll("_", " ")} ${value}`);
  return phrases.get(msg)?.(fields) ?? [capital(msg), details.join(", ")];
}

// A list from all nodes' reports, newest first.
export function gathered(cluster, name) {
  const ofNode = (node) => node.report[name].map((item) => ({ ...item, id: node.id, ageMs: item.age_ms + node.age_ms }));
  return reporting(cluster).flatMap(ofNode).sort((a, b) => a.ageMs - b.ageMs);
}

// What several nodes logged at about the same time is one event.
export function eventsOf(cluster) {
  const events = [];
  for (const { line, level, id, ageMs } of gathered(cluster, "events")) {
    const [title, detail] = phrase(line);
    const same = events.find((event) => event.title === title && event.detail === detail && ageMs - event.ageMs < 2000);
    if (same) same.ids = [...new Set(same.ids).add(id)].sort((a, b) => a - b);
    else events.push({ title, detail, level, ageMs, ids: [id] });
  }
  return events;
}
