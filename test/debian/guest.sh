#!/bin/bash
# A host with Debian 13, systemd and only cgroups v2, in User-mode Linux. It has no network device.
#
#   guest.sh ROOT WORK disk                    makes its disk from the result of root.sh
#   guest.sh ROOT WORK boot STAGE [ARGUMENT]   boots it, runs that stage of checks.sh, and shuts it down
#
# WORK/share is its /share, and must contain the package. The argument goes to the kernel.
set -euo pipefail
root=$1 work=$2

if [ "$3" = disk ]; then
  cat >"$root/etc/systemd/system/checks.service" <<'END'
[Service]
User=root
WorkingDirectory=/root
ExecStart=/bin/sh -c 'mount -t hostfs none /share && bash /share/checks.sh >/share/output 2>&1; systemctl poweroff'
[Install]
WantedBy=multi-user.target
END
  mkdir -p "$root/share"
  chroot "$root" systemctl --quiet enable checks
  exec mkfs.ext4 -qF -d "$root" "$work/disk" 8G
fi

cp "$(dirname "$0")/checks.sh" "$work/share/"
echo "$4" >"$work/share/stage"
: >"$work/share/output"
# The kernel is a program that needs the libraries of Debian 13. Its processes end with their namespace.
# Node uses io_uring where it can, and User-mode Linux 6.12 panics when it unmaps a ring.
timeout --foreground --kill-after=1 1800 setpriv --pdeathsig KILL unshare --mount --net --pid --kill-child --mount-proc="$root/proc" sh -c '
  mount --bind "$2" "$1/mnt" && mount -t tmpfs shm "$1/dev/shm" &&
    setsid --wait chroot "$1" linux.uml mem=3G ubd0=/mnt/disk root=/dev/ubda rw hostfs=/mnt/share con=null con0=null,fd:1 \
      sysctl.kernel.io_uring_disabled=2 $3
  true' sh "$root" "$work" "${5:-}" </dev/null &>"$work/console" || true
cat "$work/share/output"
grep -qx "$4: 0 failed" "$work/share/output" || { tail -n 30 "$work/console"; exit 1; }
