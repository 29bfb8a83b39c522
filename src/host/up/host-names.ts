/**
 * Lets tasks resolve the host names of the agents of `meseta up`, such as `agent-1`. The agents run
 * in a mount namespace with their own /etc/hosts, so the machine's file stays as it is. That takes
 * root: a user namespace would break programs like sudo and ssh in tasks.
 */
import { spawn } from 'node:child_process'
import { once } from 'node:events'
import { chmodSync, openSync, readFileSync, writeFileSync } from 'node:fs'
import { join } from 'node:path'

/** The line for /etc/hosts. */
export function hostsLine(names: readonly string[]): string {
  return `127.0.0.1 ${names.join(' ')}`
}

/**
 * What to put before a command so that it resolves these names to loopback; undefined if that is
 * not possible here.
 */
export async function resolving(
  names: readonly string[],
  directory: string,
): Promise<readonly string[] | undefined> {
  try {
    const present = readFileSync('/etc/hosts', 'utf8')
    const known = present.match(/^\s*127\.[^#\n]*/gm)?.flatMap((line) => line.split(/\s+/)) ?? []
    if (names.every((name) => known.includes(name))) return []
    if (process.getuid?.() !== 0) return undefined
    const file = join(directory, 'hosts')
    // After the machine's lines, so that 127.0.0.1 still resolves back to localhost.
    writeFileSync(file, [present, ...names.map((name) => hostsLine([name])), ''].join('\n'))
    chmodSync(file, 0o644)
    const script =
      'command -v nsenter >/dev/null && mount --bind "$0" /etc/hosts && echo && exec cat'
    const maker = spawn('unshare', ['--mount', '--propagation=slave', 'sh', '-c', script, file], {
      stdio: ['pipe', 'pipe', 'ignore'],
    })
    const isMade = await Promise.race([
      once(maker.stdout, 'data').then(() => true),
      once(maker, 'close').then(() => false),
    ])
    if (!isMade) return undefined
    // The open file keeps the namespace, so a restarted agent finds the mounts that it has made.
    const namespace = openSync(`/proc/${maker.pid}/ns/mnt`, 'r')
    maker.stdin.end()
    const enter = ['nsenter', `--mount=/proc/${process.pid}/fd/${namespace}`]
    return [...enter, 'sh', '-c', 'cd "$0" && exec "$@"', process.cwd()]
  } catch {
    return undefined
  }
}
