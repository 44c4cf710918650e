// The latest report of the cluster, and the rate of messages that follows from those before it.
import { RATES_SHOWN } from "./elements.js";

// `obstacle` is a verdict that says why there is no current report.
/** @type {{ cluster: Cluster | null, obstacle: View | null, rates: number[] }} */
export const live = { cluster: null, obstacle: null, rates: [] };

/** @type {Map<number, { report: NodeReport, rate?: number }>} */
let counters = new Map(); // by node: the report from which its next rate is counted, and its last rate

/** @param {Member} member */
function rateOf({ id, report }) {
  const old = counters.get(id), ms = report.uptime_ms - old?.report.uptime_ms;
  if (ms >= 0 && ms < 1000) return old;
  return { report, rate: ms > 0 ? (Math.max(0, report.mqtt.received - old.report.mqtt.received) * 1000) / ms : undefined };
}

/** @param {Cluster} cluster */
export function noteReport(cluster) {
  counters = new Map(cluster.nodes.filter((node) => node.report?.mqtt).map((node) => [node.id, rateOf(node)]));
  const rates = [...counters.values()].map(({ rate }) => rate).filter((rate) => rate !== undefined);
  if (rates.length) live.rates = [...live.rates, rates.reduce((sum, rate) => sum + rate)].slice(-RATES_SHOWN);
  Object.assign(live, { cluster, obstacle: null });
}

export function forgetReports() {
  counters.clear();
  Object.assign(live, { cluster: null, obstacle: null, rates: [] });
}

// A read of a space that is out of reach would hold the page up until its timeout.
export function isDefaultReadable() {
  /** @type {Partial<Cluster>} */
  const { nodes = [], self } = live.cluster ?? {};
  return nodes.find(({ id }) => id === self)?.report.spaces.find(({ name }) => name === "default")?.readable !== false;
}
