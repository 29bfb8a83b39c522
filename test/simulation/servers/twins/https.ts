/** HTTPS between simulated computers. A cut loses the request or the answer, and the caller times out. */
import { isNoSpace } from '../../../../src/adapters/storage/disk.ts'
import { CommandError, codeOf } from '../../../../src/base/command-error.ts'
import type {
  Call,
  Https,
  PeerCertificate,
  Responder,
  Trust,
} from '../../../../src/host/ports/https.ts'
import type { SharedAuthority } from '../../../../src/security/servers/shared-authority.ts'
import type { Computer } from '../computer.ts'
import type { Session } from '../session.ts'
import { readCertificate } from './cryptography.ts'

export interface Listening {
  readonly session: Session
  readonly respond: Responder
  readonly sinceMs: number
  trust: Trust
}

const noAnswer = (cause: string) => new CommandError('CONNECTION_FAILED', cause)

export function modelHttps(session: Session): Https {
  const { computer, world } = session

  /** TCP tries again after a second, and the client gives up after three. */
  async function connect(address: string): Promise<Listening> {
    await session.delay()
    if (world.route(computer, address) === undefined) await session.delay(1000)
    const target = world.route(computer, address)
    if (target === undefined) await session.delay(2000)
    if (target?.listening === undefined) throw noAnswer(`cannot connect to ${address}`)
    return target.listening
  }

  return {
    accepts: (address) => connect(address).then(Boolean, () => false),
    async listen(_, trust, respond, signal) {
      if (!session.isAlive || computer.listening !== undefined)
        throw new CommandError('START_FAILED', 'the port is taken')
      const port: Listening = { session, respond, trust, sinceMs: world.nowMs }
      if (!signal.aborted) computer.listening = port
      signal.addEventListener('abort', () => {
        if (computer.listening === port) computer.listening = undefined
      })
      return { setTrust: (renewed) => void Object.assign(port, { trust: renewed }) }
    },
    async exchange({ address }, trust, call) {
      const port = await connect(address)
      const server = trust && verified(port.trust, trust.ca)
      if (trust && (!server || (call.isByName && !server.isFor(address))))
        throw noAnswer(`${address} has a wrong certificate`)
      const text = await new Promise<string>((resolve, reject) => {
        const target = port.session.computer
        const timer = session.clock.setTimeout(
          () => reject(noAnswer(`${address} is silent`)),
          call.timeoutMs ?? 30_000,
        )
        const reply = (deliver: () => void) => {
          if (world.route(computer, address) !== target) return
          session.clock.clearTimeout(timer)
          void session
            .delay()
            .then(target.listening === port ? deliver : () => reject(noAnswer('reset')))
        }
        serve(port, computer, trust, call).then(
          (answer) => reply(() => resolve(answer)),
          (error) =>
            reply(() =>
              reject(
                new CommandError(codeOf(error), error.message, error.advice, {
                  details: error.details,
                }),
              ),
            ),
        )
      })
      return { body: JSON.parse(text), localAddress: computer.address, date: '' }
    },
  }
}

async function serve(
  { respond, session }: Listening,
  client: Computer,
  trust: Trust | undefined,
  { method = 'GET', path, body }: Call,
): Promise<string> {
  try {
    const answer = await respond({
      route: `${method} ${path}`,
      client: client.address,
      body: async () => JSON.parse(JSON.stringify(body)),
      peer: (ca) => trust && verified(trust, ca),
    })
    return JSON.stringify(answer)
  } catch (error) {
    session.checkError(error)
    if (method === 'PUT' && isNoSpace(error))
      session.unsaved ??= { shared: body as SharedAuthority, sinceMs: session.world.nowMs }
    throw error
  }
}

/** The certificate of a peer, if the peer has its key and this authority has signed it. */
export function verified({ cert, key }: Trust, ca: string): PeerCertificate | undefined {
  const found = cert === undefined ? undefined : readCertificate(cert)
  if (found?.issuer !== readCertificate(ca).key || found.key !== key) return undefined
  return { isFor: (address) => found.hosts.includes(address) }
}
