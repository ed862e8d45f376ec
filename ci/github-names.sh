#!/usr/bin/env bash
# Prints the names under which action.yml caches and uploads. $USE tells this use of the action from others in the repository.
set -euo pipefail
digest() { git hash-object --stdin | cut -c 1-12; }
cd "$GITHUB_ACTION_PATH"
# The action's files come without their commit, and a branch's name says nothing about them, so their contents name the build.
# The program embeds the manual, one page of the internals and the templates of `ci`. Tests and examples are not part of it.
sources=(Cargo.toml Cargo.lock checkers ci docs/manual docs/internals/checkers.md failover reports scenarios sim)
files() {
  for path in "${sources[@]}"; do
    [ ! -e "$path" ] || find "$path" -type d \( -name tests -o -name examples -o -name snapshots \) -prune -o -type f -print
  done | LC_ALL=C sort
}
# Git would resolve relative paths from the top of a repository, and the action may lie in one of its subfolders.
contents() { files | while IFS= read -r file; do echo "$PWD/$file"; done | git hash-object --no-filters --stdin-paths; }
# Inside the argument of `echo`, a failure would go unnoticed.
source=$({ files && contents; } | digest)
echo "source=$source"
echo "baseline=firedrill-baseline-$(digest <<< "$USE")"
# A workflow run cannot have two artefacts of one name.
echo "artefact=firedrill-results-$GITHUB_JOB-$(digest <<< "$USE $$ $RANDOM")"
# A tag such as `redis:7` moves, so the images are downloaded again each week.
echo "images=firedrill-images-$(date -u +%G-%V)-$(digest <<< "$USE")"
