#!/bin/sh
# Stops the jobs that a workflow leaves behind, as after Ctrl-C. Snakemake starts this script with the
# workflow, passes its first line to each submission, and sends it SIGTERM at the end.
#
# A cancel command would miss jobs: Snakemake leaves out those whose status it is checking.
workflow=wf$(od -An -N4 -tx4 /dev/urandom | tr -d ' ')

stop_jobs() {
  jobs=$(meseta job ls --state running,waiting -o name | grep "$workflow-")
  [ -z "$jobs" ] || meseta job stop --all $jobs
}

trap '' INT
trap 'stop_jobs; exit' TERM
echo "$workflow"
while kill -0 "$PPID" 2>/dev/null; do sleep 1; done
