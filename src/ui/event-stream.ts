/** Reads the gateway's server-sent events. `EventSource` cannot send the key of the session. */
import { type Refused, refusalIn } from './calls.ts'
import { fetchSignedIn } from './session.ts'
import { sharedState } from './shared-state.ts'

const refusal = sharedState<Refused | undefined>(undefined)

/** Why the gateway has refused the latest stream; undefined if it has not, or does not answer. */
export const useStreamRefusal = refusal.use

/** Resolves when the stream ends, for whatever reason. Each event is one line of data. */
export async function followEvents(
  address: string,
  signal: AbortSignal,
  hear: (data: string) => void,
): Promise<void> {
  const headers = { accept: 'text/event-stream' }
  const init = { headers, signal, cache: 'no-store' } as const
  const response = await fetchSignedIn(address, init).catch(() => undefined)
  // An error without a code comes from a proxy in front of the gateway.
  const isRefused = response?.headers.has('meseta-error')
  const refused = response && isRefused ? await refusalIn(response) : undefined
  if (signal.aborted) return
  refusal.set(refused)
  if (!response?.ok || response.body === null) return
  const reader = response.body.pipeThrough(new TextDecoderStream()).getReader()
  for (let rest = ''; ;) {
    const piece = await reader.read().catch(() => undefined)
    if (piece?.value === undefined || signal.aborted) return
    const lines = (rest + piece.value).split('\n')
    rest = lines.pop() ?? ''
    for (const line of lines) if (line.startsWith('data:')) hear(line.slice('data:'.length))
  }
}
