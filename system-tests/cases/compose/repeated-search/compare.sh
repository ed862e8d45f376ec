set -e
for name in fix.patch rollout.sh; do cmp alone/$name results/$name; done
advice() { python3 -c 'import json, sys; print(json.load(sys.stdin)["advice"])' < "$1/cover.json"; }
advice alone > advice.txt
advice results | cmp advice.txt
