// Requests to the node, as the user who has logged in.
import { noteClock } from "./clock.js";
import { escaped } from "./elements.js";

const COMMANDS_MAX = 64, QUERY_MAX = 6000; // of one request
const SPACES_AT_ONCE = 16; // whose commands fit in one
const PATIENCE_MS = 15000, KEPT_MS_MAX = 60000;

// The login lasts as long as the tab. It is no cookie, so no other page can make the browser send it.
export let session = null;
try {
  session = JSON.parse(sessionStorage.getItem("login"));
} catch { /* storage is turned off */ }

export function setSession(value) {
  session = value;
  try {
    if (value) sessionStorage.setItem("login", JSON.stringify(value));
    else sessionStorage.removeItem("login");
  } catch { /* then it lasts until a reload */ }
}

export function loginOf(name, password) {
  const user = name || "default";
  return { user, header: `Basic ${btoa(String.fromCharCode(...new TextEncoder().encode(`${user}:${password}`)))}` };
}

export async function request(path, options, login = session) {
  const headers = { "X-Requested-With": "skein", ...(login && { Authorization: login.header }), ...options?.headers }, sent = Date.now();
  const response = await fetch(path, { ...options, headers, credentials: "omit" });
  noteClock(response.headers.get("Date"), sent);
  return response;
}

// RESP2. An error becomes an Error, which is not thrown.
function parse(bytes) {
  let at = 0;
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

const quoted = (word) => `"${String(word).replace(/["\\]/g, "\\$&").replace(/[^ -~]/g, escaped)}"`;
const lineOf = (command) => encodeURIComponent(`${command.map(quoted).join(" ")}\n`);

async function repliesOf(response) {
  if (!response.ok) throw Object.assign(new Error((await response.text()).trim()), { status: response.status });
  const body = new Uint8Array(await response.arrayBuffer());
  let bytes = "";
  for (let at = 0; at < body.length; at += 8192) bytes += String.fromCharCode(...body.subarray(at, at + 8192));
  return parse(bytes);
}

export const get = (path, patience = PATIENCE_MS) => request(path, { signal: AbortSignal.timeout(patience) })
  .catch(() => Promise.reject(new Error("No contact with this node.")));

async function send(path, query) {
  if (query.length > QUERY_MAX) throw new Error("This name is too long for the page: use redis-cli.");
  return repliesOf(await get(`${path}?commands=${query}`));
}

// The reply to one command that changes something.
export async function act(command, login) {
  const line = command.map(quoted).join(" ");
  if (line.length > QUERY_MAX) throw new Error("This is more than the 6 kB that the page can send: use skein.");
  const response = await request("act", { method: "POST", headers: { "X-Skein-Command": line }, signal: AbortSignal.timeout(2 * PATIENCE_MS) }, login)
    .catch(() => Promise.reject(new Error("This node has not answered, so the change may have been made or not.")));
  return sure((await repliesOf(response))[0]);
}

export function sure(reply) {
  if (reply instanceof Error) throw reply;
  return reply;
}

// The replies to commands, each a list of words. With a space, its keys lack their prefix.
export async function askAll(commands, space, path = "browse") {
  const select = space && space !== "default" ? lineOf(["SELECT", space]) : "", lines = commands.map(lineOf), replies = [];
  while (lines.length) {
    let query = select + lines.shift();
    for (let count = 2; lines.length && count < COMMANDS_MAX && query.length + lines[0].length <= QUERY_MAX; count++) query += lines.shift();
    const some = await send(path, query);
    if (select) sure(some.shift());
    replies.push(...some);
  }
  return replies;
}

export const ask = async (command, space) => sure((await askAll([command], space))[0]);
export const pairsOf = (list) => list.flatMap((name, index) => (index % 2 ? [] : [[name, list[index + 1]]]));
export const fieldsOf = (list) => Object.fromEntries(pairsOf(list));

// Words without a wildcard are looked for at the beginning, which costs no more than the answer.
export const literally = (name) => name.replace(/[*?[\\]/g, "\\$&");
export const patternOf = (match = "") => (/[*?[]/.test(match) ? match : `${literally(match)}*`);

// What was slow to read is read less often: a node spends at most a tenth of its time on it.
const remembered = new Map();
export async function sparingly(key, read) {
  for (const [old, { until }] of remembered) if (performance.now() > until) remembered.delete(old);
  const name = JSON.stringify([session, key]), began = performance.now();
  if (remembered.has(name)) return remembered.get(name).value;
  const value = await read();
  remembered.set(name, { value, until: began + Math.min(KEPT_MS_MAX, 10 * (performance.now() - began)) });
  return value;
}

// As askAll, for what seldom changes: a reply that is younger than `ms` is used again.
const answered = new Map();
export async function askEvery(ms, commands, path) {
  const time = Date.now(), names = commands.map((command) => JSON.stringify([session, path, command])), replies = new Map(), due = new Map();
  for (const [name, { at }] of answered) if (Math.abs(time - at) > KEPT_MS_MAX) answered.delete(name);
  names.forEach((name, index) => (time - answered.get(name)?.at < ms ? replies.set(name, answered.get(name).reply) : due.set(name, commands[index])));
  const fresh = await askAll([...due.values()], undefined, path);
  [...due.keys()].forEach((name, index) => {
    replies.set(name, fresh[index]);
    if (time > changedAt) answered.set(name, { reply: fresh[index], at: time });
  });
  return names.map((name) => replies.get(name));
}

let changedAt = 0;
addEventListener("changed", () => {
  changedAt = Date.now();
  answered.clear();
  remembered.clear();
});

// One more than a page is asked for, to know whether there is a next.
export const PAGE = 50;
export const paging = (after) => [...(after ? ["AFTER", after] : []), "COUNT", PAGE + 1];
export const nextOf = (list, name) => list.length > PAGE && list[PAGE - 1][name];
export const spaces = async () => (await ask(["SPACE", "LIST"])).map(fieldsOf);

// A list from every space of these protocols. One that is out of reach here is named, and not asked.
export async function fromSpaces(command, protocols) {
  const able = (await spaces()).filter(({ protocol }) => protocols.includes(protocol));
  const items = [], failures = [];
  for (let at = 0; at < able.length; at += SPACES_AT_ONCE) {
    const some = able.slice(at, at + SPACES_AT_ONCE);
    const replies = await askAll(some.flatMap(({ name, readable }) => (readable ? [["SELECT", name], command] : [])));
    for (const space of some) {
      const [selected, reply] = space.readable ? replies.splice(0, 2) : [new Error(space.why || "it cannot be read here")];
      const error = [selected, reply].find((one) => one instanceof Error);
      if (error) failures.push(new Error(`Space ${space.name}: ${error.message.replace(/^[A-Z]+ /, "")}`));
      else items.push(...reply.map((item) => ({ ...fieldsOf(item), space })));
    }
  }
  return { items, failures };
}
