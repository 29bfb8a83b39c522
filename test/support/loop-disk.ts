/** A file system on a loop device, which can be frozen. It needs root. */
import { spawn } from 'node:child_process'
import { once } from 'node:events'
import { mkdtempSync } from 'node:fs'
import { tmpdir } from 'node:os'
import { join } from 'node:path'
import { createInterface } from 'node:readline'

export interface LoopDisk extends AsyncDisposable {
  /** Where it is mounted. */
  readonly path: string
  /** From now on, each write hangs. */
  freeze(): Promise<void>
  thaw(): Promise<void>
}

/**
 * Not even SIGKILL ends a process that waits for a frozen disk. So a shell owns the disk, and thaws and removes it
 * when its input ends, however this process ends. The kernel frees the device with its last user.
 */
const owning = `trap '' HUP INT TERM PIPE
remove() {
  mountpoint -q disk && fsfreeze --unfreeze disk 2>/dev/null
  umount --lazy disk; rmdir disk; rm -f image; cd /
  # This fails for as long as a process still uses the disk.
  for _ in $(seq 100); do rmdir "$OLDPWD" 2>/dev/null && break; sleep 0.1; done
}
trap remove EXIT
mkdir disk && truncate --size "$1" image && mkfs.ext4 -q image && mount -o loop image disk || exit
echo mounted
while read -r action; do fsfreeze "--$action" disk || exit; echo done; done`

export async function loopDisk(size = '2G'): Promise<LoopDisk> {
  const folder = mkdtempSync(join(tmpdir(), 'meseta-disk-'))
  const shell = spawn('/bin/sh', ['-c', owning, 'sh', size], {
    cwd: folder,
    env: { PATH: '/usr/sbin:/usr/bin:/sbin:/bin' },
    stdio: ['pipe', 'pipe', 'inherit'],
    detached: true,
  })
  const ended = once(shell, 'exit')
  const lines = createInterface(shell.stdout)[Symbol.asyncIterator]()
  const confirmed = async (what: string): Promise<void> => {
    if ((await lines.next()).done) throw new Error(`cannot ${what} a loop device: this needs root`)
  }
  const run = (action: string): Promise<void> => {
    shell.stdin.write(`${action}\n`)
    return confirmed(action)
  }
  await confirmed('mount')
  return {
    path: join(folder, 'disk'),
    freeze: () => run('freeze'),
    thaw: () => run('unfreeze'),
    async [Symbol.asyncDispose]() {
      shell.stdin.end()
      await ended
    },
  }
}
