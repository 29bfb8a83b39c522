#!/bin/sh
# freeze-disk.sh DIRECTORY: makes all writes to a test host's disk hang, until its input ends.
#
# Not even SIGKILL ends a process that waits for a frozen disk. So this script runs outside the
# host, keeps the disk open, and thaws it however the test ends.
set -eu
exec 3<"$1"
trap 'fsfreeze --unfreeze /proc/self/fd/3' EXIT
# A signal must not cut the clean-up short.
trap '' HUP INT TERM PIPE
fsfreeze --freeze /proc/self/fd/3
echo frozen
read -r _ || true
