#!/bin/sh
# switch.sh CGROUP: the network that joins test hosts, and the memory that holds their disks.
#
# Runs in network and mount namespaces of its own. When its input ends, which it does however the
# test ends, it kills all hosts. The kernel then frees the rest.
set -eu
cgroup=$1

clean_up() {
  # Again and again, because the test may still be starting a command.
  while echo 1 >"$cgroup/cgroup.kill" && ! find "$cgroup" -depth -type d -delete 2>/dev/null; do
    sleep 0.05
  done
}

mkdir "$cgroup"
trap clean_up EXIT
# A signal must not cut the clean-up short.
trap '' HUP INT TERM PIPE
mount -t tmpfs -o mode=755 disks /run
cc -O2 -shared -fPIC -o /run/clock.so "$(dirname "$0")/clock.c"
ip link add switch up type bridge
echo ready
read -r _ || true
