// Requests to the node, as the user who has logged in.
import { noteClock } from "./clock.js";
import { escaped } from "./elements.js";

const COMMANDS_MAX = 64, QUERY_MAX = 6000; // of one request
const SPACES_AT_ONCE = 16; // whose commands fit in one
const PATIENCE_MS = 15000, KEPT_MS_MAX = 60000;

// The login lasts as long as the tab. It is no cookie, so no other page can make the browser send it.
/** @type {Login | null} */
export let session = null;
try {
  session = JSON.parse(sessionStorage.getItem("login"));
} catch { /* storage is turned off */ }

/** @param {Login | null} value */
export function setSession(value) {
  session = value;
  try {
    if (value) sessionStorage.setItem("login", JSON.stringify(value));
    else sessionStorage.removeItem("login");
  } catch { /* then it lasts until a reload */ }
}

/** @param {string} name @param {string} password */
export function loginOf(name, password) {
  const user = name || "default";
  return { user, header: `Basic ${btoa(String.fromCharCode(...new TextEncoder().encode(`${user}:${password}`)))}` };
}

/** @param {string} path @param {RequestInit} [options] @param {Login} login */
export async function request(path, options, login = session) {
  const headers = { "X-Requested-With": "skein", ...(login && { Authorization: login.header }), ...options?.headers }, sent = Date.now();
  const response = await fetch(path, { ...options, headers, credentials: "omit" });
  noteClock(response.headers.get("Date"), sent);
  return response;
}

// TypeScript 4.8 does not know this function yet.
/** @param {number} ms */
const timeout = (ms) => /** @type {typeof AbortSignal & { timeout(ms: number): AbortSignal }} */ (AbortSignal).timeout(ms);

// RESP2. An error becomes an Error, which is not thrown.
/** @param {string} bytes */
function parse(bytes) {
  let at = 0;
  /** @returns {Reply} */
  function value() {
    const end = bytes.indexOf("\r\n", at), kind = bytes[at], line = bytes.slice(at + 1, end), size = Number(line);
    at = end + 2;
    if (kind === "+") return line;
    if (kind === "-") return new Error(line);
    if (kind === ":") return size;
    if (size < 0) return null;
    if (kind === "*") return Array.from({ length: size }, value);
    at += size + 2;
    return bytes.slice(end + 2, at - 2);
  }
  const values = [];
  while (at < bytes.length) values.push(value());
  return values;
}

/** @param {Word} word */
const quoted = (word) => `"${String(word).replace(/["\\]/g, "\\$&").replace(/[^ -~]/g, escaped)}"`;
/** @param {Command} command */
const lineOf = (command) => encodeURIComponent(`${command.map(quoted).join(" ")}\n`);

/** @param {Response} response */
async function repliesOf(response) {
  if (!response.ok) throw Object.assign(new Error((await response.text()).trim()), { status: response.status });
  const body = new Uint8Array(await response.arrayBuffer());
  let bytes = "";
  for (let at = 0; at < body.length; at += 8192) bytes += String.fromCharCode(...body.subarray(at, at + 8192));
  return parse(bytes);
}

/** @param {string} path @param {number} patience */
export const get = (path, patience = PATIENCE_MS) => request(path, { signal: timeout(patience) })
  .catch(() => Promise.reject(new Error("No contact with this node.")));

/** @param {string} path @param {string} query */
async function send(path, query) {
  if (query.length > QUERY_MAX) throw new Error("This name is too long for the page: use redis-cli.");
  return repliesOf(await get(`${path}?commands=${query}`));
}

// The reply to one command that changes something.
/**
 * @template {string} Name
 * @template {Word} Verb
 * @param {[Name, Verb, ...Word[]]} command
 * @param {Login} [login]
 */
export async function act(command, login) {
  const line = command.map(quoted).join(" ");
  if (line.length > QUERY_MAX) throw new Error("This is more than the 6 kB that the page can send: use skein.");
  const response = await request("act", { method: "POST", headers: { "X-Skein-Command": line }, signal: timeout(2 * PATIENCE_MS) }, login)
    .catch(() => Promise.reject(new Error("This node has not answered, so the change may have been made or not.")));
  return /** @type {ReplyTo<[Name, Verb]>} */ (sure((await repliesOf(response))[0]));
}

/** @param {unknown} reply @returns {reply is Error} */
export const isError = (reply) => reply instanceof Error;

/**
 * @template T
 * @param {T | Error} reply
 * @returns {reply is T}
 */
export const isSure = (reply) => !isError(reply);

/**
 * @template T
 * @param {T | Error} reply
 * @returns {T}
 */
export function sure(reply) {
  if (reply instanceof Error) throw reply;
  return reply;
}

// The replies to commands, each a list of words. With a space, its keys lack their prefix.
/**
 * @template {Command[] | []} List
 * @param {List} commands
 * @param {string} [space]
 * @param {string} path
 */
export async function askAll(commands, space, path = "browse") {
  const select = space && space !== "default" ? lineOf(["SELECT", space]) : "", lines = commands.map(lineOf), replies = [];
  while (lines.length) {
    let query = select + lines.shift();
    for (let count = 2; lines.length && count < COMMANDS_MAX && query.length + lines[0].length <= QUERY_MAX; count++) query += lines.shift();
    const some = await send(path, query);
    if (select) sure(some.shift());
    replies.push(...some);
  }
  return /** @type {RepliesTo<List>} */ (replies);
}

/**
 * @template {Command} C
 * @param {C} command
 * @param {string} [space]
 * @returns {Promise<ReplyTo<C>>}
 */
export const ask = async (command, space) => sure((await askAll([command], space))[0]);
/**
 * @template Name, Value
 * @param {Pairs<Name, Value>} list
 */
export const pairsOf = (list) => /** @type {[Name, Value][]} */ (list.flatMap((name, index) => (index % 2 ? [] : [[name, list[index + 1]]])));
/**
 * @template Fields
 * @param {Flat<Fields>} list
 * @returns {Fields}
 */
export const fieldsOf = (list) => /** @type {Fields} */ (Object.fromEntries(pairsOf(/** @type {Flat<Fields> & Pairs<string, Reply>} */ (list))));

// Words without a wildcard are looked for at the beginning, which costs no more than the answer.
/** @param {string} name */
export const literally = (name) => name.replace(/[*?[\\]/g, "\\$&");
/** @param {string} match */
export const patternOf = (match = "") => (/[*?[]/.test(match) ? match : `${literally(match)}*`);

// What was slow to read is read less often: a node spends at most a tenth of its time on it.
/** @type {Map<string, { value: unknown, until: number }>} */
const remembered = new Map();
/**
 * @template T
 * @param {unknown} key
 * @param {() => Promise<T>} read
 */
export async function sparingly(key, read) {
  for (const [old, { until }] of remembered) if (performance.now() > until) remembered.delete(old);
  const name = JSON.stringify([session, key]), began = performance.now();
  if (remembered.has(name)) return /** @type {T} */ (remembered.get(name).value);
  const value = await read();
  remembered.set(name, { value, until: began + Math.min(KEPT_MS_MAX, 10 * (performance.now() - began)) });
  return value;
}

// As askAll, for what seldom changes: a reply that is younger than `ms` is used again.
/** @type {Map<string, { reply: Reply, at: number }>} */
const answered = new Map();
/**
 * @template {Command[] | []} List
 * @param {number} ms
 * @param {List} commands
 * @param {string} [path]
 */
export async function askEvery(ms, commands, path) {
  const time = Date.now(), names = commands.map((command) => JSON.stringify([session, path, command])), replies = new Map(), due = new Map();
  for (const [name, { at }] of answered) if (Math.abs(time - at) > KEPT_MS_MAX) answered.delete(name);
  names.forEach((name, index) => (time - answered.get(name)?.at < ms ? replies.set(name, answered.get(name).reply) : due.set(name, commands[index])));
  const fresh = await askAll([...due.values()], undefined, path);
  [...due.keys()].forEach((name, index) => {
    replies.set(name, fresh[index]);
    if (time > changedAt) answered.set(name, { reply: fresh[index], at: time });
  });
  return /** @type {RepliesTo<List>} */ (names.map((name) => replies.get(name)));
}

let changedAt = 0;
addEventListener("changed", () => {
  changedAt = Date.now();
  answered.clear();
  remembered.clear();
});

// One more than a page is asked for, to know whether there is a next.
export const PAGE = 50;
/** @param {string} after */
export const paging = (after) => [...(after ? ["AFTER", after] : []), "COUNT", PAGE + 1];
/**
 * @template {string} Name
 * @param {Record<Name, string>[]} list
 * @param {Name} name
 */
export const nextOf = (list, name) => list.length > PAGE && list[PAGE - 1][name];
export const spaces = async () => (await ask(["SPACE", "LIST"])).map(fieldsOf);

// A list from every space of these protocols. One that is out of reach here is named, and not asked.
/**
 * @template {Command} C
 * @param {C} command
 * @param {string[]} protocols
 */
export async function fromSpaces(command, protocols) {
  const able = (await spaces()).filter(({ protocol }) => protocols.includes(protocol));
  const items = [], failures = [];
  for (let at = 0; at < able.length; at += SPACES_AT_ONCE) {
    const some = able.slice(at, at + SPACES_AT_ONCE);
    const replies = await askAll(some.flatMap(({ name, readable }) => (readable ? [["SELECT", name], command] : [])));
    for (const space of some) {
      const [selected, reply] = space.readable ? replies.splice(0, 2) : [new Error(space.why || "it cannot be read here")];
      const error = [selected, reply].find(isError);
      if (error) failures.push(new Error(`Space ${space.name}: ${error.message.replace(/^[A-Z]+ /, "")}`));
      else items.push(.../** @type {Flat<ItemOf<ReplyTo<C>>>[]} */ (reply).map((item) => ({ ...fieldsOf(item), space })));
    }
  }
  return { items, failures };
}
