// Paints the time axis and the lanes.

const FONT = "11px system-ui, sans-serif";
/** Each look has its colour, and may have a colour for its label, a height as a share of the lane, and hatching. */
const LOOKS = {
  running: { fill: "line", share: 0.12 },
  activity: { fill: "activity", share: 0.6 },
  primary: { fill: "primary", ink: "on-strong" },
  replica: { fill: "replica" },
  leader: { fill: "leader", ink: "on-strong" },
  follower: { fill: "follower" },
  candidate: { fill: "unsure-pale" },
  fenced: { fill: "lost-pale" },
  joining: { fill: "line" },
  down: { fill: "down", ink: "on-strong" },
  paused: { fill: "unsure-pale", hatch: "unsure" },
  partitioned: { hatch: "failed-pale", outline: "failed", ink: "failed" },
  fault: { fill: "fault-pale", outline: "fault" },
  phase: { fill: "replica", outline: "primary" },
  healthy: { fill: "ok-pale", ink: "soft" },
  degraded: { fill: "unsure-pale" },
  problem: { fill: "failed-pale", outline: "failed", ink: "failed" },
  failing: { fill: "failed-pale", ink: "failed" },
  losing: { fill: "lost-pale", ink: "lost" },
};

/** Sizes and clears the canvas of a plot, and returns what painting on it needs. */
function surfaceOf(plot, height = plot.clientHeight) {
  const canvas = plot.querySelector("canvas");
  const width = Math.max(1, plot.clientWidth);
  const scale = window.devicePixelRatio || 1;
  Object.assign(canvas, { width: width * scale, height: height * scale });
  canvas.style.height = `${height}px`;
  const pen = canvas.getContext("2d");
  pen.scale(scale, scale);
  Object.assign(pen, { font: FONT, textBaseline: "middle" });
  const theme = getComputedStyle(document.documentElement);
  const colours = {};
  const colour = (name) => (colours[name] ??= theme.getPropertyValue(`--${name}`));
  const box = (name, ...rectangle) => {
    pen.fillStyle = colour(name);
    pen.fillRect(...rectangle);
  };
  const perMs = width / viewLength();
  return { pen, width, height, colour, box, x: (time) => (time - state.from) * perMs };
}

function roundTimes(width) {
  const least = (viewLength() * 70) / width;
  const power = 10 ** Math.floor(Math.log10(least));
  const step = [1, 2, 5, 10].map((factor) => factor * power).find((length) => length >= least);
  const decimals = clamp(3 - Math.floor(Math.log10(step)), 0, 6);
  const times = [];
  for (let i = Math.ceil(state.from / step); i * step <= state.until; i++) {
    times.push({ at: i * step, label: `${((i * step) / 1000).toFixed(decimals)} s` });
  }
  return times;
}

function paintAxis() {
  const { pen, width, height, colour, box, x } = surfaceOf($("timeline"));
  for (const { at, label } of roundTimes(width)) {
    box("line", Math.round(x(at)), height - 14, 1, 14);
    pen.fillStyle = colour("soft");
    if (x(at) + 4 + pen.measureText(label).width < width) pen.fillText(label, x(at) + 4, height - 7);
  }
  // A pin may have moved aside, so a mark shows its true time.
  for (const { at, look } of findings) box({ fault: "fault", step: "soft" }[look] ?? "failed", x(at) - 1, height - 4, 2, 4);
}

/** Paints the grid, and shades the times of the faults as Jepsen's plots do. */
function paintBackground({ width, height, box, x }) {
  for (const lane of allLanes.filter((it) => it.group === "faults")) {
    for (const { from, until } of lane.bands) box("fault-shade", x(from), 0, Math.max(1, x(until) - x(from)), height);
  }
  for (const { at } of roundTimes(width)) box("grid", Math.round(x(at)), 0, 1, height);
}

function paintBand({ pen, colour, box }, look, left, top, width, height) {
  const inset = (height * (1 - (look.share ?? 1))) / 2;
  if (look.fill) box(look.fill, left, top + inset, width, height - 2 * inset);
  if (look.hatch) {
    pen.beginPath();
    for (let at = left; at + height / 2 < left + width; at += 7) {
      pen.moveTo(at, top + height);
      pen.lineTo(at + height / 2, top);
    }
    pen.strokeStyle = colour(look.hatch);
    pen.stroke();
  }
  if (look.outline) {
    pen.strokeStyle = colour(look.outline);
    pen.strokeRect(left + 0.5, top + 0.5, width - 1, height - 1);
  }
}

/** Paints one column of pixels for each moment. A column with successes and failures shows both. */
function paintOperations({ width, box, x }, rows, top, height) {
  const table = tables.operations;
  const changes = TONES.map(() => new Int32Array(width + 3));
  for (const row of rows) {
    // A success is green only when it arrives, because the client had no service while it waited.
    const left = Math.floor(x(table.tone[row] === OK ? endOf(table, row) : table.at[row]));
    const right = Math.max(left + 2, Math.round(x(endOf(table, row))));
    if (right <= 0 || left >= width) continue;
    changes[table.tone[row]][Math.max(0, left)]++;
    changes[table.tone[row]][Math.min(width + 2, right)]--;
  }
  const open = TONES.map(() => 0);
  for (let column = 0; column < width; column++) {
    changes.forEach((own, tone) => { open[tone] += own[column]; });
    const worst = [ANOMALY, LOST, FAILED, UNSURE, OK, PLAIN].find((tone) => open[tone]);
    if (worst === undefined) continue;
    box(worst === OK ? "ok-mark" : TONES[worst], column, top, 1, height);
    if ((worst === FAILED || worst === UNSURE) && open[OK]) box("ok-mark", column, top + height / 2, 1, height / 2);
  }
}

/** Returns the beginning of a text that fits into a width, or nothing if too little of it does. */
function fitted(pen, text, room) {
  if (pen.measureText(text).width <= room) return text;
  const length = upTo(text.length, (end) => pen.measureText(`${text.slice(0, end + 1)}\u2026`).width, room);
  return length > 6 ? `${text.slice(0, length)}\u2026` : "";
}

/** Returns the parts of a band that none of the ordered spans covers, each as its left edge and its width. */
function gapsIn({ left, right }, taken) {
  const gaps = [];
  let start = left;
  for (const [from, until] of [...taken, [right, right]]) {
    if (Math.min(from, right) > start) gaps.push([start, Math.min(from, right) - start]);
    start = Math.max(start, until);
  }
  return gaps;
}

/** Writes the labels from the topmost band down. Each takes the first gap that it fits into, or else the widest. */
function paintLabels({ pen, colour, box }, placed, top, height, isCrowded) {
  const taken = [];
  const isHatched = placed.some((it) => LOOKS[it.band.look].hatch);
  for (const it of placed.filter(({ band, left, right }) => band.label && right - left > 30).reverse()) {
    const look = LOOKS[it.band.look];
    // A label hides the marks below it, so it stays short in a lane with marks.
    const roomMax = isCrowded ? 300 : Infinity;
    const full = visible(it.band.label.slice(0, 200));
    const gaps = gapsIn(it, taken);
    const gap = gaps.find(([, width]) => width >= pen.measureText(full).width + 8) ?? gaps.sort((a, b) => b[1] - a[1])[0];
    const text = gap ? fitted(pen, full, Math.min(roomMax, gap[1] - 8)) : "";
    const width = pen.measureText(text).width + 7;
    const inset = look.outline ? 1 : 0;
    if (text && (isCrowded || isHatched)) box(look.fill ?? "ground", gap[0] + 1, top + inset, width, height - 2 * inset);
    pen.fillStyle = colour(look.ink ?? "text");
    if (text) pen.fillText(text, gap[0] + 4, top + height / 2 + 0.5);
    if (look.fill) taken.push([it.left, it.right]);
    else if (text) taken.push([gap[0], gap[0] + width]);
    taken.sort(([a], [b]) => a - b);
  }
}

/** A short fault has no room for its label, which therefore gets the space up to the next fault. */
function withRoomBeside(placed, width) {
  return placed.map((it, i) => (it.right - it.left > 80 ? it : { ...it, left: it.right + 1, right: placed[i + 1]?.left ?? width }));
}

function paintLane(surface, lane, top, height) {
  const { width, box, x } = surface;
  const shown = lane.bands.filter((band) => band.until >= state.from && band.from <= state.until);
  const placed = shown.map((band) => ({ band, left: Math.max(-1, x(band.from)), right: Math.min(width + 1, x(band.until)) }));
  const paint = ({ band, left, right }) => paintBand(surface, LOOKS[band.look], left, top, Math.max(2, right - left), height);
  placed.forEach(paint);
  if (lane.rows.length) paintOperations(surface, lane.rows, top + 2, height - 4);
  for (const column of new Set(lane.errors.map((row) => Math.floor(x(tables.logs.at[row]))))) {
    box("failed", column, top + height - 3, 2, 4);
  }
  paintLabels(surface, lane.group === "faults" ? withRoomBeside(placed, width) : placed, top, height, lane.rows.length > 0 || lane.is_detail);
}

function paintLanes(lanes, laneHeight) {
  const surface = surfaceOf($("lanes"), lanes.length * laneHeight);
  paintBackground(surface);
  lanes.forEach((lane, i) => {
    if (i && lane.group !== lanes[i - 1].group) surface.box("line", 0, i * laneHeight, surface.width, 1);
    paintLane(surface, lane, i * laneHeight + 2, laneHeight - 3);
  });
}
