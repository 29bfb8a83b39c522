/** HTTP without a network: requests go to the listener on the port in their address. */
import { type Http, HttpError, type HttpHandler } from '../../runtime/ports.ts'
import type { Timing } from './timing.ts'

export interface MemoryHttp extends Http {
  /** Sends a request. Like `fetch`, it rejects with a TypeError if nobody listens there. */
  fetch(request: Request): Promise<Response>
}

/** The first port that is assigned for port 0. */
const firstFreePort = 49_152

export function memoryHttp(timing?: Timing): MemoryHttp {
  const listeners = new Map<number, HttpHandler>()
  const listenerOf = (url: string) => listeners.get(Number(new URL(url).port || 80))
  const refused = () => new TypeError('fetch failed: connection refused')
  return {
    async statusOf(url, signal) {
      if (timing?.takesTime) await timing.step()
      const handle = listenerOf(url)
      if (handle === undefined) throw refused()
      const { status } = await handle(new Request(url, { signal }))
      if (timing?.takesTime) await timing.step()
      return status
    },
    async connect(_host, port) {
      if (timing?.takesTime) await timing.step()
      if (!listeners.has(port)) throw refused()
    },
    async listen(address, _limits, handle) {
      if (timing?.takesTime) await timing.step()
      let { port } = address
      if (port === 0) for (port = firstFreePort; listeners.has(port); port++);
      if (listeners.has(port)) {
        const message = `address already in use ${address.host}:${port}`
        throw new HttpError('ADDRESS_IN_USE', message)
      }
      listeners.set(port, handle)
      return {
        port,
        connections: 0,
        refused: { connections: 0, headers: 0, malformed: 0, timeout: 0 },
        renew() {},
        async close() {
          listeners.delete(port)
          if (timing?.takesTime) await timing.step()
        },
      }
    },
    async fetch(request) {
      const handle = listenerOf(request.url)
      if (handle === undefined) throw refused()
      return handle(request)
    },
  }
}
