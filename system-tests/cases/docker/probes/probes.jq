# Collects the lines of each probe from a log. The order counts only among the lines of one probe.
reduce (inputs | capture("^ *[0-9.]* s  (?<service>[a-z]*) *[|] probe (?<name>[^:]*)(?<text>.*)")) as $line
  ({}; .["\($line.service) \($line.name)"] += [$line.text])
