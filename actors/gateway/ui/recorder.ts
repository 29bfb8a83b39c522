/**
 * Records the cluster's events for the history of the pages. A child of the gateway, which starts
 * anew after a crash.
 */
import { decode, encode } from '../../../protocol/codec.ts'
import { subjects } from '../../../protocol/subjects.ts'
import type { Metric } from '../../../protocol/v1/state.ts'
import { type ChildSpec, type Context, table } from '../../../src/runtime/index.ts'
import { type History, sampleMs } from './history.ts'

export interface RecorderArgs {
  readonly history: History
}

const behaviour = table<RecorderArgs, [], RecorderArgs>({
  label: 'recorder',
  messages: [],
  init(args, cx) {
    const { events, parseEvent } = subjects(cx.cluster)
    cx.subscribe(events(), ({ data, subject }) =>
      args.history.hear(data, parseEvent(subject)?.kind ?? '', cx.now()),
    )
    sample(args, cx)
    return args
  },
  handlers: {},
})

function sample(args: RecorderArgs, cx: Context): void {
  const call = encode({ type: 'GET_METRICS' })
  cx.request(subjects(cx.cluster).masterCall, call, { timeoutMs: sampleMs }, (outcome) => {
    const decoded = outcome.ok ? decode(outcome.value) : undefined
    const answer = decoded?.ok ? (decoded.value.value as Answer) : undefined
    const metrics = answer?.get_metrics?.metrics
    if (metrics !== undefined) {
      args.history.sample(new Map(metrics.map(({ name, value = 0 }) => [name, value])), cx.now())
    }
    // There may be no leader yet.
    cx.after('sample', metrics === undefined ? 1000 : sampleMs, () => sample(args, cx))
  })
}

interface Answer {
  readonly get_metrics?: { readonly metrics: readonly Metric[] }
}

export function recorder(args: RecorderArgs): ChildSpec<RecorderArgs> {
  return { id: 'recorder', behaviour, args }
}
