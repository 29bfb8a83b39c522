#!/bin/sh
# boot.sh NUMBER SUBNET SWITCH_PID PROJECT NODE [PACKAGES BROKER]: boots a test host, as the first process of its namespaces.
#
# The root of the host is an overlay. It shows the machine's programs, and writes to a disk image.
# With the last two arguments, it is a workstation (workstation.sh).
set -eu
number=$1 subnet=$2 switch=/proc/$3/ns/net project=$4 node=$5
name=h$number
state=/run/$name
root=$state/root

hostname "$name"
gateway=$subnet.254
if [ -e "$state/two-cards" ]; then
  # As under Vagrant: the first card has the default route, and the same address on all hosts.
  ip link add public0 up type veth peer name public1
  ip link set public1 addrgenmode none up
  ip address add 10.0.2.15/24 dev public0
  gateway=10.0.2.2
fi
ip link add eth0 address "$(printf 02:00:00:00:00:%02x "$number")" type veth peer name "$name" netns "$switch"
nsenter --net="$switch" ip link set "$name" master switch up
ip link set lo up
ip address add "$(cat "$state/address")/24" dev eth0
ip link set eth0 up
# Programs look at this route to choose their address. Nothing answers there.
ip route add default via "$gateway"

mkdir -p "$state/disk" "$state/journal" "$root"
[ -e "$state/image" ] && new=false || new=true
if $new; then mkfs.ext4 -q -J size=16 -E nodiscard,lazy_journal_init "$state/image" 4G >/dev/null; fi
mount -o loop,noinit_itable "$state/image" "$state/disk"

if $new; then
  mkdir "$state/disk/files" "$state/disk/work"
  # Hides the machine's identity, its data, and all that it starts at boot. The rest of /opt stays,
  # because programs on the PATH may be there. To an overlay, the device 0:0 is a deleted file.
  for path in /etc/fstab /etc/hostname /etc/hosts /etc/machine-id /etc/resolv.conf /etc/meseta \
    /etc/systemd/system /lib/systemd/system/*.wants /lib/systemd/system-generators \
    /home /opt/meseta /opt/node /root /tmp /var/tmp /var/log /var/lib/meseta /var/lib/meseta-up; do
    directory=$state/disk/files$(realpath "$(dirname "$path")")
    mkdir -p "$directory"
    mknod "$directory/$(basename "$path")" c 0 0
  done
fi
mount -t overlay -o "lowerdir=/,upperdir=$state/disk/files,workdir=$state/disk/work" root "$root"
cd "$root"

if $new; then
  mkdir -p etc/systemd/system/sysinit.target.wants home opt/meseta var/log
  mkdir -m 700 root
  mkdir -m 1777 tmp var/tmp
  ln -s /lib/systemd/system/systemd-journald.service etc/systemd/system/sysinit.target.wants
  touch etc/resolv.conf opt/node
  tr -d - </proc/sys/kernel/random/uuid >etc/machine-id
  echo "$name" >etc/hostname
  # As Debian's installer writes it: on the host itself, its name is a loopback address.
  printf '127.0.0.1 localhost\n127.0.1.1 %s\n' "$name" >etc/hosts
  for other in $(seq 32); do [ "$other" = "$number" ] || echo "$subnet.$other h$other"; done >>etc/hosts
  cp /run/clock.so usr/lib/test-clock.so
  echo /usr/lib/test-clock.so >etc/ld.so.preload
  sync -f .
fi

mount --bind -o ro "$project" opt/meseta
mount --bind -o ro "$node" opt/node
# Stands for a network file system: all hosts of a network have this folder.
mkdir -p -m 1777 /run/shared srv/shared
mount --bind /run/shared srv/shared

mount -t tmpfs -o mode=755 run run
touch run/clock
mount --bind -o ro "$state/clock" run/clock
mkdir -m 700 run/disk
mount --bind "$state/disk" run/disk
# Not on the disk, so that a power loss does not take the last lines with it.
mkdir -p run/log/journal
mount --bind "$state/journal" run/log/journal

mount -t tmpfs -o mode=755 dev dev
for device in null zero full random urandom tty; do cp -a "/dev/$device" dev; done
mkdir dev/pts dev/shm
mount -t devpts -o newinstance,ptmxmode=666,mode=620,gid=5 devpts dev/pts
ln -s pts/ptmx dev/ptmx
mount -t tmpfs shm dev/shm

# The kernel's settings are the machine's, except for those of the network.
mount -t proc proc proc
mount --bind proc/sys/net proc/sys/net
mount --rbind proc/sys proc/sys
mount -o remount,bind,ro proc/sys
cat /proc/sys/kernel/random/uuid >run/boot-id
mount --bind run/boot-id proc/sys/kernel/random/boot_id
mount -t sysfs -o ro sys sys
mount -t cgroup2 cgroup sys/fs/cgroup

if [ $# -gt 5 ]; then
  sh "$project/test/support/stand-in-gpus.sh" "$root"
  if $new; then sh "$(dirname "$0")/workstation.sh" "$root" "$6" "$7" && sync -f . || exit; fi
fi

mkdir run/machine
pivot_root . run/machine
umount --lazy /run/machine
rmdir /run/machine
mount --make-rshared /
exec env -i container=meseta-test setpriv --bounding-set -sys_time,-sys_module \
  /lib/systemd/systemd --unit=multi-user.target --log-target=journal </dev/null >/dev/null 2>&1
