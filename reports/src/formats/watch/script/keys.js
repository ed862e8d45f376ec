// Binds the keys and the buttons of the toolbar. `keys.html` lists the keys for the reader.

const BUTTONS = {
  previous: () => stepToEvent(-1),
  next: () => stepToEvent(1),
  failure: selectDecisive,
  "zoom-in": () => zoom(0.5),
  "zoom-out": () => zoom(2),
  fit: () => setView(0, END),
  link: copyLink,
  help: () => $("keys").showModal(),
};

const KEYS = {
  arrowleft: (event) => (event.shiftKey ? pan(-0.25) : stepToEvent(-1)),
  arrowright: (event) => (event.shiftKey ? pan(0.25) : stepToEvent(1)),
  arrowup: () => stepToRow(-1),
  arrowdown: () => stepToRow(1),
  home: () => select(0),
  end: () => select(END),
  f: BUTTONS.failure,
  "+": BUTTONS["zoom-in"],
  "=": BUTTONS["zoom-in"],
  "-": BUTTONS["zoom-out"],
  0: BUTTONS.fit,
  z: zoomToSelection,
  l: BUTTONS.link,
  "?": BUTTONS.help,
  "/": () => $("wanted").focus(),
  ...Object.fromEntries(TABS.map((tab, i) => [i + 1, () => setFilters({ tab })])),
};

function startKeys() {
  for (const [id, action] of Object.entries(BUTTONS)) $(id).addEventListener("click", () => action());
  $("failure").hidden = findings[run.decisive]?.look !== "problem";
  $("wanted").addEventListener("keydown", (event) => { if (event.key === "Enter") $("list").focus(); });
  document.addEventListener("keydown", (event) => {
    const action = KEYS[event.key.toLowerCase()];
    const isTyping = event.target.closest("select, input:not([type=checkbox]), dialog");
    if (!action || isTyping || event.ctrlKey || event.metaKey || event.altKey) return;
    event.preventDefault();
    action(event);
  });
}
