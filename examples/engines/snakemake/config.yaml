# A profile for Snakemake. See docs/run/slurm.md.
executor: cluster-generic
jobs: 100
default-resources: [mem_mb=1000]
# A shared file system may show a new file only after a while.
latency-wait: 60
cluster-generic-submit-cmd: >-
  meseta job run --print-id --generate-name --workdir . --inherit-env
  --cpus {threads} --mem {resources.mem_mb} $SNAKEMAKE_CLUSTER_SIDECAR_VARS-{name} -- sh
cluster-generic-status-cmd: meseta job status
# The sidecar stops the jobs after Ctrl-C.
cluster-generic-sidecar-cmd: cancel.sh
cluster-generic-cancel-cmd: "true"
