#!/usr/bin/env bash
# An array of 16 shards: `sbatch scripts/shards/slurm.sh` in the root of this repository, which all nodes
# share. Build first, so that shards do not wait for each other: `make sim SEEDS=1`.
# Arguments replace `make sim` with another command, such as:
#   sbatch scripts/shards/slurm.sh eddy test -w lin-kv --bin ./my-raft --nemesis partition --seeds 10000
# README.md describes the variables SEEDS, SHARDS and RESULTS_DIR.
#SBATCH --job-name=glomers-seeds
#SBATCH --array=1-16
#SBATCH --cpus-per-task=4
#SBATCH --mem=4G
#SBATCH --time=06:00:00
set -euo pipefail
export EDDY_SHARD=$SLURM_ARRAY_TASK_ID/${SHARDS:-16}
# Each job has its own directory. Otherwise an earlier job's results would stand in for a shard that never started.
export EDDY_RESULTS=${RESULTS_DIR:-target/seeds-$SLURM_ARRAY_JOB_ID}/$SLURM_ARRAY_TASK_ID.jsonl
# A shard that runs again replaces its results.
rm -f "$EDDY_RESULTS"
if [ $# -eq 0 ]; then
    set -- make sim SEEDS="${SEEDS:-10000}"
fi
exec scripts/shards/run "$@"
