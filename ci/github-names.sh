#!/usr/bin/env bash
# Prints the names under which action.yml caches and uploads. $USE tells this use of the action from others in the repository.
set -euo pipefail
digest() { git hash-object --stdin | cut -c 1-12; }
cd "$GITHUB_ACTION_PATH"
# The action's files come without their commit, and a branch's name says nothing about them, so their contents name the build.
sources=(Cargo.toml Cargo.lock checkers ci docs failover reports scenarios sim)
# Inside the argument of `echo`, a failure would go unnoticed.
source=$(find "${sources[@]}" -type f | LC_ALL=C sort | git hash-object --stdin-paths | digest)
echo "source=$source"
echo "baseline=firedrill-baseline-$(digest <<< "$USE")"
# A workflow run cannot have two artefacts of one name.
echo "artefact=firedrill-results-$GITHUB_JOB-$(digest <<< "$USE $$ $RANDOM")"
# A tag such as `redis:7` moves, so the images are downloaded again each week.
echo "images=firedrill-images-$(date -u +%G-%V)-$(digest <<< "$USE")"
