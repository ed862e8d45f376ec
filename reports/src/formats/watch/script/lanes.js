// Gives each lane its operations and its log lines, and says what holds in a lane at a moment.

/** More clients than this share one lane until the reader expands it. */
const CLIENT_LANES_MAX = 4;
/** Lost writes with longer pauses between them get separate labels. */
const LOSS_GAP = 2000;

function rowsByName(table, isWanted) {
  const rows = run.names.map(() => []);
  for (let row = 0; row < table.count; row++) {
    if (isWanted(row)) rows[table.from[row]]?.push(row);
  }
  return rows;
}

/** Returns bands for the periods in which a lane's operations failed without a success between them, or were lost. */
function bandsOfFailures(rows) {
  const table = tables.operations;
  const failures = [];
  const losses = [];
  let isFailing = false;
  for (const row of rows) {
    const tone = table.tone[row];
    if (tone === FAILED || tone === UNSURE) {
      if (!isFailing) failures.push([]);
      failures.at(-1).push(row);
    } else if (tone === LOST) {
      if (!losses.length || table.at[row] - table.at[losses.at(-1).at(-1)] > LOSS_GAP) losses.push([]);
      losses.at(-1).push(row);
    }
    if (tone !== PLAIN) isFailing = tone === FAILED || tone === UNSURE;
  }
  const band = (own, look) => {
    // Other pages count the lost writes apart from the lost commits.
    const commits = look === "losing" ? own.filter((row) => table.result(row).includes("committed")) : [];
    const others = own.filter((row) => look !== "losing" || !table.result(row).includes("committed"));
    const label = [others, commits].filter((rows) => rows.length)
      .map((rows) => `${counted(rows.length)} \u00d7 ${table.result(rows[rows.length >> 1])}`).join("; ");
    return { from: table.at[own[0]], until: endOf(table, own.at(-1)), look, label };
  };
  return [...failures.map((own) => band(own, "failing")), ...losses.map((own) => band(own, "losing"))];
}

function buildLanes() {
  const operations = rowsByName(tables.operations, () => true);
  // The lines of the start-up all have the time 0.
  const errors = rowsByName(tables.logs, (row) => tables.logs.tone[row] === FAILED && tables.logs.at[row] > 0);
  return run.lanes.map((lane) => {
    const rows = operations[lane.name] ?? [];
    const bands = lane.bands.map(([from, until, look, label]) => ({ from: from / 1000, until: until / 1000, look, label }));
    const ownErrors = rows.length ? [] : errors[lane.name] ?? [];
    return { ...lane, name: lane.name ?? NO_NAME, rows, errors: ownErrors, bands: [...bandsOfFailures(rows), ...bands] };
  });
}

const allLanes = buildLanes();
const clientLanes = allLanes.filter((lane) => lane.group === "clients");

/** Returns the lanes with one for all clients, if there are many. */
function foldedLanes() {
  if (clientLanes.length <= CLIENT_LANES_MAX) return allLanes;
  const rows = clientLanes.flatMap((lane) => lane.rows).sort((a, b) => a - b);
  const label = `all ${clientLanes.length} \u25b8`;
  const folded = { group: "clients", label, name: NO_NAME, rows, errors: [], bands: bandsOfFailures(rows), isFolded: true };
  return allLanes.flatMap((lane) => (lane === clientLanes[0] ? [folded] : lane.group === "clients" ? [] : [lane]));
}

/** A band that lasts until the end still holds at the last moment. */
const holds = (band, time) => band.from <= time && (time < band.until || band.until >= END);
const bandsAt = (lane, time) => lane.bands.filter((band) => band.label && holds(band, time));
const laneOf = (name) => allLanes.find((lane) => name !== NO_NAME && lane.name === name);

/** Returns the role and the absences of a node at a moment. */
function conditionOf(name, time) {
  const lane = laneOf(name);
  return lane ? bandsAt(lane, time).filter((band) => band.look === band.label).map((band) => band.label) : [];
}
