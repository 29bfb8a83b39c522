import * as assert from '../../support/assert.ts'
import {
  broker,
  deadAddress,
  fails,
  forwardingTo,
  listener,
  masterAt,
  subscribes,
} from '../brokers.ts'
import { plainCluster, Topic } from '../scenario.ts'

export const topic = new Topic('Addresses')

topic.scenario(
  '`MESETA_NATS_URL` or the option `servers` has several addresses, separated by commas',
  'one that answers is enough',
  async (sdk) => {
    const list = ` ${await deadAddress(sdk)} , ${(await plainCluster()).natsUrl},`
    await subscribes(sdk, { servers: list })
    await subscribes(sdk, { servers: [list] })
    const program = await subscribes(sdk, { env: { MESETA_NATS_URL: list } })
    await program.launch({ id: 'one', command: 'true' })
    await program.status('one', 'TASK_FINISHED')
  },
)

topic.scenario(
  'an address is `HOST:PORT` or `[IPV6]:PORT`, with or without `nats://`, in any case',
  'it is accepted',
  async (sdk) => {
    const { natsUrl } = await plainCluster()
    const { port } = new URL(natsUrl)
    const six = await listener(sdk, forwardingTo(natsUrl), { host: '::1' })
    const schemes = ['', 'NATS://', 'tcp://'].map((scheme) => `${scheme}127.0.0.1:${port}`)
    for (const servers of [...schemes, `LocalHost:${port}`, `${natsUrl}/`, `[::1]:${six.port}`])
      await subscribes(sdk, { servers })
  },
)

topic.scenario('an address has no port', 'the port is 4222', async (sdk) => {
  const texts = ['Broker-1', 'tls://ann:a@broker-1/', '10.0.0.1', 'fd00:0::1', 'nats://[fd00::1]']
  const hosts = ['broker-1', 'broker-1', '10.0.0.1', '[fd00::1]', '[fd00::1]']
  const spelled = await sdk.program().do('addresses.spell', { texts })
  assert.equal(
    spelled,
    hosts.map((host) => `${host}:4222`),
  )
})

topic.scenario(
  'an address is malformed, or begins with `ws://`',
  'the error `CONNECT_FAILED` says how to write it, even if other addresses are right',
  async (sdk) => {
    const { natsUrl } = await plainCluster()
    const { host } = new URL(natsUrl)
    await fails(sdk, { servers: `${natsUrl},ws://${host}` }, /is a WebSocket address: give/)
    await fails(sdk, { servers: `https://${host}` }, /begins with nats:\/\/ or tls:\/\//)
    for (const servers of ['127.0.0.1:port', '127.0.0.1:99999', `${host} ${host}`, 'nats://'])
      await fails(sdk, { servers }, /write host:port/)
    const message = await fails(sdk, { servers: `ann:sec,ret@${host}` }, /write "," as %2C/)
    assert.not.match(message, 'sec')
  },
)

topic.scenario('an option or a variable is empty', 'it counts as absent', async (sdk) => {
  const names = ['CLUSTER', 'NATS_CREDENTIALS', 'NATS_CA', 'FRAMEWORK_ID', 'FRAMEWORK_ROLE']
  const empty = Object.fromEntries(names.map((name) => [`MESETA_${name}`, '']))
  const env = { ...empty, MESETA_NATS_URL: (await plainCluster()).natsUrl }
  await subscribes(sdk, { env, servers: [], credentials: '', cluster: '' })
})

topic.scenario(
  "the cluster's name is malformed",
  'the error `CONNECT_FAILED` says what it may contain',
  async (sdk) => {
    const { servers } = await plainCluster()
    await fails(sdk, { servers, env: { MESETA_CLUSTER: 'a.b' } }, /1 to 64 letters.*not "a\.b"/)
  },
)

topic.scenario(
  'no broker answers at the start',
  'the error `CONNECT_FAILED` names the addresses, and never a password',
  async (sdk) => {
    const address = await deadAddress(sdk)
    const pattern = new RegExp(`^no NATS server answers at nats://${address} \\(.*\\): start one`)
    assert.not.match(
      await fails(sdk, { servers: `nats://ann:secret@${address}` }, pattern),
      'secret',
    )
  },
)

topic.scenario(
  'another kind of server has the port',
  'the error `CONNECT_FAILED` says so',
  async (sdk) => {
    const { port } = await listener(sdk, (socket) => socket.write('SSH-2.0-OpenSSH\r\n'))
    await fails(sdk, { servers: `127.0.0.1:${port}` }, /does not greet like a NATS server/)
  },
)

topic.scenario(
  'the broker has all the connections that it allows',
  'the error `CONNECT_FAILED` says so',
  async (sdk) => {
    const full = await broker(sdk, { config: 'max_connections: 1' })
    await masterAt(sdk, full)
    await fails(sdk, { servers: full.url }, /maximum connections exceeded\): raise the limit/i)
  },
)
