/** Checks a host that runs a node: its disk, its service, and files with secrets. */
import { spawnSync } from 'node:child_process'
import {
  closeSync,
  existsSync,
  fsyncSync,
  openSync,
  readdirSync,
  rmSync,
  statfsSync,
  statSync,
  writeSync,
} from 'node:fs'
import { join } from 'node:path'
import { isNearlyFull } from '../../../protocol/agent/disk-space.ts'
import { mebibyte } from '../../base/bytes.ts'
import type { Host } from '../files/host.ts'
import { agentDirectory } from '../files/identity.ts'
import type { Finding } from './finding.ts'

/** Where the services of the package keep their data. */
export const stateDirectories = ['/var/lib/meseta/master', '/var/lib/meseta/agent']
const agentUnit = 'meseta-agent.service'

const writes = 10
/** A master writes to disk before it answers, so slow writes matter, ms. */
const slowMs = { warn: 20, bad: 100 }

/** Checks the disk of an existing work directory. */
export function checkDisk(directory: string): Finding[] {
  return existsSync(directory) ? [checkSpace(directory), ...checkSync(directory)] : []
}

/** For an agent that `--dir` or `work_dir` has put elsewhere. */
export function checkAgentDisk(host: Host): Finding[] {
  const directory = agentDirectory(host)
  return existsSync(directory) && !stateDirectories.includes(directory)
    ? [checkSpace(directory)]
    : []
}

function checkSpace(directory: string): Finding {
  const { bavail, blocks, bsize } = statfsSync(directory)
  const free = `${Math.round((bavail * bsize) / mebibyte)} MB free in ${directory}`
  const isFull = isNearlyFull({ path: directory, total: blocks * bsize, free: bavail * bsize })
  const next = 'Free space. On a full disk, a master does not vote, and an agent starts no task.'
  return isFull
    ? { check: 'disk-space', level: 'warn', what: `only ${free}`, next }
    : { check: 'disk-space', level: 'ok', what: free }
}

/** No findings where this user may not write. */
function checkSync(directory: string): Finding[] {
  const path = join(directory, `.doctor-${process.pid}`)
  try {
    return [checkSyncTime(timeSyncs(path))]
  } catch {
    return []
  } finally {
    rmSync(path, { force: true })
  }
}

function timeSyncs(path: string): number {
  const file = openSync(path, 'w', 0o600)
  try {
    const times = Array.from({ length: writes }, () => {
      const startMs = performance.now()
      writeSync(file, Buffer.alloc(4096))
      fsyncSync(file)
      return performance.now() - startMs
    })
    return times.sort((a, b) => a - b)[writes / 2]!
  } finally {
    closeSync(file)
  }
}

export function checkSyncTime(ms: number): Finding {
  const what = `a synchronous write takes ${ms.toFixed(1)} ms`
  const next = 'Masters are as slow as their disks: use an SSD without other load.'
  if (ms < slowMs.warn) return { check: 'disk-sync', level: 'ok', what }
  return { check: 'disk-sync', level: ms < slowMs.bad ? 'warn' : 'bad', what, next }
}

/** No findings without systemd or such a service. */
export function checkService(): Finding[] {
  const { status, stdout } = spawnSync(
    'systemctl',
    ['show', agentUnit, '--property=LoadState,KillMode,Type,User,NotifyAccess'],
    { encoding: 'utf8', timeout: 2000 },
  )
  return status === 0 && stdout.includes('LoadState=loaded')
    ? [checkKillMode(stdout), ...checkNotifySettings(stdout)]
    : []
}

/** @param properties the output of `systemctl show` */
export function checkKillMode(properties: string): Finding {
  const [, mode = 'unknown'] = /^KillMode=(.*)$/m.exec(properties) ?? []
  const what = `systemd stops the agent with KillMode=${mode}`
  if (mode === 'process') return { check: 'kill-mode', level: 'ok', what }
  const next = `Tasks are killed whenever the agent restarts. Set KillMode=process: systemctl edit ${agentUnit}`
  return { check: 'kill-mode', level: 'bad', what, next }
}

/** Only root can report in the name of the main process. */
export function checkNotifySettings(properties: string): Finding[] {
  const [, user = ''] = /^User=(.*)$/m.exec(properties) ?? []
  const isHeard = user === '' || user === 'root' || !properties.includes('NotifyAccess=main')
  if (isHeard || !properties.includes('Type=notify')) return []
  const what = `systemd does not hear that the agent is ready, because it runs as ${user}`
  const next = `Set NotifyAccess=all: systemctl edit ${agentUnit}`
  return [{ check: 'notify-access', level: 'bad', what, next }]
}

/** Files with secrets that other users of the host can read, also below directories. */
export function checkSecrecy(paths: readonly string[]): Finding[] {
  const open = paths.flatMap(readableIn)
  if (open.length === 0) return []
  const what = `other users of this host can read ${open.join(', ')}`
  return [{ check: 'secrecy', level: 'bad', what, next: `chmod go= ${open.join(' ')}` }]
}

function readableIn(path: string): string[] {
  const stat = statSync(path, { throwIfNoEntry: false })
  if (stat === undefined) return []
  if (!stat.isDirectory()) return (stat.mode & 0o044) === 0 ? [] : [path]
  // Other users cannot reach anything in a closed directory.
  if ((stat.mode & 0o011) === 0) return []
  return readdirSync(path).flatMap((name) => readableIn(join(path, name)))
}
