#!/bin/sh
# A campaign in parts with GNU parallel. On several machines: add --sshlogin a,b --return part-{} before the command.
parts=${PARTS:-16}
# A verdict is a result. After anything else there is nothing to merge.
seq "$parts" | parallel "firedrill ${SUBCOMMAND:-run} ${DRILLS:-drills --seeds 1..1000000} --partition slice:{}/$parts --out part-{} --resume
  case \$? in 0 | 1 | 3 | 4 | 5 | 6 | 7) ;; *) exit 1 ;; esac" && firedrill merge part-* --out all
