// A site's owner at the dashboard: two empty sites, and one of 500 devices. Started by dashboard-site.py.
import assert from "node:assert/strict";
import { execFileSync } from "node:child_process";
import { atTheDesk, onThePhone } from "./journey.mjs";
import { finish, openTab, setup } from "./scenes.mjs";

const { desk, phone, fleet, redis, victim } = setup;
const { page, press, fill, submit, logIn, shows, go, rows, snap, photograph, play } = await openTab();

const MARKUP = '<img src="x">', MINUTE = 60000, DAY = 1440 * MINUTE;
const call = (...words) => execFileSync("redis-cli", ["-e", "-p", redis, ...words]);
const plotted = () => page.locator(".plot").first().evaluate(({ plot }) => plot);

async function firstPage() {
  await page.goto(`http://127.0.0.1:${fleet}/#site`);
  await shows("h1", "3 devices lost");
  call("MQTT", "PUBLISH", "devices/freezer-004/temp", -9.5);
  await shows("#headline", "1 alarm firing3 devices lost.");
  await shows(".alarm", /freezer-004 is at -9.5 °C.*Plot/);
  await shows(".tile", /^Devices497of 500 online3 lost$/);
  await shows(".tile", /^Messages[1-9][\d.]*a second497 clients connected$/);
  await shows(".tile", /^History\d.*of \d.*iBback to \d+ \w+ 20\d\d/);
  await shows(".tile", /^Cluster3of 3 nodes up/);
  await rows(".lost .item", 3);
  await photograph("site");
  await page.waitForFunction(() => document.querySelector(".tile polyline").points.length > 1);
}

// A forecast takes an hour of watching, so the page's own functions get a report that has one.
async function forecasts() {
  const found = await page.evaluate(async () => {
    const [{ live }, { siteVerdictOf }, { drawRoom }, { spacesOf }] = await Promise.all(["report", "verdict", "history", "model"].map((name) => import(`./${name}.js`)));
    const cluster = structuredClone(live.cluster), figures = { bytes: 2 ** 30, limit: 2 ** 33, daily_bytes: 2 ** 23, full_in_ms: 896 * 864e5, disk_full_in_ms: 3 * 864e5 };
    Object.assign(cluster.nodes[1].report.spaces.find(({ name }) => name === "default").history, figures);
    return [siteVerdictOf(cluster).detail, ...drawRoom(spacesOf(cluster)).flat().map((part) => part.textContent)].join("|").replaceAll("\u00a0", " ");
  });
  assert.match(found, /A disk is full in 3 days.\|1 GiBof 8 GiB\|\|.*full in 2 years\|It fills the disk of node 2 first, in 3 days/);
}

// During an upgrade the leader may be of a release that does not hear who is catching up.
async function olderLeader() {
  const found = await page.evaluate(async (path) => {
    const { healthOf } = await import(path);
    const leader = { id: 1, report: { health: { leads: true, well: true, news: [] } } };
    return [{}, { catching_up: true }].map((report) => healthOf({ self: 1, nodes: [leader, { id: 2, report }] }));
  }, "./verdict.js");
  assert.deepEqual(found.map(({ well, news }) => [well, news]), [[true, []], [false, ["Node 2 is catching up"]]]);
}

// Of alarms that are over, at most one is shown at first.
async function resolvedAlarms() {
  const found = await page.evaluate(async (path) => {
    const { drawAlarms } = await import(path);
    const alarms = [1, 2, 3].map((id) => ({ id, rule: "door", series: `d${id}`, text: "Shut", state: "resolved", severity: "warning" }));
    const card = drawAlarms({ alarms, failures: [] }, 3, false);
    return [card.querySelectorAll(".alarm").length, card.querySelector(".item a").textContent];
  }, "./alarms.js");
  assert.deepEqual(found, [1, "Show 2 more"]);
}

async function deadSensor() {
  await go("freezer-001", ".lost");
  await shows("#headline", /^freezer-001Lost since/);
  await rows(".reading canvas", 4);
  await shows(".reading .legend .warn", /^6.h ago$/);
  await shows(".reading", /^Power <b>drawn<\/b>.*\d W 6.h ago/);
  const { range, lines: [{ points }] } = await plotted();
  assert.ok(range.to - points.at(-1)[0] >= (360 - 5) * MINUTE, "the plot does not end now"); // the last value holds for five minutes
  assert.equal(points.filter(([, low]) => Number.isNaN(low)).length, 1, "the hour without readings is not the one gap");
  await shows(".refusals", /publish \$SYS\/mine/);
  await shows(".connections .item", /127.0.0.1:\d+ to node 1the connection broke/);
  await press("Set desired state");
  await fill({ JSON: "{" });
  await press("Set", "dialog");
  await shows("dialog .note", /JSON/);
  await submit("Set", { JSON: '{"note":"\\"é\\""}' });
  await shows(".twin", /version 2.*"note":"\\"é\\""/);
  await photograph("device");
}

async function plots() {
  await go("temp", ".reading");
  await shows(".detail h2", "temp{device=freezer-001}");
  for (const count of [2, 3]) {
    await page.locator(".name", { hasText: `temp{device=freezer-00${count}}` }).getByRole("link", { name: "Add it to the plot" }).click();
    await rows(".legend .key", count);
  }
  const { x, y, width } = await page.locator(".area").boundingBox(), whole = (await plotted()).range;
  await page.mouse.move(x + width / 4, y + 100);
  await shows(".legend", /freezer-001} -\d.* to -\d.*freezer-003} -\d.*\d\d:\d\d$/);
  await snap("plot-hover", {});
  await page.mouse.down();
  await page.mouse.move(x + width / 2, y + 100, { steps: 3 });
  await page.mouse.up();
  await shows(".choices", "Zoom out");
  const { from, to, step } = (await plotted()).range;
  assert.ok(from > whole.from && to < whole.to - 600 * MINUTE && step < whole.step, "zooming does not read finer");
  await go("Zoom out", "#content");
  await page.getByLabel("PromQL").fill("avg(temp");
  await page.keyboard.press("Enter");
  await shows(".detail .note", /parenthesis|end of input|expected/);
  await page.getByLabel("PromQL").fill(`label_replace(power > 0, "note", '${MARKUP}', "", "")`);
  await page.keyboard.press("Enter");
  await rows(".legend .key", 4);
  await shows(".legend", 'power{device="freezer-004", note="<img src=\\"x\\">"}');
  await photograph("promql");
}

// This series has no labels, and only hourly means are left of all but its last days.
async function downsampled() {
  await page.getByLabel("PromQL").fill("");
  await go(/^tank level$/, ".names");
  await go("All", ".choices");
  await shows(".detail h2", /^tank level$/);
  await page.waitForFunction((days) => {
    const { range, lines: [{ points, series }] } = document.querySelector(".plot").plot;
    return series?.key === "tank level" && series.first > range.to - days && points[0][0] < range.to - 3 * days && points.every(([, low]) => low >= 0);
  }, 6 * DAY);
  await press("Add a rule");
  await submit("Add the rule", { Above: "900", Below: "-1" });
  await page.waitForFunction(() => String(document.querySelector(".plot").plot.lines[0].limits) === "-1,900");
}

async function ruleFromQuery() {
  await page.getByLabel("PromQL").fill("max(last_over_time(temp[1d]))");
  await page.keyboard.press("Enter");
  await shows(".detail h2", "last_over_time");
  await press("Add a rule");
  await submit("Add the rule", { Above: "100", "Name of the rule": "hottest" });
  assert.match(String(call("RULE", "INFO", "hottest")), /type\nquery\n[^]*when\n\(max\(last_over_time\(temp\[1d\]\)\)\) > 100\n/);
}

async function rollout() {
  call("DEVICE", "ROLLOUT", "colder", "START", '{"target":-22}', "PARALLEL", 2, "ID", "freezer-01*");
  call("DEVICE", "REPORT", "freezer-010", '{"target":-22}');
  await go("Devices");
  await shows("tbody tr", /^colderrunning{"target":-22}1 of 100$/);
  await page.getByRole("searchbox").fill("zer-01");
  await page.keyboard.press("Enter");
  await rows("tbody tr", 1 + 10);
  await photograph("devices");
}

// These clients have no session, so only their own nodes know them.
async function clients() {
  await go("Clients");
  await shows("h1", "497 clients connected");
  for (const node of [1, 2, 3]) await shows("tbody tr", `node ${node}`);
  await rows("tbody tr", 50);
  await go("Next page", "#content");
  await shows("tbody tr:first-child", /^meter-052/);
  await page.getByRole("searchbox").fill("meter-050");
  await page.keyboard.press("Enter");
  await rows("tbody tr", 1);
  await press("Kick");
  await submit("Kick");
  await shows("#content", "No client found");
}

async function wholePayload() {
  const payload = JSON.stringify({ filler: "x".repeat(5000), end: MARKUP });
  await go("Topics");
  await go("plant/", "#content");
  call("MQTT", "PUBLISH", "plant/long", payload);
  await go("long", "#content");
  await shows(".detail .block", payload);
  await shows("tbody tr", /^devices\/\+\/tempSERIES temp/);
  await photograph("payload", "light", "dark", true);
}

async function storm() {
  call("ALARM", "SET", "door", ...Array.from({ length: 200 }, (_, index) => [`d${index}`, `Door ${index} ${MARKUP} is open`]).flat());
  await go("Rules");
  await shows("h1", /^201 alarms$/);
  await go("Site");
  await shows("h1", "201 alarms firing");
  await rows(".alarm", 5);
  await shows(".alarm:first-child", "critical");
  await press("Shelve");
  await submit("Shelve");
  await shows("h1", "200 alarms firing");
  await go("Show 196 more", "#content");
  await shows(".alarm:last-of-type", /freezer-004.*shelved.*until/);
  await go("Show fewer", "#content");
}

async function nodeDies() {
  process.kill(victim, "SIGKILL");
  await shows("#headline", "Node 3 is out of reach");
  await shows(".tile", /^Cluster2of 3/);
  await photograph("storm");
  await go("Clients");
  await shows("#content .note", "Clients of node 3 may be missing");
}

// She may only see and acknowledge the alarms of one rule.
async function narrowUser() {
  await page.getByText("Log out").click();
  await page.locator("#account").click();
  await logIn("ann", "word");
  await go("Site");
  await shows("h1", "This user may not see the nodes");
  await page.getByLabel("Only rules that begin with").fill("door");
  await page.keyboard.press("Enter");
  await shows(".alarm button", "Acknowledge");
  assert.equal(await page.getByRole("button", { name: "Shelve" }).count(), 0);
  await press("Acknowledge");
  await submit("Acknowledge");
  await go("Show 195 more", "#content");
  await shows(".alarm", /acknowledged.*ann/);
}

// A user who may look, acknowledge and shelve.
async function onDuty() {
  await page.getByText("Log out").click();
  await page.locator("#account").click();
  await logIn("duty", "word");
  await shows("#headline", "199 alarms firing");
  await press("Acknowledge all 199");
  await submit("Acknowledge");
  await shows("#headline", "200 alarms acknowledged");
  await go("freezer-001", ".lost");
  await rows(".reading canvas", 4);
  await shows(".refusals .note", /no permissions/i);
}

const scenes = [firstPage, forecasts, olderLeader, resolvedAlarms, deadSensor, plots, downsampled, ruleFromQuery, rollout, clients, wholePayload, storm, nodeDies, narrowUser, onDuty];
await finish(atTheDesk(desk), onThePhone(phone), play(scenes));
