// Goes through the dashboard's views, and watches a playground of three nodes while it breaks. Started by 79-dashboard.py.
import assert from "node:assert/strict";
import { execFileSync, spawn } from "node:child_process";
import { readFileSync } from "node:fs";
import { finish, openTab, setup } from "./scenes.mjs";

const { skein, directory, ports, httpPorts, leader, many } = setup;
const [first, second] = [1, 2, 3].filter((node) => node !== leader);

const { page, shows, go, rows, logIn, snap, photograph, play } = await openTab();
const act = (...words) => execFileSync(skein, ["playground", ...words, "--dir", directory]);
const call = (node, ...words) => execFileSync("redis-cli", ["-e", "-p", ports[node], ...words]);
const open = (node) => page.goto(`http://127.0.0.1:${httpPorts[node]}/#cluster`);

async function healthy() {
  await shows("h1", "All is well");
  await shows("#spaces", `Node ${leader} has led`);
  await shows("#spaces code", '<img src="x">');
  const load = spawn("redis-cli", ["-p", ports[second], "-r", 2000, "-i", 0.03, "INCR", "visits"], { stdio: "ignore" });
  await shows("#slow", "INCR");
  await shows(".rate b", /^[1-9]/);
  call(second, "NODE", "PROFILE", "battery", 0.82, "charging", "yes");
  await shows("dd", "charging · 82 %");
  await photograph("healthy");
  load.kill();
}

const MARKUP = '<img src="x">', ODD = String.raw`${MARKUP}é\xe2\x80\xae\x00\x1b\x0d\x0a\xff"` + "\\";
const last = String(many - 1).padStart(6, "0");

async function search(words, by) {
  if (by) await page.getByLabel("Search by").selectOption(by);
  await page.getByRole("searchbox").first().fill(words);
  await page.keyboard.press("Enter");
}

async function devices() {
  await open(first);
  await go("Devices");
  await shows("#headline", `${(many + 1).toLocaleString("en")} devices`);
  await rows("tbody tr", 50);
  await go("Next page", "#content");
  await shows("td", "meter000049");
  await search(`meter${last.slice(0, -1)}`);
  await rows("tbody tr", 10);
  await search("plant", "place");
  await shows("tbody tr", /^boiler <img src="x">online.*differs$/);
  await go("boiler", "#content");
  await shows(".twin", /Reported version 1{"target":80}Desired and not reported{"note":"<img/);
  await shows(".about", "zonenorth");
}

async function clients() {
  await go("Clients");
  await shows("tbody tr", new RegExp(`^${MARKUP}awaystored117–Kick$`));
  await photograph("clients", "dark", "light");
  await search("nobody");
  await shows("#content", "No client found");
}

async function refusals() {
  await go("Refusals");
  await shows("tbody tr", new RegExp(`^${MARKUP}127.*publish.SYS/${MARKUP}it may not write this topic11`));
  await photograph("refusals");
  await search("nobody");
  await shows("#content", "No refusal found");
}

async function topics() {
  await go("Topics");
  await go("plant/", "#content");
  await shows(".topic", `${MARKUP}${ODD}`);
  await go("hall2/", "#content");
  call(second, "MQTT", "PUBLISH", "plant/hall2/door", "open");
  await shows(".topic", /^dooropen1 message/);
  await photograph("topics");
  await go("power/", "#content");
  await go("More", "#content");
  await shows(".topic", /^000050/);
  await rows(".topic", 50);
}

async function series() {
  await go("Series");
  await shows(".detail", new RegExp(`^boiler.*Samples2,000 .*note${MARKUP}`));
  await shows(".dygraph-axis-label-y", /^90$/);
  const { length } = await page.locator(".plot").evaluate(({ plot }) => plot.lines[0].points);
  assert.ok(length > 100 && length <= 601, `${length} points`);
  await photograph("series");
  await go("7 days", "#content");
  await shows(".choices [aria-current=true]", "7 days");
  await go("single", "#content");
  await shows(".detail", /^single.*Newest-1.7e\+308/);
  await shows(".legend", "Nothing in this time");
  await go("All", ".choices");
  await shows(".dygraph-axis-label-y", /e\+/);
  assert.doesNotMatch(await page.locator(".plot").innerHTML(), /NaN|Infinity/);
  await go("void", "#content");
  await shows(".detail", "no samples");
}

async function rules() {
  await go("Rules");
  await shows("#headline", "No alarms");
  await shows("tbody tr", /^hotrunningkind=tempabove 90, clear at 85/);
  const add = (value) => call(first, "TS.ADD", "oven", "*", value, "ON_DUPLICATE", "last", "LABELS", "kind", "temp");
  add(70);
  add(95);
  await shows("#headline", "1 alarm");
  await photograph("rules");
  await go("oven", "#content");
  await shows(".detail tbody tr", /^hotfiring/);
  add(80);
  await shows(".detail tbody tr", /^hotwas firing/);
  assert.deepEqual(await page.locator(".plot").evaluate(({ plot }) => [plot.lines[0].limits, plot.lines[0].periods.length]), [[90], 1]);
  await photograph("alarm");
}

async function uplinks() {
  await go("Uplinks");
  await shows("#headline", "1 record waiting, 1 lost, 0 rejected");
  await shows("tbody tr", /^cloud.*stream doors1.*010never$/);
  await photograph("uplinks");
  call(first, "UPLINK", "DROP", "cloud");
}

// The test stands in for the runner of one machine.
async function connectors() {
  const key = readFileSync(`${directory}/node-${second}/connectors.login`, "utf8").split("\n")[0];
  for (const [name, kind] of [["lan", "address"], ["nightly", "backup"], ["unplaced", "bridge"]]) call(first, "CONNECTOR", "SET", name, "kind", kind);
  const states = ["lan", "address", "holding", 1, 0, 0, 0, "", "nightly", "backup", "failing", 1, 1, 0, 7200000, `403 ${MARKUP}`];
  const runner = spawn("redis-cli", ["-p", ports[second], "-r", 600, "-i", 0.2, "CONNECTOR", "SYNC", key, -1, -1, 0, "", ...states], { stdio: "ignore" });
  await go("Connectors");
  await shows("#headline", "2 connectors need attention");
  await shows("tbody tr", new RegExp(`^lanaddressholdingNode ${second}`));
  await shows("tbody tr", `Node ${second}: 403 ${MARKUP}`);
  await shows("tbody tr", /^unplacedbridgenowhere/);
  await photograph("connectors");
  await go("Site");
  await shows("#headline", /The connector (nightly|unplaced) does not work/);
  await shows(".connectors .item", new RegExp(`^nightly backup · worked 2.h agofailingNode ${second}: 403 ${MARKUP}$`));
  await photograph("site-connectors");
  await go("Connectors");
  runner.kill();
  for (const name of ["lan", "nightly", "unplaced"]) call(first, "CONNECTOR", "REMOVE", name);
  await shows("#headline", "0 connectors");
}

async function keys() {
  await go("Keys");
  await go(MARKUP, "#content");
  await shows(".block", ODD);
  for (const type of ["set", "zset", "stream", "hash", "list"]) {
    await go(`a-${type}`, "#content");
    await shows(".detail", `Type${type}`);
    await shows(".detail td", ODD);
  }
  await shows(".detail", "100, of which 50 are shown");
  await go("a-hash", "#content");
  await shows(".detail", "Typehash");
  await photograph("keys");
  await search(`*${last}`);
  await shows(".names", new RegExp(`^order:${last}$`));
  await search("");
  await page.getByLabel("Space", { exact: true }).selectOption("markup");
  await go("a-ledger", "#content");
  await shows(".detail", "Typeledger");
  await shows(".detail td", ODD);
  await page.getByLabel("Space", { exact: true }).selectOption("meters");
  await go("count", "#content");
  await shows(".block", /^7$/);
  await go("Cluster");
}

// The page is told that meters is a cache. A real one would make the verdicts of later scenes depend on its leases.
async function cache() {
  const isList = (url) => url.searchParams.get("commands") === '"SPACE" "LIST"\n';
  const body = "*1 *10 +name +meters +prefix +meters: +protocol +cache +keys :0 +bytes :0 ".replaceAll(" ", "\r\n");
  await page.route(isList, (route) => route.fulfill({ body }));
  await page.evaluate(() => (location.hash = "series?space=meters"));
  await shows("#content", "A cache space holds no series");
  await page.evaluate(() => (location.hash = "keys?space=meters"));
  await shows("#headline", /^Keys in meters.*this node holds 0 keys/);
  await shows("#content", "cannot be listed");
  await search("count");
  await shows(".block", /^7$/);
  await page.unrouteAll({ behavior: "wait" });
  await page.evaluate(() => (location.hash = "keys?space=absent"));
  await shows("#content", "There is no such space");
  await go("Cluster");
}

// Whatever the page shows in a warning colour, the first line says too.
async function verdicts() {
  const titles = await page.evaluate(async () => {
    const { verdictOf } = await import("./model.js");
    const cluster = { self: 1, nodes: [{ id: 1, report: { troubles: [] } }] }, views = new Map([[1, { writable: true }]]);
    return [[[], false], [[[2, 5]], false], [[], true]].map(([lags, flapping]) =>
      verdictOf(cluster, [{ views, lags: new Map(lags) }], [{ up: true, flapping }]).title);
  });
  assert.deepEqual(titles, ["All is well", "Node 2 is behind", "A link is unsteady"]);
}

async function deadLeader() {
  act("kill", leader);
  await shows("h1", `Node ${leader} is out of reach`);
  await shows("#events", "after the previous leader was lost");
  await shows("#spaces", new RegExp(`Node ${leader} is \\d+ changes? behind`));
  await shows("#links", `This side: nodes ${first} and ${second}, a majority`);
  await photograph("node-dead", "dark", "light");
}

async function minority() {
  act("cut", first);
  await shows("h1", "3 spaces cannot be written here");
  await shows("#links", `This side: node ${first}, no majority`);
  await shows(".space", new RegExp(`^meters.*${first} read, write`));
  await photograph("minority");
  await go("Keys");
  await shows("#headline", "Space default: ");
  await go("Alarms");
  await shows("h1", "Not all alarms can be read");
  await go("Home");
  await shows("#content", "cannot read the present values");
  await go("Site");
  await shows("#headline h1.bad", /./);
  await shows(".tile .toned.bad", "3 spaces cannot be written here");
  await go("Cluster");
}

async function ownNodeRestarts() {
  act("kill", first);
  await shows("h1", "No contact with this node");
  await go("Site");
  await shows("#headline", "No contact with this node");
  await go("Cluster");
  act("heal");
  act("start", first);
  act("start", leader);
  await shows("h1", "All is well");
}

async function handover() {
  assert.equal(await page.locator("#spaces select").count(), 0);
  const leads = Number(await page.locator("#links .leads").textContent()), next = (leads % 3) + 1;
  call(leads, "ACL", "SETUSER", "default", ">sésame");
  await open(leads);
  await page.reload();
  await shows("h1", "Log in");
  await logIn("", "wrong");
  await shows("#verdict", "Invalid username-password");
  await snap("login");
  await logIn("", "sésame");
  await shows("h1", "All is well");
  await page.reload();
  await page.getByLabel("Hand over default").selectOption(String(next));
  await shows("#spaces", new RegExp(`Node ${next} has led[^.]*\\. Handed over by node ${leads}`));
  await snap("handover");
  await page.getByText("Log out").click();
  await shows("h1", "Log in");
  await page.reload();
  await shows("h1", "Log in");
  call(leads, "-a", "sésame", "--no-auth-warning", "ACL", "SETUSER", "clerk", "on", ">word", "+@read", "+@connection", "+space|list", "~*");
}

async function narrowUser() {
  await logIn("clerk", "word");
  await shows("h1", "This user may not see the nodes");
  await go("Topics");
  await shows("#headline", /no permissions/i);
  await go("Keys");
  await go("a-hash", "#content");
  await shows(".detail td", ODD);
  await page.getByText("Log out").click();
  await shows("h1", "Log in");
  assert.equal(await page.locator("#content *").count(), 0);
}

const views = [devices, clients, refusals, topics, series, rules, uplinks, connectors, keys, cache];
await finish(play([...views, verdicts, healthy, deadLeader, minority, ownNodeRestarts, handover, narrowUser]));
