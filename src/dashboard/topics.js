// The tree of topics, one topic with its whole payload, and the links that store topics.
// No topic has a +, so that separates the open branches in the address.
import { ask, askAll, fieldsOf, nextOf, PAGE, paging, sure } from "./client.js";
import {
  address, ago, card, choice, code, count, goTo, heading, link, make, nothing, place, problem, quiet, since, table, tag, text,
} from "./elements.js";
import { bytes, counted } from "./model.js";
import { action } from "./rights.js";
import { addLink, drawPublish, removeLink } from "./topic_forms.js";

const OPEN_MAX = 12; // branches
const PAYLOAD_SHOWN = 1024 * 1024;

// ---- Links ----

/** @param {string} filter @param {string} topic */
function matches(filter, topic) {
  const wanted = filter.split("/"), levels = topic.split("/");
  if (topic.startsWith("$") && /^[+#]/.test(filter)) return false;
  return wanted.every((level, index) => level === "#" || (level === "+" ? index < levels.length : level === levels[index]))
    && (wanted.at(-1) === "#" || wanted.length === levels.length);
}

// `reply` is that to MQTT LINKINFO, which not every user may run.
/** @param {Flat<LinkInfo>[] | Error} reply */
export const linksIn = (reply) => (reply instanceof Error ? [] : reply.map(fieldsOf));

// Where the topic's readings go, or the button that has them stored.
/** @param {string} topic @param {LinkInfo[]} links @param {string} [style] */
export function drawStoring(topic, links, style) {
  const [, , name] = links.map((one) => one.link).find(([filter, kind]) => kind === "SERIES" && matches(filter, topic)) ?? [];
  return name === undefined ? action(["MQTT", "LINK", "topic", "SERIES", "name"], "Store as series", () => addLink(topic), style)
    : quiet(["stored as ", name ? goTo("series", { match: name }, code(name)) : goTo("series", {}, "series")]);
}

/** @param {LinkInfo} linkInfo */
function rowOfLink({ link: words, state, failed, unread }) {
  const troubles = Object.entries({ "not stored": fieldsOf(failed), "without a reading": fieldsOf(unread) }).filter(([, tally]) => tally.count);
  return [
    code(words[0]), code(words.slice(1).map((word) => (word === "" ? '""' : word)).join(" ")), tag(state === "ok" ? "good" : "bad", state),
    troubles.map(([what, tally]) => make("div", "", `${count(tally.count)} ${what}. `,
      quiet([`The last, ${since(tally.time)}, on `, text(tally.topic), ": ", text(tally.reason)]))),
    action(["MQTT", "UNLINK", ...words.slice(0, 3)], "Remove", () => removeLink(words), "small"),
  ];
}

// ---- The tree ----

/** @param {string} name */
const parentOf = (name) => name.slice(0, name.slice(0, -1).lastIndexOf("/") + 1);

/** @param {Topic} topic */
export function notesOf({ retained, messages, age, size, payload }) {
  return [messages > 0 && `${counted(messages, "message")}, ${ago(age)}`, size > payload.length && bytes(size), retained && "retained"].filter(Boolean).join(" · ");
}

/** @param {Topic} entry @param {number} depth */
function drawTopic(entry, depth) {
  const { name, size, payload } = entry;
  return make("div", "topic", choice(name === place().state.topic, { topic: name }, code(name.slice(depth))),
    make("span", "", code(payload), size > payload.length && quiet("…")), quiet(notesOf(entry)));
}

/** @param {string} branch @param {Map<string, Flat<Topic>[] | Error>} levels @param {string[]} open @returns {Element} */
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

// ---- The view ----

/** @param {string} topic @param {LinkInfo[]} links */
async function drawWhole(topic, links) {
  const reply = await ask(["MQTT", "TOPICS", topic, "WHOLE"]).catch((/** @type {Error} */ error) => error), entry = Array.isArray(reply) && fieldsOf(reply);
  return card("full detail", null,
    heading(text(topic), drawStoring(topic, links), drawPublish("Publish here", topic), link({ topic: null }, "Close")),
    reply instanceof Error ? problem(reply) : !entry ? nothing("Nothing is retained here, and nothing has come yet.") : [
      nothing(notesOf(entry)), make("div", { class: "block", tabindex: 0 }, code(entry.payload, PAYLOAD_SHOWN)),
      entry.size > entry.payload.length && problem(new Error("The node has kept only the beginning of so large a message: skein sub shows all of the next.")),
    ]);
}

/** @param {State} state @returns {Promise<View>} */
export async function topics(state) {
  const root = (state.branch ?? "").replace(/[^/]$/, "$&/");
  const open = (state.open?.split("+") ?? []).filter((name) => name !== root).slice(0, OPEN_MAX), branches = [root, ...open];
  /** @type {["MQTT", "TOPICS", ...Word[]][]} */
  const listings = branches.map((branch) => ["MQTT", "TOPICS", branch, ...paging(branch === root && state.after)]);
  const [info, ...replies] = await askAll([["MQTT", "LINKINFO"], ...listings]);
  sure(replies[0]);
  const levels = new Map(branches.map((branch, index) => [branch, replies[index]])), links = linksIn(info);
  return {
    title: "Topics",
    detail: "What is retained, and what has been published in the cluster since somebody opened this view.",
    buttons: drawPublish("Publish", root),
    fields: [{ name: "branch", label: "Branch, such as plant/hall2/" }],
    cards: [
      state.topic && await drawWhole(state.topic, links),
      card("full", root && text(root), drawLevel(root, levels, open), (root || state.after) && make("p", "pager",
        state.after && link({ after: null }, "First page"), root && link({ branch: parentOf(root) || null, after: null, open: null }, "Up"))),
      links.length > 0 && card("full", "Links", table(["Topics", "Go to", "State", "Messages", "#"], links.map(rowOfLink))),
    ],
  };
}
