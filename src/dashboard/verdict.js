// Whether the site is well. The nodes judge that (src/server/report/verdict.h); this only chooses whose word counts.
import { now, timeOf } from "./clock.js";
import { historyOf } from "./history.js";
import { counted, duration, linksOf, spacesOf, verdictOf } from "./model.js";

const SOON_MS = 7 * 864e5;
const RECENT_MS = 30 * 864e5;

// This node's first, since the page's other reads come from there.
/** @param {Cluster} cluster */
const reportsOf = ({ nodes, self }) => [...nodes.filter(({ id }) => id === self), ...nodes].map((node) => node.report).filter(Boolean);

// The rules that have open alarms, each as the first node that can read its space has it.
/** @param {Cluster} cluster */
export function alarmCountsOf(cluster) {
  const rules = [], seen = new Set();
  for (const report of reportsOf(cluster)) {
    rules.push(...(report.alarms ?? []).filter(({ space }) => !seen.has(space)));
    for (const { name, readable } of report.spaces) if (readable) seen.add(name);
    for (const { space } of rules) seen.add(space);
  }
  return rules;
}

// A witness holds no devices.
/** @param {Cluster} cluster */
export function deviceCountsOf(cluster) {
  return reportsOf({ ...cluster, nodes: cluster.nodes.filter(({ role }) => role !== "witness") }).find(({ devices }) => devices)?.devices;
}

/** @param {Cluster} cluster */
export const clusterVerdictOf = (cluster) => verdictOf(cluster, spacesOf(cluster), linksOf(cluster));

// The leader's, as in src/cli/promise/health.h. One of an older release does not hear who is catching up.
/** @param {Cluster} cluster */
export function healthOf(cluster) {
  const all = reportsOf(cluster).map(({ health }) => health).filter(Boolean);
  const health = all.find(({ leads }) => leads) ?? all[0];
  const news = cluster.nodes.filter(({ report }) => report?.catching_up).map(({ id }) => `Node ${id} is catching up`);
  return health?.well && news.length ? { ...health, well: false, news } : health;
}

/** @param {Cluster} cluster */
export function siteVerdictOf(cluster) {
  const health = healthOf(cluster);
  if (!health) return { tone: "bad", title: "The site cannot be judged", detail: "No node in reach can say whether all is well." };
  const { well, urgent, news, shelved, resolved } = health;
  const diskMs = Math.min(...spacesOf(cluster).flatMap((space) => historyOf(space)?.disks ?? []).map((disk) => disk.disk_full_in_ms));
  const gapMs = Math.max(...reportsOf(cluster).flatMap(({ spaces }) => spaces.map((space) => space.gap_after_ms ?? 0)));
  const detail = [
    news.slice(1).map((line) => `${line}.`),
    shelved ? `${counted(shelved, "alarm")} shelved.` : [],
    resolved ? `${counted(resolved, "alarm")} came and went, and nobody has acknowledged that.` : [],
    diskMs < SOON_MS ? `A disk is full in ${duration(diskMs)}.` : [],
    gapMs > 0 && now() - gapMs < RECENT_MS ? `A power cut may have lost the readings just after ${timeOf(gapMs)}.` : [],
  ].flat().join(" ");
  if (well) return { tone: "good", title: "All is well", detail: detail || "Every promise is kept, no alarm holds, and nothing is unknown or lost." };
  return { tone: urgent ? "bad" : "warn", title: news[0], detail: detail || "All else is well." };
}
