// Builds the commands that replay the run up to the selected moment, and look into the selected node.

const inspectable = allLanes.filter((lane) => lane.name !== NO_NAME && (lane.group === "members" || lane.group === "services"));

const shellWord = (text) => (/^[\w./=,:+%@-]+$/.test(text) ? text : `'${text.replaceAll("'", "'\\''")}'`);
/** A value that begins with a dash needs an equals sign, or it would be taken for an option. */
const option = (name, value) => `${name}${value.startsWith("-") ? "=" : " "}${shellWord(value)}`;

function commandLine(id, label, options) {
  const button = element("button", { onclick: () => copy(`${run.replay} ${options}`, button) }, "Copy");
  const code = element("code", { id }, element("span", {}, run.replay), element("b", {}, ` ${options}`));
  return element("div", { className: "command" }, element("span", {}, label), code, button);
}

function showCommands() {
  const name = Number($("inspected").value);
  // A replay can stop only before the end of its run.
  const seconds = Number((Math.min(state.time, END - 1) / 1000).toFixed(6));
  const place = `--at ${seconds}s ${option("--on", nameOf(name))}`;
  const isDown = conditionOf(name, state.time).includes("down");
  fill($("lines"),
    commandLine("exec", "Shell", `${place} ${option("--exec", $("shell").value)}`),
    isDown ? element("p", {}, `${nameOf(name)} is down at this moment, so it has no stacks.`) : commandLine("stacks", "Stacks", `${place} --stacks`));
}

function startCommands() {
  $("commands").hidden = !run.can_inspect || !inspectable.length;
  if ($("commands").hidden) return;
  const nodes = inspectable.map((lane) => element("option", { value: lane.name }, lane.label));
  fill($("commands"),
    element("div", { className: "command" },
      element("h2", {}, "Inspect"),
      element("select", { id: "inspected", ariaLabel: "Node to inspect", onchange: showCommands }, ...nodes),
      element("input", { id: "shell", value: "ls -l", ariaLabel: "Shell command", spellcheck: false, oninput: showCommands })),
    element("div", { id: "lines" }));
  listen(["selection-changed"], () => {
    if (inspectable.some((lane) => lane.name === state.name)) $("inspected").value = state.name;
    showCommands();
  });
}
