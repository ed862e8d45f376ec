// Plots the latency of each operation at the time of its start, on a logarithmic scale.

const LATENCY_MARGIN = 7;
/** A click selects the nearest dot within this many pixels. */
const REACH = 8;

/** The powers of ten between which all latencies lie. */
const [LOWEST, HIGHEST] = (() => {
  let least = Infinity;
  let most = 0;
  for (const took of tables.operations.took) {
    if (took > 0) least = Math.min(least, took);
    if (took > most) most = took;
  }
  const lowest = most ? Math.floor(Math.log10(least)) : 0;
  return [lowest, Math.max(lowest + 1, Math.ceil(Math.log10(most || 1)))];
})();

function latencyY(took, height) {
  const share = clamp((Math.log10(took) - LOWEST) / (HIGHEST - LOWEST), 0, 1);
  return height - LATENCY_MARGIN - share * (height - 2 * LATENCY_MARGIN);
}

/** Calls `visit` with the row and the position of each visible dot. */
function forEachDot(width, height, visit) {
  const table = tables.operations;
  const perMs = width / viewLength();
  for (let row = rowsUpTo(table, state.from - 1e-4); row < table.count && table.at[row] <= state.until; row++) {
    if (!Number.isNaN(table.took[row])) visit(row, (table.at[row] - state.from) * perMs, latencyY(table.took[row], height));
  }
}

function paintLatency() {
  const surface = surfaceOf($("latency"));
  const { width, height, box } = surface;
  paintBackground(surface);
  const labels = [];
  for (let power = LOWEST; power <= HIGHEST; power += HIGHEST - LOWEST > 5 ? 2 : 1) {
    const y = latencyY(10 ** power, height);
    box("grid", 0, Math.round(y), width, 1);
    labels.push(element("small", { style: `top: ${y}px` }, power < 3 ? `${Number(`1e${power}`)} ms` : `${10 ** (power - 3)} s`));
  }
  fill($("scale"), "latency", ...labels);
  // Many dots share a pixel, so each pixel is painted once, in its gravest tone.
  const pixels = new Uint8Array((width + 1) * height);
  forEachDot(width, height, (row, x, y) => {
    const at = Math.floor(y) * (width + 1) + Math.floor(x);
    pixels[at] = Math.max(pixels[at], tables.operations.tone[row] + 1);
  });
  const dots = TONES.map(() => []);
  pixels.forEach((tone, at) => { if (tone) dots[tone - 1].push(at); });
  dots.forEach((own, tone) => {
    const size = tone === ANOMALY ? 6 : isProblem(tone) ? 3 : 2;
    const colour = tone === OK ? "ok-mark" : TONES[tone];
    for (const at of own) box(colour, (at % (width + 1)) - (size >> 1), Math.floor(at / (width + 1)) - (size >> 1), size, size);
  });
}

/** Returns the operation whose dot is nearest to a point of the plot, or null. */
function dotNear(x, y) {
  let nearest = null;
  let least = REACH;
  forEachDot($("latency").clientWidth, $("latency").clientHeight, (row, dotX, dotY) => {
    const distance = Math.hypot(dotX - x, dotY - y);
    if (distance >= least) return;
    least = distance;
    nearest = row;
  });
  return nearest;
}
