// Watches a playground of three nodes through the dashboard while it breaks. Started by 79-dashboard.py.
import assert from "node:assert/strict";
import { execFileSync, spawn } from "node:child_process";
import { chromium } from "playwright-core";

const { browser: executablePath, skein, directory, ports, httpPorts, leader, screenshots } = JSON.parse(process.argv[2]);
const [first, second] = [1, 2, 3].filter((node) => node !== leader);

const browser = await chromium.launch({ executablePath, args: ["--disable-gpu"] });
const page = await browser.newPage();
page.setDefaultTimeout(60000);

const problems = [];
page.on("pageerror", (error) => problems.push(error.message));
page.on("console", (message) => /Content.Security.Policy|Trusted/.test(message.text()) && problems.push(message.text()));
page.on("request", (request) => new URL(request.url()).hostname === "127.0.0.1" || problems.push(request.url()));
page.on("dialog", (dialog) => dialog.accept());

const act = (...words) => execFileSync(skein, ["playground", ...words, "--dir", directory]);
const call = (node, ...words) => execFileSync("redis-cli", ["-e", "-p", ports[node], ...words]);
const open = (node) => page.goto(`http://127.0.0.1:${httpPorts[node]}/`);
const shows = (selector, hasText) => page.locator(selector, { hasText }).first().waitFor();

async function photograph(name, desktop = "light", phone = "dark") {
  for (const [device, width, colorScheme] of [["phone", 360, phone], ["desktop", 1280, desktop]]) {
    await page.setViewportSize({ width, height: 800 });
    await page.emulateMedia({ colorScheme });
    await page.screenshot({ path: `${screenshots}/${name}-${device}.png`, fullPage: true });
    assert.ok(await page.evaluate(() => document.documentElement.scrollWidth <= innerWidth), `${name} is too wide for a ${device}`);
  }
}

async function healthy() {
  await open(first);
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
}

async function ownNodeRestarts() {
  act("kill", first);
  await shows("h1", "No contact with this node");
  act("heal");
  act("start", first);
  act("start", leader);
  await shows("h1", "All is well");
}

async function logIn(password) {
  await page.getByLabel("Password").fill(password);
  await page.keyboard.press("Enter");
}

async function handover() {
  assert.equal(await page.locator("select").count(), 0);
  const leads = Number(await page.locator("#links .leads").textContent()), next = (leads % 3) + 1;
  call(leads, "ACL", "SETUSER", "default", ">sésame");
  await open(leads);
  await shows("h1", "Log in");
  await logIn("wrong");
  await shows("#verdict", "Invalid username-password");
  await page.screenshot({ path: `${screenshots}/login.png` });
  await logIn("sésame");
  await shows("h1", "All is well");
  await page.getByLabel("Hand over default").selectOption(String(next));
  await shows("#spaces", new RegExp(`Node ${next} has led[^.]*\\. Handed over by node ${leads}`));
  await page.screenshot({ path: `${screenshots}/handover.png`, fullPage: true });
  await page.getByText("Log out").click();
  await shows("h1", "Log in");
}

try {
  for (const scene of [healthy, deadLeader, minority, ownNodeRestarts, handover]) await scene();
  assert.deepEqual(problems, []);
} catch (error) {
  console.log(await page.innerText("body"), problems);
  throw error;
} finally {
  await browser.close();
}
