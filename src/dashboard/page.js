// Follows /events, keeps the login, and shows the view that the address names.
import { loginOf, request, session, setSession } from "./client.js";
import { showCluster } from "./cluster.js";
import { closeForm } from "./dialog.js";
import { make, place, update } from "./elements.js";
import { capital } from "./model.js";
import { forgetReports, live, noteReport } from "./report.js";
import { clusterVerdictOf, siteVerdictOf } from "./verdict.js";
import { refreshView, showView } from "./views.js";

const SILENCE_MS = 10000;
const RETRY_MS = 2000;

const $ = (selector) => document.querySelector(selector);
const otherTabs = new BroadcastChannel("login");
let watching = new AbortController();

// The cluster's page has its own verdict. The site's is on every page, as the first tab's dot and the window's title.
function showVerdicts(ofCluster, ofSite) {
  update($("#verdict"), [make("h1", ofCluster.tone, ofCluster.title), make("p", "quiet", ofCluster.detail)]);
  $("#health").className = ofSite.tone;
  document.title = `${ofSite.title} · Skein`;
  if (["home", "site"].includes(place().view)) refreshView();
}

function showObstacle(verdict) {
  live.obstacle = verdict;
  showVerdicts(verdict, verdict);
}

function show(cluster) {
  noteReport(cluster);
  showVerdicts(clusterVerdictOf(cluster), siteVerdictOf(cluster));
  showCluster(cluster);
  $("#source").textContent = `Live from node ${cluster.self}`;
}

// EventSource cannot send a login, so we read the stream ourselves.
async function* eventsIn(response) {
  const reader = response.body.pipeThrough(new TextDecoderStream()).getReader();
  for (let rest = "", part; !(part = await reader.read()).done;) {
    const events = (rest + part.value).split("\n\n");
    rest = events.pop();
    for (const event of events) yield JSON.parse(event.slice("data: ".length));
  }
}

function setLogin(value) {
  setSession(value);
  $("#account").textContent = session ? `Log out ${session.user}` : "Log in";
  $("#outcome").textContent = session ? "A space can be handed over on the page of the node that leads it." : "";
}

// A user who may not see the cluster stays logged in, for the alarms and the other views.
function askForLogin(status, refusal) {
  const detail = session ? capital(refusal.replace(/^[A-Z]+ /, "")) : "Any user who may run NODE REPORT will do.";
  const known = session && status === 403;
  forgetReports();
  if (status === 401) showView(null);
  showObstacle({ tone: session && !known ? "warn" : "none", title: known ? "This user may not see the nodes" : "Log in to see this site", detail });
  $("#source").textContent = "";
  $("#cluster").hidden = true;
  if (known) return;
  setLogin(null);
  $("#login").hidden = false;
  document.body.classList.toggle("locked", status === 401);
}

async function watch() {
  watching.abort();
  const mine = (watching = new AbortController());
  const arm = () => setTimeout(() => mine.abort(), SILENCE_MS);
  let silence = arm(), problem = "It does not answer";
  try {
    const response = await request("events", { signal: mine.signal });
    if (response.status === 401 || response.status === 403) return askForLogin(response.status, await response.text());
    if (!response.ok) problem = capital((await response.text()).trim());
    for await (const cluster of response.ok ? eventsIn(response) : []) {
      clearTimeout(silence);
      silence = arm();
      show(cluster);
    }
  } catch (error) {
    console.warn(error);
  }
  if (watching !== mine) return;
  showObstacle({ tone: "none", title: "No contact with this node", detail: `${problem}. Trying again; the other nodes have this page too.` });
  $("#source").textContent = "Not live";
  $("#cluster").classList.add("stale");
  setTimeout(() => watching === mine && watch(), RETRY_MS);
}

// On a phone the tabs scroll.
function centreTab() {
  const tab = $("#tabs [aria-current=true]");
  if (tab) $("#tabs").scrollLeft = tab.offsetLeft - ($("#tabs").clientWidth - tab.clientWidth) / 2;
}

function navigate() {
  if (document.body.classList.contains("locked")) return;
  const here = place(), shown = showView(here);
  document.body.classList.toggle("elsewhere", shown);
  document.body.dataset.view = here.view;
  // A tab is the first of its parts.
  const hash = `#${shown ? here.view : "cluster"}`, parts = $(`#parts [href="${hash}"]`)?.parentNode;
  for (const group of $("#parts").children) group.hidden = group !== parts;
  for (const part of parts?.children ?? []) part.setAttribute("aria-current", part.hash === hash);
  for (const tab of $("#tabs").children) tab.setAttribute("aria-current", tab.hash === (parts?.firstChild.hash ?? hash));
  centreTab();
}

function begin(login) {
  setLogin(login);
  $("#login").hidden = true;
  document.body.classList.remove("locked");
  showView(null); // nothing stays that another user has read
  forgetReports();
  navigate();
  watch();
}

addEventListener("resize", centreTab);
addEventListener("hashchange", () => {
  closeForm();
  navigate();
});

// A form has changed something, perhaps with a login that it has asked for.
addEventListener("changed", ({ detail: login }) => (login === session ? queueMicrotask(refreshView) : begin(login)));

$("#account").addEventListener("click", () => {
  if (session) {
    otherTabs.postMessage({ ended: session.user });
    begin(null);
  } else {
    $("#login").hidden = !$("#login").hidden && !$("#cluster").hidden;
    $("#login").password.focus();
  }
});

$("#login").addEventListener("submit", (event) => {
  event.preventDefault();
  const { user, password } = event.target, login = loginOf(user.value, password.value);
  password.value = "";
  begin(login);
});

// A page that nobody looks at costs the nodes nothing.
document.addEventListener("visibilitychange", () => {
  watching.abort();
  watching = new AbortController();
  if (!document.hidden) watch();
});

// A new tab, such as that of a notification's link, borrows the login of one that is open.
let borrows = !session;
otherTabs.addEventListener("message", ({ data: { asks, login, ended } }) => {
  if (asks && session) otherTabs.postMessage({ login: session });
  if (login && borrows && !session) begin(login);
  if (login) borrows = false;
  if (ended && ended === session?.user) begin(null);
});
if (borrows) otherTabs.postMessage({ asks: true });

$("#certificate").hidden = location.protocol !== "https:";
begin(session);
