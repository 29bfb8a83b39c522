/**
 * `--hang-timeout-ms`: kills this process when its event loop stands still, so that its supervisor can replace it.
 * A stopped process has no thread that could notice, so a shell listens to its pulse.
 */
import { spawn } from 'node:child_process'
import type { Socket } from 'node:net'
import { HUNG_SUFFIX, watchCrashNote } from '../../adapters/system/crash-note.ts'

const STEP_MS_MAX = 3000

/** macOS has no `timeout`. This one always takes the whole time, and ends like that of BusyBox. */
const ownTimeout = `command -v timeout >/dev/null || timeout() {
  seconds=$1; shift
  "$@" <&3 &
  sleep "$seconds"; kill $!; wait $!
} 3<&0 2>/dev/null
`

/**
 * Counts silent steps instead of reading a clock, so a host that was suspended loses at most one. `timeout` exits
 * with 124, or 143 in BusyBox. Any other status means that the node has ended, or that a program is missing.
 *
 * The pulse may bring the path of the crash note, as a line of its own. Code that was noted throughout the silence
 * has hung, unless the process was stopped or waits for a disk.
 */
const awaitSilence = `silent=0
while [ "$silent" -lt "$2" ]; do
  pulse=$(timeout "$1" cat)
  case $? in 124 | 143) ;; *) exit ;; esac
  if [ -n "$pulse" ]; then silent=0; else silent=$((silent + 1)); fi
  case $pulse in */*) note=$(printf '%s\\n' "$pulse" | grep ^/ | tail -n 1) ;; esac
  if [ "$silent" = 1 ]; then running=$(head -n 1 "$note" 2>/dev/null); fi
done
echo "$3" >&2`

const warningScript = `while :; do
${awaitSilence}
head -c 1 >/dev/null
done`

const killingScript = `${awaitSilence}
if [ -n "$running" ] && [ "$running" = "$(head -n 1 "$note")" ] && grep -qs '^State:.[RS]' "/proc/$PPID/status"; then
  printf 'it hung in the code of %s\\n' "$running" | cut -f 1 >&2
  timeout "$1" touch "$note${HUNG_SUFFIX}"
fi
kill -KILL "$PPID"`

/** Hears why nothing watches any more. */
type Fail = (problem: string) => void

export function killWhenHung(timeoutMs: number, fail: Fail): void {
  const why = `the node is killed because it has hung for ${timeoutMs / 1000} s: its code has blocked the event loop, or its process was stopped`
  watch(killingScript, why, timeoutMs, fail)
}

/** Writes one line for each hang. Returns a function that ends the watch. */
export function warnWhenHung(timeoutMs: number, fail: Fail): () => void {
  const why = `warning: the node has not answered for ${timeoutMs / 1000} s. To have it replaced when it hangs, set hang_timeout`
  return watch(warningScript, why, timeoutMs, fail)
}

function watch(script: string, why: string, timeoutMs: number, fail: Fail): () => void {
  const steps = Math.max(4, Math.ceil(timeoutMs / STEP_MS_MAX))
  const stepMs = Math.ceil(timeoutMs / steps)
  const args = [
    '-c',
    ownTimeout + script,
    'meseta-watchdog',
    String(stepMs / 1000),
    String(steps),
    why,
  ]
  const shell = spawn('/bin/sh', args, {
    env: { PATH: `/usr/bin:/bin:${process.env.PATH ?? ''}` },
    stdio: ['pipe', 'ignore', 'inherit'],
    // A signal to the node's process group must not stop it too.
    detached: true,
  })
  const pulse = setInterval(() => shell.stdin.write('.'), stepMs / 2).unref()
  watchCrashNote((path) => shell.stdin.write(`\n${path}\n`))
  shell.on('error', ({ message }) => fail(message))
  shell.on('exit', (code, signal) => {
    clearInterval(pulse)
    // A task that stops may signal all its processes.
    if (signal === null) fail(`its shell has exited with ${code}`)
  })
  shell.stdin.on('error', () => clearInterval(pulse))
  ;(shell.stdin as Socket).unref()
  shell.unref()
  return () => void shell.kill()
}
