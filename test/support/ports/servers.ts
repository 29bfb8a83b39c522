/** The three ports of a server: for hosts that join, for the broker's clients, and for its peers. */
import { execFileSync } from 'node:child_process'
import { readFileSync, writeFileSync } from 'node:fs'
import type { Socket } from 'node:net'
import { join } from 'node:path'
import { text } from 'node:stream/consumers'
import type { ConnectionOptions } from 'node:tls'
import { credsAuthenticator } from 'nats'
import { serverPaths } from '../../../protocol/hosts/servers.ts'
import { signedNotice } from '../../../src/host/files/notices.ts'
import { trustOfServer } from '../../../src/host/files/requests.ts'
import { Authority } from '../../../src/security/broker/authority.ts'
import { version as release } from '../../../src/version.ts'
import { assert } from '../suite.ts'
import { temporaryDirectory } from '../temp.ts'
import { type Cluster, otherAddress, serverAddress } from './cluster.ts'
import { dial, readUntil, secure, send, sessionOf } from './connections.ts'
import { afterExpiry, type Credential, type Outcome, type Port } from './table.ts'

const read = (path: string) => readFileSync(path, 'utf8')

async function connectTo({ host }: Cluster, port: number, options: ConnectionOptions = {}) {
  return secure(await dial(serverAddress, port), { ca: trustOfServer(host).ca, ...options })
}

const signing = `[ca]
default_ca = own
[own]
database = database
serial = serial
policy = policy
[policy]
commonName = supplied
[extensions]
`

/** A certificate of the cluster's authority, such as a server at this address has. */
function certificateFor({ host }: Cluster, address: string, seconds = 3600): ConnectionOptions {
  const cwd = temporaryDirectory('certificate')
  const openssl = (line: string) =>
    execFileSync('openssl', line.split(' '), { cwd, stdio: 'pipe', encoding: 'utf8' })
  const settings = `${signing}subjectAltName = IP:${address}, IP:127.0.0.1, DNS:localhost\n`
  for (const [name, content] of Object.entries({ settings, database: '', serial: '01\n' }))
    writeFileSync(join(cwd, name), content)
  const newKey = '-newkey ec -pkeyopt ec_paramgen_curve:prime256v1 -nodes -keyout key'
  openssl(`req -new -subj /CN=${address} ${newKey} -out request`)
  const end = new Date(Date.now() + seconds * 1000).toISOString().replaceAll(/^20|[-:T]|\.\d+/g, '')
  const signer = `-cert ${host.keys}/ca.pem -keyfile ${host.keys}/ca-key.pem -md sha256`
  const terms = `-config settings -extensions extensions -enddate ${end}`
  const cert = openssl(`ca -batch -notext -outdir . -in request ${signer} ${terms}`)
  return { cert, key: read(join(cwd, 'key')) }
}

function lastingCertificates({ host, otherAuthority }: Cluster) {
  const { certFile, keyFile } = otherAuthority.issue(`IP:${serverAddress}`)
  return {
    none: {},
    wrong: { cert: read(certFile), key: read(keyFile) },
    right: trustOfServer(host),
  }
}

async function outcomeOf(socket: Socket, line: string, body?: object): Promise<Outcome> {
  const answer = await send(socket, line, body && { body: JSON.stringify(body) })
  const content = await text(answer)
  if (answer.statusCode === 200) return 'admitted'
  // Only a join without a token is malformed.
  const isRefused =
    answer.statusCode === 403 || (answer.statusCode === 400 && /token/.test(content))
  return isRefused ? 'refused' : `${answer.statusCode} ${content}`
}

const joinLine = `POST ${serverPaths.join}`
const noticeLine = `POST ${serverPaths.host}`

/** The notice of a move, signed with a new login. */
async function noticeOf(cluster: Cluster, name: string, options = '') {
  await cluster.manage(`security issue proxy ${name} ${options}`.trim())
  const login = read(join(cluster.host.keys, 'credentials', `${name}.creds`))
  return signedNotice(login, { event: 'moved', moves: 0 })
}

async function newJoinToken(cluster: Cluster, options: string): Promise<string> {
  return /meseta2\.\S+/.exec(await cluster.manage(`join-token create ${options}`))?.[0] ?? ''
}

/** A connection with which a credential was admitted, as long as it was valid. */
interface Former {
  readonly certificate: ConnectionOptions
  readonly token: string
  readonly kept: Socket
}

async function usedOnce(cluster: Cluster, certificate: ConnectionOptions, token: string) {
  const kept = await connectTo(cluster, 4322, certificate)
  assert.is(await outcomeOf(kept, `GET ${serverPaths.authority}`), 'admitted')
  assert.is(await outcomeOf(kept, joinLine, { token, name: 'guest', release }), 'admitted')
  return { certificate, token, kept }
}

/** A server joins and is removed again, and its token is revoked. */
async function removedServer(cluster: Cluster): Promise<Former> {
  const token = await newJoinToken(cluster, 'server')
  const joining = {
    token,
    name: 'two',
    release,
    server: { address: otherAddress, port: 4400 },
  }
  assert.is(await outcomeOf(await connectTo(cluster, 4322), joinLine, joining), 'admitted')
  const former = await usedOnce(cluster, certificateFor(cluster, otherAddress), token)
  await cluster.manage('server rm two --yes')
  await cluster.manage(`join-token revoke ${token}`)
  return former
}

/** Each credential is a certificate and a join token. A route uses one of them. */
export const joinPort: Port = {
  name: "a server's port for hosts",
  sockets: [/^tcp \*:4322$/],
  routes: {
    [`GET ${serverPaths.certificate}`]: 'free',
    [`GET ${serverPaths.servers}`]: 'free',
    // It acts only on what the key of the authority has signed.
    [`POST ${serverPaths.generation}`]: 'free',
    [joinLine]: 'guarded',
    [noticeLine]: 'guarded',
    [`GET ${serverPaths.authority}`]: 'guarded',
    [`PUT ${serverPaths.authority}`]: 'guarded',
  },
  async prepare(cluster) {
    const token = await newJoinToken(cluster, 'agent')
    const notice = await noticeOf(cluster, 'moved')
    const ended = await noticeOf(cluster, 'ended')
    await cluster.manage('security revoke ended --yes')
    const revoked = await removedServer(cluster)
    const keepOpen = ({ kept }: Former) => outcomeOf(kept, `GET ${serverPaths.servers}`)
    const expired = await afterExpiry(
      async (seconds) => {
        await keepOpen(revoked)
        const short = await newJoinToken(cluster, `agent --ttl ${seconds}s`)
        const used = await usedOnce(cluster, certificateFor(cluster, serverAddress, seconds), short)
        return { ...used, notice: await noticeOf(cluster, 'expired', `--ttl ${seconds}s`) }
      },
      (made) => Promise.all([made, revoked].map(keepOpen)),
    )
    const lasting = lastingCertificates(cluster)
    const certificates = { ...lasting, expired: expired.certificate, revoked: revoked.certificate }
    const tokens = {
      none: undefined,
      wrong: token.replace(/\w+$/, '0'.repeat(32)),
      right: token,
      expired: expired.token,
      revoked: revoked.token,
    }
    const notices = {
      none: { ...notice, signature: '' },
      wrong: { ...notice, moves: 1 },
      right: notice,
      expired: expired.notice,
      revoked: ended,
    }
    const formers: Partial<Record<Credential, Former>> = { expired, revoked }
    const used = async (credential: Credential) => {
      const socket = await connectTo(cluster, 4322, certificates[credential])
      await outcomeOf(socket, `GET ${serverPaths.servers}`)
      return socket
    }
    return async (route, credential, connection) => {
      const open = {
        new: () => connectTo(cluster, 4322, certificates[credential]),
        kept: async () => formers[credential]?.kept ?? used(credential),
        async resumed() {
          // A removal makes the server forget its sessions.
          const before = credential === 'expired' ? expired.kept : await used(credential)
          return connectTo(cluster, 4322, { session: await sessionOf(before) })
        },
      }
      const socket = await open[connection]()
      if (route === joinLine)
        return outcomeOf(socket, route, {
          token: tokens[credential],
          name: 'guest',
          release,
        })
      if (route === noticeLine) return outcomeOf(socket, route, notices[credential])
      if (route.startsWith('POST')) return outcomeOf(socket, route, { notices: [] })
      if (!route.startsWith('PUT')) return outcomeOf(socket, route)
      // Only a later version replaces the keys. A real server has none to bring.
      const { shared } = cluster.host
      const version = shared.version + (credential === 'right' ? 0 : 1)
      return outcomeOf(socket, route, { ...shared, version })
    }
  },
}

/** Connects as a NATS client does. The broker sends a nonce, and TLS begins after that. */
async function logIn(cluster: Cluster, creds: string | undefined, session?: Buffer) {
  const plain = await dial(serverAddress, 4323)
  const { nonce } = JSON.parse((await readUntil(plain, /\r\n/)).slice('INFO '.length))
  const socket = await secure(plain, {
    ca: trustOfServer(cluster.host).ca,
    ...(session && { session }),
  })
  const login = creds === undefined ? {} : credsAuthenticator(Buffer.from(creds))(nonce)
  socket.write(`CONNECT ${JSON.stringify({ verbose: false, ...login })}\r\n`)
  // The broker closes a connection that does not answer.
  return socket.on('data', (data) => /PING/.test(`${data}`) && socket.write('PONG\r\n'))
}

async function pinged(socket: Socket): Promise<Outcome> {
  socket.write('PING\r\n')
  return /PONG/.test(await readUntil(socket, /PONG|-ERR/)) ? 'admitted' : 'refused'
}

export const clientPort: Port = {
  name: "the broker's port for clients",
  sockets: [/^tcp \*:4323$/],
  // access-long.test.ts tries each subject with each role.
  routes: { CONNECT: 'guarded' },
  without: {
    'none kept': 'the broker closes a connection that it refuses',
    'wrong kept': 'the broker closes a connection that it refuses',
  },
  async prepare(cluster) {
    const loggedIn = async (name: string, options = '') => {
      await cluster.manage(`security issue operator ${name}${options}`)
      const creds = read(cluster.credentialsFile(name))
      const kept = await logIn(cluster, creds)
      assert.is(await pinged(kept), 'admitted')
      return { creds, kept }
    }
    const revoked = await loggedIn('eve')
    await cluster.manage('security revoke eve --yes')
    const expired = await afterExpiry((seconds) => loggedIn('guest', ` --ttl ${seconds}s`))
    const right = await loggedIn('ann')
    const other = Authority.create(
      temporaryDirectory('other'),
      { cluster: 'meseta', masters: [], brokers: [] },
      [{ role: 'operator', name: 'ann' }],
      new Date(),
    )
    const wrong = { creds: read(other.credentialsPath('ann')), kept: undefined }
    const logins = { none: undefined, wrong, expired, revoked, right }
    const session = await sessionOf(right.kept)
    return async (_route, credential, connection) => {
      const { creds, kept } = logins[credential] ?? {}
      if (connection === 'kept') return pinged(kept as Socket)
      return pinged(await logIn(cluster, creds, connection === 'resumed' ? session : undefined))
    }
  },
}

export const routePort: Port = {
  name: "the broker's port for other brokers",
  sockets: [/^tcp \*:4324$/],
  routes: { INFO: 'guarded' },
  without: {
    revoked:
      'NATS cannot revoke a certificate, and a removed server has had the key of the authority. New keys make its certificate a wrong one',
    kept: 'NATS checks a certificate only in the handshake',
    'none resumed': 'a refused handshake leaves no session',
    'wrong resumed': 'a refused handshake leaves no session',
  },
  async prepare(cluster) {
    const greeted = async (options: ConnectionOptions) => {
      const socket = await connectTo(cluster, 4324, options).catch(() => undefined)
      return socket && /^INFO/.test(await readUntil(socket, /\r\n/)) ? socket : undefined
    }
    const used = async (certificate: ConnectionOptions) => {
      const socket = await greeted(certificate)
      assert.ok(socket, 'the broker refused a valid certificate')
      return { certificate, session: await sessionOf(socket) }
    }
    const lasting = lastingCertificates(cluster)
    const expired = await afterExpiry((seconds) =>
      used(certificateFor(cluster, serverAddress, seconds)),
    )
    const right = await used(lasting.right)
    const certificates = { ...lasting, expired: expired.certificate, revoked: {} }
    return async (_route, credential, connection) => {
      const { session } = credential === 'right' ? right : expired
      const socket = await greeted(connection === 'new' ? certificates[credential] : { session })
      socket?.destroy()
      return socket ? 'admitted' : 'refused'
    }
  },
}
