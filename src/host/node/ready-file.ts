/** `--ready-file`: tells a health check whether a node is ready, without a port or a login. */
import { rmSync, writeFileSync } from 'node:fs'
import type { AnyMachineSnapshot } from 'xstate'
import { type Overflow, overflowSuffix } from '../../../protocol/node.ts'
import type { Node } from '../../runtime/index.ts'

const CHECK_MS = 500

/** Keeps the file for as long as no statechart of the node is in a state with the tag `unready`. */
export function reportReadiness(node: Node, path: string, until: AbortSignal): void {
  let reported: boolean | undefined
  let overflow: Overflow | undefined
  const report = (isReady: boolean) => {
    try {
      if (overflow !== node.deadLetters.overflow) {
        overflow = node.deadLetters.overflow
        writeFileSync(path + overflowSuffix, JSON.stringify(overflow))
      }
      if (isReady === reported) return
      if (isReady) writeFileSync(path, '')
      else rmSync(path, { force: true })
      reported = isReady
    } catch (error) {
      node.log('warn', `could not change the ready file: ${(error as Error).message}`)
    }
  }
  const timer = setInterval(() => report(isReady(node)), CHECK_MS)
  report(isReady(node))
  until.addEventListener('abort', () => {
    clearInterval(timer)
    report(false)
  })
}

function isReady(node: Node): boolean {
  for (const { snapshot } of node.cells())
    if ((snapshot as Partial<AnyMachineSnapshot> | undefined)?.hasTag?.('unready')) return false
  return true
}
