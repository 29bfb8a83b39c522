/** Reads the gateway's server-sent events. `EventSource` cannot send the key of the session. */
import { fetchSignedIn } from './session.ts'

/** Resolves when the stream ends, for whatever reason. Each event is one line of data. */
export async function followEvents(
  address: string,
  signal: AbortSignal,
  hear: (data: string) => void,
): Promise<void> {
  const headers = { accept: 'text/event-stream' }
  const init = { headers, signal, cache: 'no-store' } as const
  const response = await fetchSignedIn(address, init).catch(() => undefined)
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
