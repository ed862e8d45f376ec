#!/bin/sh
# A campaign in parts with GNU parallel. On several machines: add --sshlogin a,b --return part-{} before the command.
# $MERGE has the options for the whole campaign, such as --baseline FILE, and --real if $DRILLS has it.
parts=${PARTS:-16}
# A verdict is a result. After anything else there is nothing to merge.
seq "$parts" | parallel "firedrill ${SUBCOMMAND:-run} ${DRILLS:-drills --seeds 1..1000000} --partition slice:{}/$parts --out part-{} --resume
  case \$? in 0 | 1 | 3 | 4 | 5 | 6 | 7) ;; *) exit 1 ;; esac" && eval firedrill merge "part-*" --out all "${MERGE:-}"
