"use strict";
const run = JSON.parse(document.getElementById("run").textContent);
const $ = (id) => document.getElementById(id);
const TICKS_PER_MS = 100;
// A message stays visible for this long on the screen, however fast it was.
const FLIGHT_MS = 350;
// More dots than this are no picture any more.
const DOTS_MAX = 260;
// Kinds that are sent more often than this are load: at real time they show as the brightness of their links.
const LOAD_PER_SECOND = 25;

// ---------------------------------------------------------------------------------------------------- the data

const messages = unpack(run.messages.flat, 4, ["took", "link", "kind"]);
const clients = Object.entries(run.asked.clients).map(([node, flat]) => ({
  node: Number(node), ...unpack(flat, 3, ["took", "word"]),
}));
// Places in the list of outcomes.
const [OK, LOST] = [0, 1];
const isLoad = run.messages.kinds.map(([, count]) => count / (run.end / 1000) > LOAD_PER_SECOND);
// What waited behind a cut is on its way for seconds: it is looked for apart from the others.
const slow = [];
messages.took.forEach((took, i) => { if (took > 20 * TICKS_PER_MS) slow.push(i); });

/** A flat list of records whose first field is the time since the record before. */
function unpack(flat, width, names) {
  const count = flat.length / width;
  const columns = { at: new Float64Array(count) };
  for (const name of names) columns[name] = new Float64Array(count);
  let at = 0;
  for (let i = 0; i < count; i++) {
    at += flat[i * width];
    columns.at[i] = at;
    names.forEach((name, n) => { columns[name][i] = flat[i * width + n + 1]; });
  }
  return columns;
}

/** How many of the sorted values are not greater than `x`. */
function upTo(sorted, x) {
  let [low, high] = [0, sorted.length];
  while (low < high) {
    const middle = (low + high) >> 1;
    if (sorted[middle] <= x) low = middle + 1; else high = middle;
  }
  return low;
}

/** What lasts until the end still holds in the last picture. */
const holds = (from, until, t) => from <= t && (t < until || until >= run.end);
const during = (spans, t) => spans.find(([, from, until]) => holds(from, until, t))?.[0];

function span(ms) {
  if (Math.abs(ms) < 1000) return `${ms.toFixed(Math.abs(ms) < 10 ? 2 : 0)} ms`;
  return `${(ms / 1000).toFixed(Math.abs(ms) < 10000 ? 2 : 1)} s`;
}

const clock = (t) => `${(t / 1000).toFixed(3)} s`;

// ----------------------------------------------------------------------------------------------------- the nodes

const stage = $("stage");
const canvas = stage.querySelector("canvas");
const boxes = run.nodes.map((node) => {
  const box = document.createElement("div");
  const name = document.createElement("b");
  const state = document.createElement("span");
  name.textContent = node.name;
  box.append(name, state);
  box.title = [node.name, node.zone].filter(Boolean).join(", ");
  stage.append(box);
  return { box, state, x: 0, y: 0, gap: 0, last: null };
});
// Who only reads the final state, after the load, is no part of the picture, and neither are its messages.
const loadEnds = Math.max(...clients.map((client) => client.at.at(-1) ?? 0));
const talks = new Set([...messages.link.subarray(0, upTo(messages.at, loadEnds))].flatMap((link) => run.messages.links[link]));
const isDrawn = run.nodes.map((node, i) => node.class === "data" || talks.has(i) || !talks.size);
const isDrawnLink = run.messages.links.map((ends) => ends.every((node) => isDrawn[node]));

/** Deciders above, data in the middle, clients below; rows wrap where the screen is narrow. */
function layout() {
  const width = stage.clientWidth;
  const levels = [["arbiter", "service"], ["data"], ["client", "probe"]].map((classes) =>
    run.nodes.map((node, i) => ({ ...node, i })).filter((node) => classes.includes(node.class) && isDrawn[node.i]));
  levels[1].sort((a, b) => (a.shard ?? 0) - (b.shard ?? 0) || a.i - b.i);
  const perRow = Math.max(2, Math.floor(width / 112));
  const rows = [];
  for (const level of levels) {
    const count = Math.ceil(level.length / perRow);
    const size = Math.ceil(level.length / count);
    for (let i = 0; i < count; i++) rows.push(level.slice(i * size, (i + 1) * size));
  }
  const height = Math.max(330, rows.length * 105);
  stage.style.height = `${height}px`;
  boxes.forEach(({ box }) => { box.hidden = true; });
  rows.forEach((row, r) => row.forEach(({ i }, n) => {
    const wide = Math.min(150, width / row.length - 8);
    boxes[i].x = ((n + 0.5) * width) / row.length;
    boxes[i].y = ((r + 0.5) * height) / rows.length;
    boxes[i].gap = width / row.length;
    Object.assign(boxes[i].box.style, { left: `${boxes[i].x}px`, top: `${boxes[i].y}px`, width: `${wide}px` });
    boxes[i].box.hidden = false;
  }));
  const scale = window.devicePixelRatio || 1;
  canvas.width = width * scale;
  canvas.height = height * scale;
  canvas.getContext("2d").setTransform(scale, 0, 0, scale, 0, 0);
}

/** Whether a client was told within the last second that a write is safe which is missing at the end. */
function isLosing(client, last, ticks) {
  for (let i = last; i >= 0 && client.at[i] > ticks - 1000 * TICKS_PER_MS; i--) {
    if (client.word[i] === LOST && client.at[i] + client.took[i] <= ticks) return true;
  }
  return false;
}

/** What a client sees: the last answer, or for how long nothing succeeds. */
function clientState(node, t) {
  const client = clients.find((one) => one.node === node);
  const ticks = t * TICKS_PER_MS;
  let i = client ? upTo(client.at, ticks) - 1 : -1;
  if (i < 0) return ["", "idle"];
  const last = i;
  let why = "";
  for (; i >= 0; i--) {
    const done = client.at[i] + client.took[i];
    if (done > ticks) continue;
    if (client.word[i] === OK || client.word[i] === LOST) break;
    why ||= run.asked.words[client.word[i]];
  }
  const since = i < 0 ? client.at[0] : client.at[i] + client.took[i];
  const silent = (ticks - since) / TICKS_PER_MS;
  if (silent < 1000 && isLosing(client, last, ticks)) return ["losing", "ok, lost later"];
  if (silent < 1000 && !why) return ["", i < 0 ? "waits" : `ok, ${span(client.took[i] / TICKS_PER_MS)}`];
  // A client without an open request does not wait.
  if (!why && client.at[last] + client.took[last] <= ticks) return ["", "idle"];
  return ["waits", `${why || "waits"}, ${span(silent)}`];
}

function nodeState(i, t) {
  const node = run.nodes[i];
  const struck = run.faults.some((fault) => holds(fault.from, fault.until, t) && fault.targets.includes(i)) ? " struck" : "";
  const aways = node.away.filter(([, from, until]) => holds(from, until, t)).map(([why]) => why);
  const away = ["down", "paused", "cut off"].find((why) => aways.includes(why));
  // Who is only cut off goes on: a second primary may be among them.
  const cut = away === "cut off" ? " cut" : "";
  const role = during(node.roles, t);
  if (away && !cut) return [`away${struck}`, [role, away].filter(Boolean).join(", ")];
  if (node.class === "client" || node.class === "probe") {
    const [look, text] = clientState(i, t);
    return [look + cut + struck, text];
  }
  const open = during(node.writable, t);
  const unusual = role === "primary" && !open ? "no writes" : role !== "primary" && open ? "takes writes" : "";
  return [(role ?? "") + cut + struck, [role, unusual, cut && away].filter(Boolean).join(", ")];
}

// -------------------------------------------------------------------------------------------------- the messages

/** The place on a link; links within a row are bent around the nodes between. */
function point(link, share) {
  const [a, b] = run.messages.links[link].map((node) => boxes[node]);
  const passesOthers = Math.abs(a.y - b.y) < 20 && Math.abs(a.x - b.x) > 1.5 * a.gap;
  const bend = passesOthers ? 42 : 0;
  return [a.x + (b.x - a.x) * share, a.y + (b.y - a.y) * share + 4 * share * (1 - share) * bend];
}

/** Messages to draw at `t`: those that were sent within the last `visible` ticks, and those that still wait. */
function inFlight(t, visible, everything) {
  const now = t * TICKS_PER_MS;
  const end = upTo(messages.at, now);
  const waits = (i) => messages.at[i] <= now && now < messages.at[i] + messages.took[i];
  const shown = slow.filter((i) => waits(i) && isDrawnLink[messages.link[i]]);
  for (let i = end - 1; i >= 0 && messages.at[i] > now - visible && shown.length < DOTS_MAX; i--) {
    if (isDrawnLink[messages.link[i]] && (everything || !isLoad[messages.kind[i]])) shown.push(i);
  }
  return shown;
}

function paint(t, speed) {
  const pen = canvas.getContext("2d");
  const look = getComputedStyle(document.documentElement);
  const colour = (name) => look.getPropertyValue(name).trim();
  pen.clearRect(0, 0, canvas.width, canvas.height);
  const now = t * TICKS_PER_MS;
  const busy = new Map();
  for (let i = upTo(messages.at, now) - 1; i >= 0 && messages.at[i] > now - 200 * TICKS_PER_MS; i--) {
    busy.set(messages.link[i], (busy.get(messages.link[i]) ?? 0) + 1);
  }
  pen.strokeStyle = colour("--accent");
  for (const [link, count] of busy) {
    if (!isDrawnLink[link]) continue;
    pen.globalAlpha = Math.min(0.75, 0.12 + count / 40);
    pen.lineWidth = 1 + Math.min(2.5, count / 15);
    pen.beginPath();
    for (let step = 0; step <= 8; step++) pen.lineTo(...point(link, step / 8));
    pen.stroke();
  }
  const visible = FLIGHT_MS * speed * TICKS_PER_MS;
  for (const i of inFlight(t, visible, speed < 0.2)) {
    const took = Math.max(messages.took[i], visible);
    const share = (now - messages.at[i]) / took;
    const waits = messages.took[i] > 20 * TICKS_PER_MS;
    pen.globalAlpha = isLoad[messages.kind[i]] ? 0.6 : 1;
    pen.fillStyle = colour(waits ? "--bad" : isLoad[messages.kind[i]] ? "--accent" : "--candidate");
    pen.beginPath();
    pen.arc(...point(messages.link[i], waits ? 0.4 : Math.min(1, share)), isLoad[messages.kind[i]] ? 3 : 5, 0, 7);
    pen.fill();
  }
  pen.globalAlpha = 1;
}

function listMessages(t) {
  const lines = [];
  for (let i = upTo(messages.at, t * TICKS_PER_MS) - 1; i >= 0 && lines.length < 12; i--) {
    if (!isDrawnLink[messages.link[i]]) continue;
    const [from, to] = run.messages.links[messages.link[i]].map((node) => run.nodes[node].name);
    const line = document.createElement("li");
    const text = run.messages.texts[i] ?? run.messages.kinds[messages.kind[i]][0];
    line.textContent = `${clock(messages.at[i] / TICKS_PER_MS)}  ${from} → ${to}  ${text}`;
    lines.push(line);
  }
  if (!lines.length) {
    lines.push(document.createElement("li"));
    lines[0].textContent = messages.at.length ? "none yet" : "This run was recorded without messages.";
  }
  $("messages").replaceChildren(...lines);
}

// -------------------------------------------------------------------------------------------------- the timeline

const timeline = $("timeline");
const MEANING = {
  fault: "fault is active", primary: "primary", replica: "replica", leader: "leader", follower: "follower",
  candidate: "candidate", fenced: "fenced", joining: "joining", away: "down, paused or cut off",
  conflict: "two primaries accept writes", ok: "requests succeed", some: "some requests fail", bad: "no request succeeds",
  lost: "writes are acknowledged, and lost later", "lost some": "the same, and other requests fail",
  dot: "message", "dot waits": "message that is held up",
};
const head = document.createElement("div");

function row(name, spans) {
  const row = document.createElement("div");
  row.className = "row";
  row.dataset.name = name;
  for (const [look, from, until, title] of spans) {
    const bar = document.createElement("i");
    bar.className = look;
    bar.title = title ?? look;
    bar.style.left = `${(100 * from) / run.end}%`;
    bar.style.width = `${(100 * (until - from)) / run.end}%`;
    row.append(bar);
  }
  timeline.append(row);
}

/** Parts of the run in which no client got an answer, some did, or answers did not last. */
function service() {
  const width = run.end / 300;
  const ok = new Uint8Array(301);
  const failed = new Uint8Array(301);
  const tried = new Uint8Array(301);
  const lost = new Uint8Array(301);
  for (const client of clients) {
    client.at.forEach((at, i) => {
      const done = (at + client.took[i]) / TICKS_PER_MS / width;
      tried[Math.floor(Math.min(300, at / TICKS_PER_MS / width))] = 1;
      const outcome = { [OK]: ok, [LOST]: lost }[client.word[i]] ?? failed;
      outcome[Math.floor(Math.min(300, done))] = 1;
      // A quick request that ends in the next part must not look like one without an answer.
      if (client.took[i] / TICKS_PER_MS < width) outcome[Math.floor(Math.min(300, at / TICKS_PER_MS / width))] = 1;
    });
  }
  const spans = [];
  for (let i = 0; i < 300; i++) {
    const look = lost[i] ? (failed[i] ? "lost some" : "lost") : ok[i] ? (failed[i] ? "some" : "ok") : tried[i] ? "bad" : "";
    const last = spans.at(-1);
    if (last?.[0] === look) last[2] = (i + 1) * width;
    else spans.push([look, i * width, (i + 1) * width, MEANING[look]]);
  }
  return spans.filter(([look]) => look);
}

/** The colours that this run has, by what they mean. */
function drawLegend() {
  const looks = new Set([...timeline.querySelectorAll("i")].map((bar) => bar.className));
  const entry = (look) => {
    const [entry, sample] = [document.createElement("span"), document.createElement("i")];
    sample.className = look;
    entry.append(sample, MEANING[look]);
    return entry;
  };
  const dots = messages.at.length ? ["dot", ...(slow.length ? ["dot waits"] : [])] : [];
  $("legend").append(...Object.keys(MEANING).filter((look) => looks.has(look) || dots.includes(look)).map(entry));
}

/** A row with round times, counted as the clock above counts them. */
function drawAxis() {
  const steps = [1, 2, 5, 10, 20, 30, 60, 120, 300, 600, 1800, 3600, 21600, 86400].map((seconds) => seconds * 1000);
  const step = steps.find((step) => run.end / step <= (innerWidth < 700 ? 5 : 12)) ?? run.end;
  row("time", []);
  const axis = timeline.lastElementChild;
  for (let at = 0; at < run.end; at += step) {
    const tick = document.createElement("span");
    tick.textContent = `${Math.round(at / 1000)} s`;
    tick.style.left = `${(100 * at) / run.end}%`;
    axis.append(tick);
  }
}

function drawTimeline() {
  row("faults", run.faults.map((fault) => ["fault", fault.from, fault.until, fault.text]));
  for (const node of run.nodes) {
    if (node.class !== "data" && !node.roles.length) continue;
    row(node.name, [...node.roles, ...node.away.map(([why, from, until]) => ["away", from, until, why])]);
  }
  if (run.conflicts.length) {
    row("2 primaries", run.conflicts.map(([from, until]) => ["conflict", from, until, MEANING.conflict]));
  }
  row("clients", service());
  drawAxis();
  drawLegend();
  head.className = "head";
  timeline.append(head);
}

function timeAt(event) {
  const left = parseFloat(getComputedStyle(timeline).paddingLeft);
  const box = timeline.getBoundingClientRect();
  return ((event.clientX - box.left - left) / (box.width - left)) * run.end;
}

// ---------------------------------------------------------------------------------------------------- the events

const lines = run.events.map(([at, text, isKey]) => {
  const line = document.createElement("li");
  const button = document.createElement("button");
  const time = document.createElement("time");
  time.textContent = clock(at);
  button.append(time, text);
  button.addEventListener("click", () => go(at));
  line.append(button);
  line.classList.toggle("key", isKey);
  $("events").append(line);
  return line;
});
const eventTimes = run.events.map(([at]) => at);

// ------------------------------------------------------------------------------------------------------- playing

let now = Math.max(0, run.fault - 1000);
let playing = false;
let frame = 0;
let shownEvent = -2;

function show() {
  boxes.forEach((one, i) => {
    const [look, text] = nodeState(i, now);
    if (one.last !== look + text) {
      one.last = look + text;
      one.box.className = `node ${look}`;
      one.state.textContent = text;
    }
  });
  paint(now, playing ? Number($("speed").value) : Math.min(0.01, Number($("speed").value)));
  const left = parseFloat(getComputedStyle(timeline).paddingLeft);
  head.style.left = `calc(${left}px + (100% - ${left}px) * ${now / run.end})`;
  const event = upTo(eventTimes, now) - 1;
  const time = document.createElement("b");
  time.textContent = clock(now);
  $("now").replaceChildren(time, event < 0 ? "" : `  ${run.events[event][1]}`);
  timeline.setAttribute("aria-valuenow", now.toFixed(0));
  timeline.setAttribute("aria-valuetext", $("now").textContent);
  if (event !== shownEvent) {
    shownEvent = event;
    lines.forEach((line, i) => {
      line.classList.toggle("later", i > event);
      line.classList.toggle("current", i === event);
    });
    const list = $("events");
    if (event >= 0) list.scrollTop = lines[event].offsetTop - list.offsetTop - list.clientHeight / 2;
  }
  if (!playing) listMessages(now);
  document.dispatchEvent(new Event("moment"));
}

function play(on) {
  playing = on && now < run.end;
  $("play").textContent = playing ? "⏸\uFE0E pause" : "▶\uFE0E play";
  // Screen readers hear single steps, not sixty updates a second.
  $("now").setAttribute("aria-live", playing ? "off" : "polite");
  cancelAnimationFrame(frame);
  if (!playing) return remember();
  let before = performance.now();
  const tick = (at) => {
    now = Math.min(run.end, now + (at - before) * Number($("speed").value));
    before = at;
    show();
    if (now >= run.end) play(false); else frame = requestAnimationFrame(tick);
  };
  frame = requestAnimationFrame(tick);
}

function go(t) {
  now = Math.min(run.end, Math.max(0, t));
  if (!playing) remember();
  show();
}

/** The address names the moment, so that it can be sent to others. */
function remember() {
  history.replaceState(null, "", `#t=${now.toFixed(2)}`);
}

function fromAddress() {
  const wanted = /^#t=([\d.]+)$/.exec(location.hash);
  if (wanted) now = Math.min(run.end, Number(wanted[1]));
}

function step(by) {
  play(false);
  // Events of the same moment are one step.
  const target = by > 0 ? eventTimes[upTo(eventTimes, now + 0.005)] : eventTimes[upTo(eventTimes, now - 0.01) - 1];
  go(target ?? (by > 0 ? run.end : 0));
}

function nextMessage() {
  play(false);
  let next = upTo(messages.at, now * TICKS_PER_MS + 0.5);
  while (next < messages.at.length && !isDrawnLink[messages.link[next]]) next++;
  if (next < messages.at.length) go(messages.at[next] / TICKS_PER_MS);
}

function faster(by) {
  const speed = $("speed");
  speed.selectedIndex = Math.min(speed.length - 1, Math.max(0, speed.selectedIndex + by));
}

async function copyLink() {
  play(false);
  try {
    await navigator.clipboard.writeText(location.href);
    $("link").textContent = "copied";
  } catch {
    // A page that was opened as a file may not write there: the address bar has the link.
    $("link").textContent = "link is in the address bar";
  }
  setTimeout(() => { $("link").textContent = "link to this moment"; }, 2000);
}

const keys = {
  " ": () => play(!playing), ArrowRight: () => step(1), ArrowLeft: () => step(-1), m: nextMessage, l: copyLink,
  Home: () => go(0), End: () => go(run.end), "+": () => faster(1), "-": () => faster(-1),
};
document.addEventListener("keydown", (event) => {
  const action = keys[event.key.length === 1 ? event.key.toLowerCase() : event.key];
  const typing = event.target.closest("select, input") || (event.key === " " && event.target.closest("button"));
  if (!action || typing || event.ctrlKey || event.metaKey || event.altKey) return;
  event.preventDefault();
  action();
});
timeline.addEventListener("pointerdown", (event) => {
  timeline.setPointerCapture(event.pointerId);
  go(timeAt(event));
});
timeline.addEventListener("pointermove", (event) => { if (event.buttons) go(timeAt(event)); });
$("play").addEventListener("click", () => play(!playing));
$("previous").addEventListener("click", () => step(-1));
$("next").addEventListener("click", () => step(1));
$("message").addEventListener("click", nextMessage);
$("link").addEventListener("click", copyLink);
window.addEventListener("hashchange", () => { fromAddress(); show(); });
new ResizeObserver(() => { layout(); show(); }).observe(stage);
matchMedia("(prefers-color-scheme: dark)").addEventListener("change", show);

timeline.setAttribute("aria-valuemin", "0");
timeline.setAttribute("aria-valuemax", run.end.toFixed(0));
drawTimeline();
fromAddress();
layout();
show();
