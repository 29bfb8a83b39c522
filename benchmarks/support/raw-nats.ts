/** The machine's limit for messages over NATS, from one bare client to another. */
import { spawn } from 'node:child_process'
import type { NatsConnection } from 'nats'
import { installedFile } from '../../src/installed.ts'
import { inWindows } from './statistics.ts'

const publisher = installedFile('benchmarks/support/raw-publisher')
const subject = 'raw.benchmark'

/** Payloads of `bytes` per second from another process to this one, in each of several windows. */
export async function rawThroughput(
  nats: NatsConnection,
  url: string,
  bytes: number,
  windows: { readonly count: number; readonly ms: number },
): Promise<number[]> {
  let received = 0
  let begin = () => {}
  const first = new Promise<void>((resolve) => {
    begin = resolve
  })
  const subscription = nats.subscribe(subject, {
    callback() {
      if (received++ === 0) begin()
    },
  })
  await nats.flush()
  const args = [publisher, url, subject, String(bytes)]
  const child = spawn(process.execPath, [...process.execArgv, ...args], {
    stdio: ['ignore', 'ignore', 'inherit', 'ipc'],
  })
  try {
    await first
    return await inWindows(windows, () => received)
  } finally {
    child.kill('SIGKILL')
    subscription.unsubscribe()
  }
}
