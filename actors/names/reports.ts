/** Tells the scheduler which connections this host has refused, and which addresses it has. */
import { encode } from '../../protocol/encoding/codec.ts'
import { ReportRefusals } from '../../protocol/network/names.ts'
import { subjects } from '../../protocol/subjects.ts'
import type { PolicyStatus } from '../../src/names/index.ts'
import type { Context } from '../../src/runtime/index.ts'

/** The scheduler stores none of it, so a new leader must hear it again. */
const REPEAT_MS = 30_000
/** While the table lacks the host's addresses, its ports are open at all but one of them. */
const REPEAT_SOON_MS = 2000
const ADDRESSES_MAX = 64

export class PolicyReports {
  #last = { text: '', sentMs: Number.NEGATIVE_INFINITY }

  /** @param listed the first addresses of the hosts whose others the table has */
  send({ refusals, addresses }: PolicyStatus, listed: ReadonlySet<string>, cx: Context): void {
    const text = JSON.stringify([refusals, addresses])
    const [first = '', second] = addresses
    const isMissing = second !== undefined && !listed.has(first)
    const isDue = cx.monotonic() - this.#last.sentMs >= (isMissing ? REPEAT_SOON_MS : REPEAT_MS)
    if (text === this.#last.text && !isDue) return
    this.#last = { text, sentMs: cx.monotonic() }
    if (refusals.length === 0 && addresses.length === 0) return
    const report_refusals = {
      host_addresses: addresses.slice(0, ADDRESSES_MAX),
      refusals: refusals.map(({ service, from, atMs }) => ({
        service,
        from,
        age_seconds: Math.max(0, cx.now() - atMs) / 1000,
      })),
    }
    cx.publish(
      subjects(cx.cluster).workNames,
      encode({ type: ReportRefusals.name, report_refusals }),
    )
  }
}
