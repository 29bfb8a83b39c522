/** The user's framework as a process group, which ends with this process even if that is killed. */
import { type ChildProcess, spawn, spawnSync } from 'node:child_process'
import { constants } from 'node:os'
import { CommandError } from '../../../base/command-error.ts'
import { sessionCpuMs } from '../../../bench/processes.ts'

const stopTimeoutMs = 5000

/** A shell in the group waits for the end of a pipe from this process, and then kills the group. */
const guarded = '(trap "" TERM; read _ <&3; kill -KILL 0) >/dev/null 2>&1 & exec "$@" 3<&-'

export class Program {
  /** Resolves with its exit code, as a shell reports it. */
  readonly ended: Promise<number>
  /** Whether it was still running when it was asked to stop. */
  wasStopped = false
  readonly #child: ChildProcess

  /** Before the cluster starts, which takes a while. @throws CommandError NOT_FOUND */
  static check(name: string): void {
    const found =
      'path=$(command -v -- "$0") && case $path in */*) [ -f "$path" ] && [ -x "$path" ]; esac'
    if (spawnSync('/bin/sh', ['-c', found, name]).status === 0) return
    throw new CommandError(
      'NOT_FOUND',
      `there is no program ${name} that can be executed`,
      'Give the program and its arguments as separate words, as in: meseta bench framework -- python3 framework.py',
    )
  }

  /** Its output goes to standard error, so that standard output has only the result. */
  constructor(words: readonly string[], env: NodeJS.ProcessEnv) {
    this.#child = spawn('/bin/sh', ['-c', guarded, 'meseta', ...words], {
      stdio: ['ignore', 2, 2, 'pipe'],
      detached: true,
      env,
    })
    this.ended = new Promise((resolve) => {
      this.#child.once('exit', (code, signal) => resolve(code ?? 128 + constants.signals[signal!]))
    })
  }

  /** Grows by the CPU time of the program and of what it starts, ms. */
  cpuMs(): number {
    return sessionCpuMs(this.#child.pid ?? -1)
  }

  /** Resolves when it has ended. What it has started is killed. */
  async stop(): Promise<void> {
    if (this.#child.kill('SIGTERM')) this.wasStopped = true
    const timer = setTimeout(() => this.kill(), stopTimeoutMs)
    await this.ended
    clearTimeout(timer)
    await this.kill()
  }

  /** Kills it and what it has started, like a crash. Resolves when it has ended. */
  async kill(): Promise<void> {
    this.#child.stdio[3]?.destroy()
    await this.ended
  }
}
