# A campaign in 16 parts, each an index of the job. A pod that is evicted goes on where it was. When the job is complete:
#   firedrill merge /results/part-* --out /results/all     (with --real if DRILLS has it)
apiVersion: batch/v1
kind: Job
metadata:
  name: drills
spec:
  completionMode: Indexed
  completions: 16
  parallelism: 16
  backoffLimit: 100
  podFailurePolicy:
    rules:
      - action: FailJob
        onExitCodes: {containerName: firedrill, operator: In, values: [2]}
  template:
    spec:
      restartPolicy: Never
      containers:
        - name: firedrill
          image: debian:stable-slim
          env:
            - name: PARTS
              value: "16"
            - name: DRILLS
              value: /results/drills --seeds 1..1000000
            - name: RESULTS
              value: /results
          command: [/bin/sh, -c]
          args:
            - |
              part=$((JOB_COMPLETION_INDEX + 1))
              "$RESULTS/firedrill" ${SUBCOMMAND:-run} $DRILLS --partition "slice:$part/$PARTS" --out "$RESULTS/part-$part" --resume
              # A verdict is a result. Wrong or missing input fails the job, and so does an unfit host. After anything else the part is run again.
              case $? in 0 | 1 | 3 | 4 | 5 | 6 | 7) exit 0 ;; 2 | 9 | 65 | 66 | 74 | 126 | 127) exit 2 ;; *) exit 1 ;; esac
          resources:
            requests: {cpu: "1", memory: 1Gi}
          volumeMounts:
            - {name: results, mountPath: /results}
      volumes:
        # All pods share this volume, so its claim must be ReadWriteMany. It holds the static program and the scenarios.
        - name: results
          persistentVolumeClaim: {claimName: results}
