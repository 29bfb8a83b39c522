#!/bin/bash
# Installs Debian 13 into the directory $1, from this machine's apt source. It gets systemd, the kernel of
# User-mode Linux, and what Meseta's package recommends.
set -euo pipefail
root=$1
mirror=$(apt-get indextargets --format '$(REPO_URI)' 'Label: Debian' | sed -n 1p)
packages=(
  user-mode-linux systemd-sysv udev kmod dbus systemd-resolved libnss-resolve procps busybox-static
  nats-server crun tini skopeo zstd xz-utils bzip2 containernetworking-plugins iptables iproute2 nftables conntrack
)
rm -rf --one-file-system "$root.part"
unshare --mount mmdebstrap --quiet --mode=root --variant=minbase --dpkgopt=force-unsafe-io \
  --include="${packages[*]}" trixie "$root.part" "$mirror"

cd "$root.part"
mkdir -p usr/lib/modules
cp -al usr/lib/uml/modules/* usr/lib/modules/
chroot . depmod "$(ls usr/lib/uml/modules)"
echo guest >etc/hostname
printf '127.0.0.1 localhost\n127.0.1.1 guest\n' >etc/hosts
chroot . systemctl --quiet mask getty.target apt-daily.timer apt-daily-upgrade.timer
mv "$root.part" "$root"
