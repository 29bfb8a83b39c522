/**
 * Limits with control groups of version 2 and quotas of XFS, in a separate kernel: user-mode Linux
 * runs the tests of limits as root in a unit of systemd, then those of disk quotas, then those of
 * limits again in a unit of another user. A host with swap gets tests of its own, with
 * both versions of control groups.
 */
import { spawn } from 'node:child_process'
import { truncateSync, writeFileSync } from 'node:fs'
import { basename, join } from 'node:path'
import { bundle } from '../support/bundle.ts'
import { fairTimeout } from '../support/fair-time.ts'
import { programProblem, rootProblem } from '../support/needs.ts'
import { assert, suite } from '../support/suite.ts'
import { temporaryDirectory } from '../support/temp.ts'

const test = suite('control groups, version 2')
const root = join(import.meta.dirname, '../..')

/** The programs of the Debian package `user-mode-linux`. */
const kernel = '/usr/bin/linux.uml'
const bootable = test.skipIf(rootProblem() ?? programProblem(kernel))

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

/** Boots systemd with only these units. It cannot write to the host's files. */
const script = (program: string, quotas: string) => `${prelude}
mount -o remount,ro / || exit
mount -t cgroup2 -o memory_recursiveprot cgroup2 $tree
mkdir /run/units
printf '[Unit]\\nDefaultDependencies=no\\n' > /run/units/default.target
cat /run/units/default.target - > /run/units/agent@.service << END
[Service]
Type=oneshot
User=%i
Delegate=yes
OOMPolicy=continue
Environment=PATH=$PATH TMPDIR=$TMPDIR MESETA_TEST_SLOWDOWN=$MESETA_TEST_SLOWDOWN
ExecStart=${process.execPath} ${program}
StandardOutput=append:/run/said
END
as() { systemctl start agent@$1; status=$?; cat /run/said; : > /run/said; return $status; }
(
until [ -S /run/systemd/private ]; do sleep 0.1; done
as root
echo "as root: $?"
while systemctl --quiet is-active meseta-tasks.scope; do sleep 0.1; done
busybox insmod /usr/lib/uml/modules/$(uname -r)/kernel/drivers/block/loop.ko
truncate -s 320M /run/disk
mkfs.xfs -q /run/disk
mkdir /run/xfs
mount -o loop,prjquota /run/disk /run/xfs
TMPDIR=/run/xfs ${process.execPath} ${quotas}
echo "disk quotas: $?"
as nobody
echo "as another user: $?"
poweroff -f
) &
export SYSTEMD_UNIT_PATH=/run/units:/run/systemd/transient
SYSTEMD_GENERATOR_PATH=/run/none exec /lib/systemd/systemd --log-target=null
`

/** The kernel passes arguments that it does not know, such as `version`, as variables. */
const swapScript = (program: string) => `${prelude}
busybox insmod /usr/lib/uml/modules/$(uname -r)/kernel/fs/overlayfs/overlay.ko
[ -e /dev/fd ] || ln -s /proc/self/fd /dev/fd
mkswap /dev/ubda && swapon /dev/ubda
if [ $version = 1 ]; then
  mount -t tmpfs tmpfs $tree
  for controllers in cpu,cpuacct memory pids freezer devices; do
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
    [
      'skipped: limits: limited tasks are in a delegated group, and their agent can start again: this needs root',
    ],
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
