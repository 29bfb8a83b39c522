#!/bin/bash
# Runs as root in the guest of guest.sh. Each stage is one boot. The guest's kernel lacks nftables for IPv4, so
# names and the bridge are left to other tests.
export MESETA_REQUEST_TIMEOUT_MS=120000
failed=0

# check WHAT PATTERN COMMAND...: the output, joined into one line, must match.
check() {
  local output
  output=$("${@:3}" 2>&1 | tr '\n' ' ')
  if [[ $output =~ $2 ]]; then echo "ok ($SECONDS s): $1"; else echo "FAILED: $1: $output"; failed=$((failed + 1)); fi
}

eventually() {
  local end=$((SECONDS + 300))
  until "$@" &>/dev/null || ((SECONDS > end)); do sleep 3; done
}

run() { meseta run --timeout 5m "$@"; }
in_image() { run --image /srv/app.tar "$@"; }
page() { busybox wget -qO- http://127.0.0.1:8099/starts; }

make_image() {
  mkdir -p image/bin && cp /bin/busybox image/bin/ && image/bin/busybox --install image/bin
  tar -C image -cf layer.tar .
  echo '[{"Config":"config.json","Layers":["layer.tar"]}]' >manifest.json
  echo "{\"rootfs\":{\"diff_ids\":[\"sha256:$(sha256sum <layer.tar | cut -c-64)\"]}}" >config.json
  tar -cf /srv/app.tar manifest.json config.json layer.tar
}

installation() {
  check 'the host is Debian 13' '^13\.' cat /etc/debian_version
  check 'it has only cgroups v2' '^cgroup2 $' findmnt -nt cgroup,cgroup2 -o FSTYPE
  check 'the package installs' 'Setting up meseta' dpkg -i /share/meseta.deb
  # An emulated kernel is slow, which must not cause elections.
  printf '[master]\nlease_ms = 30000\n[scheduler]\nlease_ms = 30000\n' >/etc/meseta/config.toml
  check 'init makes a cluster' 'exit 0 $' sh -c 'meseta init; echo exit $?'
  check 'its Node gets security fixes' 'ok +Node ' meseta doctor
  make_image
  cat >web.toml <<'END'
[service.web]
image = "/srv/app.tar"
command = "echo started >>data/starts; httpd -f -p 127.0.0.1:8099 -h data"
user = "root"
storage = "10MB"
limits = { cpus = 0.5, mem = 64, pids = 50 }
kill_grace = 1
END
  meseta apply -f web.toml
  eventually page
  check 'a service runs in an image' '^started $' page
}

# What Docker does in a container. The kill in the inner group must not end the task.
nesting='cd /sys/fs/cgroup && mkdir init inner && echo 0 >init/cgroup.procs &&
  echo +cpu +memory +pids >cgroup.subtree_control && echo 8M >inner/memory.max || exit
  sh -c "echo 0 >inner/cgroup.procs; exec dd if=/dev/zero of=/dev/null bs=16M count=1"
  status=$?; sleep 3; echo inner $status, own $(cat memory.max)'

after_reboot() {
  eventually page
  check 'the service returns with its data' '^started started $' page
  cp /etc/hosts /etc/hosts.new && mv /etc/hosts.new /etc/hosts
  check 'it has its limits, and keeps its /etc/hosts' '^50000 100000 67108864 50 .*localhost' \
    meseta service exec web 0 -- cat /sys/fs/cgroup/{cpu,memory,pids}.max /etc/hosts
  meseta service scale web 0

  local hog=(dd if=/dev/zero of=/dev/null bs=150M count=1)
  check 'the memory limit holds' 'Memory limit exceeded: limit 32 MB' run --limit mem -- "${hog[@]}"
  check 'it holds in an image' 'Memory limit exceeded: limit 32 MB' in_image --limit mem -- "${hog[@]}"
  check 'the process limit holds' 'fork' run --limit pids:3 -- sh -c 'sleep 9 & sleep 9 & sleep 9 & wait'
  check 'a privileged container nests groups' 'inner 137, own max' in_image --privileged -- sh -c "$nesting"
  check 'it does so within a limit' 'inner 137, own 67108864' in_image --privileged --limit mem:64 -- sh -c "$nesting"

  systemctl set-property --runtime meseta-tasks.scope MemoryMax=100M
  check 'a kill names the limit that was reached' 'meseta-tasks.scope reached its 100 MB' run --limit mem:500 -- "${hog[@]}"
}

# As Raspberry Pi OS boots.
without_memory() {
  check 'the kernel has no memory controller' '^0 $' grep -cw memory /sys/fs/cgroup/cgroup.controllers
  ln -sf /nowhere /etc/resolv.conf
  eventually meseta service ls
  check 'other limits work, and an image starts without a resolv.conf' '50000 100000 20 ' \
    in_image --limit cpus:0.5,pids:20 -- cat /sys/fs/cgroup/{cpu,pids}.max
}

ip link add lan0 type veth peer name lan1
ip address add 10.99.0.1/24 dev lan0
ip link set lan0 up && ip link set lan1 up && ip route add default dev lan0

stage=$(cat /share/stage)
"$stage"
((failed == 0)) || journalctl --boot --unit meseta --lines 60 --no-pager
echo "$stage: $failed failed"
