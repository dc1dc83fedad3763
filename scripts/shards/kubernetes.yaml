# An Indexed Job of 16 shards: `kubectl apply -f kubernetes.yaml`. README.md explains how to build the image from the
# Containerfile. /results is a volume that all pods share.
#
# To test your own program, add it and Eddy to the image, and replace `make sim` and its variables below with this command.
# Give the container an Unconfined seccomp profile, and set the exit codes of the failure policy to [1, 2, 254, 255].
#   EDDY_SHARD=$((JOB_COMPLETION_INDEX + 1))/16 EDDY_RESULTS=/results/$JOB_COMPLETION_INDEX.jsonl
#   scripts/shards/run eddy test -w lin-kv --bin ./my-raft --nemesis partition --seeds 10000
apiVersion: batch/v1
kind: Job
metadata:
  name: glomers-seeds
spec:
  completionMode: Indexed
  completions: 16
  parallelism: 16
  # A seed that fails once fails always: `make` exits with 2, and the shard is not repeated. Only a shard whose
  # pod is lost begins again, from a new file. Needs Kubernetes 1.29.
  backoffLimitPerIndex: 3
  podFailurePolicy:
    rules:
      - action: FailIndex
        onExitCodes: { containerName: seeds, operator: In, values: [2] }
  template:
    spec:
      restartPolicy: Never
      containers:
        - name: seeds
          image: glomers-seeds
          imagePullPolicy: IfNotPresent
          workingDir: /glomers
          command: [bash, -c]
          args:
            - rm -f /results/$JOB_COMPLETION_INDEX.jsonl;
              make sim SEEDS=10000 SHARD=$((JOB_COMPLETION_INDEX + 1))/16
              RESULTS=/results/$JOB_COMPLETION_INDEX.jsonl
          resources:
            requests: { cpu: "4", memory: 4Gi }
            # Without a limit, a shard starts one worker for each core of its host.
            limits: { cpu: "4" }
          volumeMounts: [{ name: results, mountPath: /results }]
      volumes:
        - name: results
          persistentVolumeClaim: { claimName: glomers-results }
