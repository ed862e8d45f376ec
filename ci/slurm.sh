#!/bin/sh
# A campaign in 16 parts: sbatch ci/slurm.sh. Parts that are missing run again with: sbatch --array=3,7 ci/slurm.sh
# When all are there: firedrill merge part-* --out all (with --real if $DRILLS has it)
#SBATCH --job-name=drills
#SBATCH --array=1-16
#SBATCH --requeue
parts=${PARTS:-16}
firedrill ${SUBCOMMAND:-run} ${DRILLS:-drills --seeds 1..1000000} --partition "slice:$SLURM_ARRAY_TASK_ID/$parts" \
  --out "${SLURM_SUBMIT_DIR:-.}/part-$SLURM_ARRAY_TASK_ID" --resume
# A verdict is a result.
case $? in 0 | 1 | 3 | 4 | 5 | 6 | 7) exit 0 ;; *) exit 1 ;; esac
