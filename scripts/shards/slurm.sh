#!/usr/bin/env bash
# An array of 16 shards: `sbatch scripts/shards/slurm.sh` in the root of this repository, which all nodes
# share. Build first, so that shards do not wait for each other: `make sim SEEDS=1`.
# Arguments replace `make sim` with another command, such as:
#   sbatch scripts/shards/slurm.sh eddy test -w lin-kv --bin ./my-raft --nemesis partition --seeds 10000
#SBATCH --job-name=glomers-seeds
#SBATCH --array=1-16
#SBATCH --cpus-per-task=4
#SBATCH --mem=4G
#SBATCH --time=06:00:00
#SBATCH --output=target/seeds-%a.log
set -euo pipefail
shard=$SLURM_ARRAY_TASK_ID/16
results=target/seeds-$SLURM_ARRAY_TASK_ID.jsonl
# A task that Slurm retries starts with an empty file.
rm -f "$results"
if [ $# -gt 0 ]; then
    EDDY_SHARD=$shard EDDY_RESULTS=$results exec "$@"
fi
make sim SEEDS="${SEEDS:-10000}" SHARD="$shard" RESULTS="$results"
