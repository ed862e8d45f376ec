#!/usr/bin/env bash
# The work of action.yml: runs the drills, marks what failed in the change, and writes the summary of the job.
set -euo pipefail
program=${PROGRAM:?}
case $program in
  http://* | https://*)
    program=${RUNNER_TEMP:-/tmp}/firedrill
    curl --fail --silent --show-error --location --retry 3 --output "$program" "$PROGRAM"
    chmod +x "$program"
    ;;
esac
baseline=${BASELINE:-firedrill-baseline.jsonl}
# Spaces and line breaks separate the arguments, and quotes keep words together. Nothing is expanded.
all="$SCENARIOS ${ARGUMENTS:-}"
# A single apostrophe is a part of its word.
words=$(xargs printf '%s\n' <<< "$all" 2> /dev/null) || words=$(tr -s '[:space:]' '\n' <<< "$all" | grep .)
given=()
while IFS= read -r word; do given+=("$word"); done <<< "$words"
arguments=("${given[@]}" --known "$KNOWN" --for "$FOR" --out firedrill-results)
[ ! -f "$baseline" ] || arguments+=(--baseline "$baseline")
[ "${IS_BASELINE:-false}" != true ] || arguments+=(--save-baseline "$baseline")
# The results of an earlier use in this job must not pass for those of a run that cannot start.
rm -rf firedrill-results
code=0
"$program" run "${arguments[@]}" || code=$?
# Without results there was an error, which stands above.
if [ -f firedrill-results/annotations.txt ]; then
  cat firedrill-results/annotations.txt
  cat firedrill-results/report.md >> "$GITHUB_STEP_SUMMARY"
fi
exit "$code"
