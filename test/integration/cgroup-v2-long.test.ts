/**
 * Limits with control groups of version 2 and quotas of XFS, in a separate kernel: user-mode Linux
 * runs the tests of limits as root in a unit of systemd, then those of disk quotas, then those of
 * limits again as a user who owns a part of the tree. A host with swap gets tests of its own, with
 * both versions of control groups.
 */
import { spawn } from 'node:child_process'
import { existsSync, truncateSync, writeFileSync } from 'node:fs'
import { basename, join } from 'node:path'
import { bundle } from '../support/bundle.ts'
import { fairTimeout } from '../support/fair-time.ts'
import { assert, suite } from '../support/suite.ts'
import { temporaryDirectory } from '../support/temp.ts'

const test = suite('control groups, version 2')
const root = join(import.meta.dirname, '../..')

/** The programs of the Debian package `user-mode-linux`. */
const kernel = '/usr/bin/linux.uml'
const bootable = process.getuid?.() === 0 && existsSync(kernel) ? test : test.skip

/** For what hangs, in fair time. */
const bootMs = 480_000

/** The host's files are those of this kernel, too: it writes to its own memory alone. */
const prelude = `#!/bin/sh
export PATH=/usr/local/sbin:/usr/local/bin:/usr/sbin:/usr/bin:/sbin:/bin TMPDIR=/run/tmp
export MESETA_TEST_SLOWDOWN=10
mount -t proc proc /proc
mount -t sysfs sysfs /sys
mount -t tmpfs tmpfs /run
mkdir -m 1777 /run/tmp
ip link set lo up
tree=/sys/fs/cgroup`

const script = (program: string, quotas: string) => `${prelude}
mount -t cgroup2 cgroup2 $tree
for slice in system.slice user.slice; do
  echo "+cpu +memory +pids" > $tree/cgroup.subtree_control
  mkdir $tree/$slice
  echo "+cpu +memory +pids" > $tree/$slice/cgroup.subtree_control
done
unit=$tree/system.slice/meseta-agent.service
mkdir $unit
(echo 0 > $unit/cgroup.procs; exec ${process.execPath} ${program})
echo "as root: $?"
busybox insmod /usr/lib/uml/modules/$(uname -r)/kernel/drivers/block/loop.ko
truncate -s 320M /run/disk
mkfs.xfs -q /run/disk
mkdir /run/xfs
mount -o loop,prjquota /run/disk /run/xfs
TMPDIR=/run/xfs ${process.execPath} ${quotas}
echo "disk quotas: $?"
unit=$tree/user.slice/meseta-agent.service
mkdir $unit
chown 65534:65534 $unit $unit/cgroup.procs $unit/cgroup.subtree_control $unit/cgroup.threads
(echo 0 > $unit/cgroup.procs; exec setpriv --reuid=65534 --regid=65534 --clear-groups ${process.execPath} ${program})
echo "as another user: $?"
poweroff -f
`

/** The kernel passes arguments that it does not know, such as `version`, as variables. */
const swapScript = (program: string) => `${prelude}
busybox insmod /usr/lib/uml/modules/$(uname -r)/kernel/fs/overlayfs/overlay.ko
[ -e /dev/fd ] || ln -s /proc/self/fd /dev/fd
mkswap /dev/ubda && swapon /dev/ubda
if [ $version = 1 ]; then
  mount -t tmpfs tmpfs $tree
  for controllers in cpu,cpuacct memory pids freezer; do
    mkdir $tree/$controllers
    mount -t cgroup -o $controllers cgroup $tree/$controllers
  done
else
  mount -t cgroup2 cgroup2 $tree
fi
${process.execPath} ${program}
echo "with swap: $?"
poweroff -f
`

/**
 * Returns the path of the program. It is one file, because this kernel opens files slowly.
 * @param name below a `src`, where programs look for each other
 */
async function bundled(source: string, name = basename(source)): Promise<string> {
  const directory = join(root, 'build/kernel/src')
  await bundle({ [name]: `${source}.ts` }, directory)
  return join(directory, `${name}.mjs`)
}

bootable('tasks are kept to their limits and disk quotas', { timeoutMs: 2 * bootMs }, async () => {
  const limits = await bundled('test/integration/limits.test')
  const said = await boot(script(limits, await bundled('test/integration/kernel/disk-quota')))
  assert.match(said, 'as root: 0', said)
  assert.match(said, 'disk quotas: 0', said)
  assert.match(said, 'as another user: 0', said)
  assert.equal(
    said.match(/skipped: [^\r\n]*/g),
    ['skipped: limits: an agent can begin in its control group again while limited tasks run'],
    'only the user who is not root leaves out a test',
  )
})

for (const version of [1, 2]) {
  bootable(
    `version ${version}: limits hold with swap, and images see them`,
    { timeoutMs: 2 * bootMs },
    async () => {
      const swap = join(temporaryDirectory('kernel'), 'swap')
      writeFileSync(swap, '')
      truncateSync(swap, 512 * 2 ** 20)
      await bundled('src/containers/images/main', 'containers/images/main')
      const init = swapScript(await bundled('test/integration/kernel/memory'))
      const said = await boot(init, `ubd0=${swap}`, `version=${version}`)
      assert.match(said, 'with swap: 0', said)
      assert.not.match(said, 'skipped: ', said)
    },
  )
}

/** Resolves with all that the console says. */
async function boot(text: string, ...more: string[]): Promise<string> {
  const init = join(temporaryDirectory('kernel'), 'init')
  writeFileSync(init, text, { mode: 0o755 })
  const args = ['mem=1G', 'root=/dev/root', 'rootfstype=hostfs', 'rootflags=/', 'rw', 'quiet']
  args.push('con=null', 'con0=fd:0,fd:1', `init=${init}`, ...more)
  const machine = spawn(kernel, args, { stdio: ['ignore', 'pipe', 'ignore'] })
  // The kernel leads a process group of its own, and all of it holds the console open.
  const cancel = fairTimeout(bootMs, () => process.kill(-machine.pid!, 'SIGKILL'))
  let said = ''
  for await (const text of machine.stdout.setEncoding('utf8')) said += text
  cancel()
  return said
}

test.run()
