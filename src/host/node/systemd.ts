/**
 * Tells systemd how a node fares, if it runs as a service of type `notify`: that it is ready or stops, what it
 * waits for, and that it does not hang. Node has no datagram sockets for sd_notify(3), so `systemd-notify` sends
 * the messages. As root it sends them in the name of this process, and `NotifyAccess=main` suffices.
 */
import { spawn } from 'node:child_process'

export interface ServiceManager {
  /** The node works. From now on, systemd restarts it if it hangs for longer than the unit's `WatchdogSec`. */
  ready(status: string): void
  status(status: string): void
  /** Resolves when systemd knows. From now on, systemd waits while this process lives, as its tasks may take long. */
  stopping(): Promise<void>
}

const stoppingPulseMs = 20_000

const silent: ServiceManager = { ready() {}, status() {}, async stopping() {} }

/**
 * Takes its variables out of the environment, because tasks must not speak for this process.
 * @param fail hears why systemd cannot be told
 */
export function serviceManager(
  env: NodeJS.ProcessEnv,
  fail: (problem: string) => void,
): ServiceManager {
  const { NOTIFY_SOCKET: socket, WATCHDOG_USEC: limitUs, SYSTEMD_EXEC_PID: main } = env
  for (const name of ['NOTIFY_SOCKET', 'WATCHDOG_USEC', 'WATCHDOG_PID']) delete env[name]
  // Nor does this process speak for a service in which somebody has started it.
  if (socket === undefined || (main !== undefined && main !== String(process.pid))) return silent
  let last = Promise.resolve()
  let pulse: NodeJS.Timeout | undefined
  const tell = (...fields: string[]): Promise<void> => {
    last = last.then(() => notify(fields, { ...env, NOTIFY_SOCKET: socket }, fail))
    return last
  }
  return {
    ready(status) {
      tell('READY=1', `STATUS=${status}`)
      if (limitUs !== undefined)
        pulse = setInterval(() => tell('WATCHDOG=1'), Number(limitUs) / 1000 / 3).unref()
    },
    status: (status) => void tell(`STATUS=${status}`),
    stopping() {
      clearInterval(pulse)
      const extension = `EXTEND_TIMEOUT_USEC=${3 * stoppingPulseMs * 1000}`
      pulse = setInterval(() => tell(extension), stoppingPulseMs).unref()
      return tell('STOPPING=1', 'STATUS=stopping')
    },
  }
}

function notify(
  fields: readonly string[],
  env: NodeJS.ProcessEnv,
  fail: (problem: string) => void,
): Promise<void> {
  return new Promise((resolve) => {
    const child = spawn('systemd-notify', fields, { env, stdio: ['ignore', 'ignore', 'pipe'] })
    let said = ''
    child.stderr.setEncoding('utf8').on('data', (text: string) => {
      said += text
    })
    const end = (problem?: string) => {
      if (problem !== undefined) fail(`systemd-notify: ${problem}`)
      resolve()
    }
    child.on('error', ({ message }) => end(message))
    child.on('close', (code) => end(code === 0 ? undefined : said.trim() || `exit code ${code}`))
  })
}
