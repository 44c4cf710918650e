// PromQL, by the node's own /api/v1/query_range.
import { get } from "./client.js";
import { decode, encode, escaped } from "./elements.js";

const PATIENCE_MS = 35000; // the node gives up first
const KEYWORDS = ["inf", "nan", "bool", "on", "ignoring", "group_left", "group_right", "atan2"]; // which are no names

/** @param {string} words */
const quoted = (words) => JSON.stringify(words);

/** @param {Texts} metric */
function nameOf({ __name__: name = "", ...labels }) {
  const pairs = Object.entries(labels).map(([label, value]) => `${label}=${quoted(value)}`);
  return encode(pairs.length || !name ? `${name}{${pairs.join(", ")}}` : name);
}

// PromQL knows NUL, and bytes that are not UTF-8, as the text \xNN.
/** @param {string} bytes */
const shown = (bytes) => bytes.replace(/[\xc2-\xdf][\x80-\xbf]|[\xe0-\xef][\x80-\xbf]{2}|[\xf0-\xf4][\x80-\xbf]{3}|[^]/g,
  (one) => (one === "\0" || encode(decode(one)) !== one ? escaped(one) : decode(one)));

// `labels` are pairs of bytes, as TS.INFO has them. A series without a name among them is named by its key.
/** @param {string} key @param {Labels} labels */
export function selectorOf(key, labels) {
  const { __name__: name = key, ...others } = Object.fromEntries(labels), isPlain = (/** @type {string} */ word) => /^[a-z_]\w*$/i.test(word);
  const pairs = Object.entries(others).map(([label, value]) => `${isPlain(label) ? label : quoted(shown(label))}=${quoted(shown(value))}`);
  return isPlain(name) && !KEYWORDS.includes(name.toLowerCase()) ? `${name}{${pairs.join(", ")}}` : `{${[`__name__=${quoted(shown(name))}`, ...pairs].join(", ")}}`;
}

// Lines with their points as [time, value], the node's notes and its remarks. Without a space, it covers all.
/** @param {string} query @param {PlotRange} plotRange @param {QueryOptions} queryOptions */
export async function queryRange(query, { start, to, step }, { space, limit } = {}) {
  const parameters = new URLSearchParams({ query, start: `${start / 1000}`, end: `${to / 1000}`, step: `${step}ms`, notes: "1", ...(limit && { limit: `${limit}` }) });
  const response = await get(`${space ? `space/${encodeURIComponent(space)}/` : ""}api/v1/query_range?${parameters}`, PATIENCE_MS);
  const body = await response.text();
  /** @type {QueryAnswer} */
  const answer = body.startsWith("{") ? JSON.parse(body) : { error: body.trim() };
  if (!response.ok) throw new Error(encode(answer.error));
  return {
    lines: answer.data.result.map(({ metric, values }) => ({
      name: nameOf(metric), labels: metric, points: values.map(([seconds, value]) => [Math.round(seconds * 1000), Number(value)]),
    })),
    notes: (answer.notes ?? []).map(({ kind, from, to: end, text }) => ({ kind, from: from * 1000, to: end * 1000, words: encode(text) })),
    remarks: [...(answer.warnings ?? []), ...(answer.infos ?? [])].map(encode),
  };
}

const SELECTOR = /^\s*([a-z_:][\w:]*)?\s*(\{("(\\.|[^"\\])*"|'(\\.|[^'\\])*'|[^"'}])*\})?\s*$/i;

// For each line, the time of the sample behind its last point, if that can be told. Only a selector has such samples.
/** @param {string} query @param {QueryLine[]} lines @param {PlotRange} range @param {QueryOptions} options */
export async function sampleTimesOf(query, lines, range, options) {
  /** @type {{ lines: QueryLine[] } | null} */
  const stamps = SELECTOR.test(query) && lines.length ? await queryRange(`timestamp(${query})`, range, options).catch(() => null) : null;
  return lines.map(({ labels, points }) => {
    const twin = stamps?.lines.find(({ name }) => name === nameOf({ ...labels, __name__: "" })), isAlone = lines.every(({ labels: { __name__ } }) => __name__ === labels.__name__);
    return isAlone && twin?.points.at(-1)[0] === points.at(-1)[0] ? Math.round(twin.points.at(-1)[1] * 1000) : undefined;
  });
}
