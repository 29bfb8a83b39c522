import { execFileSync } from 'node:child_process'
import { join } from 'node:path'
import { temporaryDirectory } from '../../support/temp.ts'
import {
  broker,
  certificates,
  fails,
  forwardingTo,
  joining,
  listener,
  masterAt,
  subscribes,
  tlsConfig,
} from '../brokers.ts'
import type { Start } from '../program.ts'
import { plainCluster, Topic } from '../scenario.ts'

export const topic = new Topic('TLS')

function withTls(servers: string, tls: { ca?: string; cert?: string; key?: string }): Start {
  return { servers, javascript: { tls }, python: { tls } }
}

topic.scenario(
  'the broker uses TLS',
  'its certificate must be for its address, and from the authority in `MESETA_NATS_CA` or the option `tls`',
  async (sdk) => {
    const { ca, forAddress } = await certificates()
    const secure = await broker(sdk, { config: tlsConfig(forAddress) })
    await masterAt(sdk, secure, { tls: { caFile: ca } })
    await subscribes(sdk, { env: { MESETA_NATS_URL: secure.url, MESETA_NATS_CA: ca } })
    await subscribes(sdk, withTls(secure.url, { ca }))
    await fails(sdk, { servers: secure.url }, /give the authority .*MESETA_NATS_CA/)
    await fails(sdk, withTls(`localhost:${secure.port}`, { ca }), /refused .*\(.*localhost/)
  },
)

topic.scenario(
  'one address begins with `tls://`, or the login names an authority',
  'no broker without TLS is used',
  async (sdk) => {
    const { natsUrl } = await plainCluster()
    const other = await broker(sdk)
    await fails(sdk, { servers: `TLS://127.0.0.1:${other.port},${natsUrl}` }, /does not offer TLS/)
    await fails(sdk, withTls(natsUrl, { ca: (await certificates()).ca }), /does not offer TLS/)
  },
)

topic.scenario(
  'a proxy ends TLS, or the broker has `handshake_first`',
  'the program finds that out by itself, also when it reconnects',
  async (sdk) => {
    const { ca, forAddress: certificate } = await certificates()
    const proxy = await listener(sdk, forwardingTo((await plainCluster()).natsUrl), { certificate })
    const servers = `127.0.0.1:${proxy.port}`
    await fails(sdk, { servers: `tls://${servers}` }, /give the authority/)
    const program = await subscribes(sdk, withTls(servers, { ca }))
    await sdk.together(proxy.hangUp)
    await program.next('subscribed')
  },
)

topic.scenario('a broker with TLS is slow to greet', 'the program waits for it', async (sdk) => {
  const { ca, forAddress } = await certificates()
  const secure = await broker(sdk, { config: tlsConfig(forAddress) })
  await masterAt(sdk, secure, { tls: { caFile: ca } })
  const slow = await listener(sdk, (socket) => setTimeout(forwardingTo(secure.url), 500, socket))
  await subscribes(sdk, withTls(`127.0.0.1:${slow.port}`, { ca }))
})

topic.scenario(
  'the broker requires a client certificate',
  'it gets the one in `MESETA_NATS_CERT` and `MESETA_NATS_KEY`. Without one, the error says so',
  async (sdk) => {
    const { ca, forAddress, forName } = await certificates()
    const config = tlsConfig(forAddress, `, ca_file: "${ca}", verify: true`)
    const strict = await broker(sdk, { config })
    await masterAt(sdk, strict, { tls: { caFile: ca, ...forName } })
    const env = { MESETA_NATS_URL: strict.url, MESETA_NATS_CA: ca }
    await fails(sdk, { env }, /requires a client certificate.*MESETA_NATS_CERT/)
    const own = { MESETA_NATS_CERT: forName.certFile, MESETA_NATS_KEY: forName.keyFile }
    await subscribes(sdk, { env: { ...env, ...own } })
  },
)

topic.scenario(
  'a file for TLS is missing or wrong, or the key has a passphrase',
  'the error `CONNECT_FAILED` names the file',
  async (sdk) => {
    const { natsUrl } = await plainCluster()
    const { certFile: cert, keyFile: key } = (await certificates()).forName
    const locked = join(temporaryDirectory('key'), 'locked.pem')
    execFileSync('openssl', [
      'pkey',
      '-in',
      key,
      '-aes128',
      '-passout',
      'pass:abcd',
      '-out',
      locked,
    ])
    await fails(
      sdk,
      withTls(natsUrl, { ca: '/missing.pem' }),
      /^the authority \/missing\.pem cannot/,
    )
    await fails(sdk, withTls(natsUrl, { ca: key }), /there is no certificate in PEM format/)
    await fails(sdk, withTls(natsUrl, { key }), /is given without its certificate/)
    await fails(sdk, withTls(natsUrl, { cert }), /there is no key in PEM format/)
    await fails(sdk, withTls(natsUrl, { cert, key: locked }), /locked\.pem .*has a passphrase/)
  },
)

topic.scenario(
  'the brokers share a certificate for the host name that you give',
  'it also counts for those that they announce by IP address',
  async (sdk) => {
    const { ca, forName } = await certificates()
    const options = { config: tlsConfig(forName) }
    const second = await broker(sdk, { ...options, routes: { to: [] } })
    const first = await broker(sdk, joining(second, options))
    await masterAt(sdk, second, { servers: [`localhost:${second.port}`], tls: { caFile: ca } })
    const program = await subscribes(sdk, withTls(`localhost:${first.port}`, { ca }))
    await sdk.together(first.kill)
    await program.next('subscribed')
  },
)
