/** `--ready-file`: tells a health check whether a node is ready, without a port or a login. */
import { rmSync } from 'node:fs'
import { rm, writeFile } from 'node:fs/promises'
import type { AnyMachineSnapshot } from 'xstate'
import { type Overflow, overflowSuffix } from '../../../protocol/node.ts'
import { attempt } from '../../base/attempt.ts'
import type { Node } from '../../runtime/index.ts'

const CHECK_MS = 500

/** Keeps the file for as long as no statechart of the node is in a state with the tag `unready`. */
export function reportReadiness(node: Node, path: string, until: AbortSignal): void {
  let reported: boolean | undefined
  let overflow: Overflow | undefined
  let isWriting = false
  const write = async (isReady: boolean): Promise<void> => {
    if (overflow !== node.deadLetters.overflow) {
      overflow = node.deadLetters.overflow
      await writeFile(path + overflowSuffix, JSON.stringify(overflow))
    }
    if (isReady === reported) return
    await (isReady ? writeFile(path, '') : rm(path, { force: true }))
    reported = isReady
  }
  // One write at a time, because each takes a thread for as long as the disk hangs.
  const report = async (): Promise<void> => {
    if (isWriting) return
    isWriting = true
    const wasEnding = until.aborted
    await write(!wasEnding && isReady(node)).catch(({ message }: Error) =>
      node.log('warn', `could not change the ready file: ${message}`),
    )
    isWriting = false
    if (wasEnding) process.off('exit', removeNow)
    else if (until.aborted) await report()
  }
  const removeNow = () => attempt(() => rmSync(path, { force: true }))
  const timer = setInterval(report, CHECK_MS)
  void report()
  until.addEventListener('abort', () => {
    clearInterval(timer)
    process.once('exit', removeNow)
    void report()
  })
}

function isReady(node: Node): boolean {
  for (const { snapshot } of node.cells())
    if ((snapshot as Partial<AnyMachineSnapshot> | undefined)?.hasTag?.('unready')) return false
  return true
}
