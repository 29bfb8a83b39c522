import { readFileSync, writeFileSync } from 'node:fs'
import { join } from 'node:path'
import { GetFrameworks } from '../../../protocol/operator/index.ts'
import { ownIdentity } from '../../../src/adapters/nats/local-clusters.ts'
import * as assert from '../../support/assert.ts'
import { temporaryDirectory } from '../../support/temp.ts'
import { until } from '../../support/wait.ts'
import {
  broker,
  deadAddress,
  fails,
  forwardingTo,
  listener,
  masterAt,
  subscribes,
} from '../brokers.ts'
import { plainCluster, secureCluster, Topic } from '../scenario.ts'

export const topic = new Topic('Logins')

function fileWith(text: string): string {
  const file = join(temporaryDirectory('login'), 'ann.creds')
  writeFileSync(file, text)
  return file
}

/** An operator's credentials with other claims, which no broker accepts. */
async function altered(claims: object): Promise<string> {
  const text = readFileSync((await secureCluster()).login.credentialsFile!, 'utf8')
  return text.replace(/^([\w-]+)\.([\w-]+)\./m, (_, head, body) => {
    const all = { ...JSON.parse(Buffer.from(body, 'base64url').toString()), ...claims }
    return `${head}.${Buffer.from(JSON.stringify(all)).toString('base64url')}.`
  })
}

topic.scenario(
  'one address has `USER:PASSWORD@` or `TOKEN@`',
  'that login is for all brokers. Only `,` and `%` need an escape, as `%2C` and `%25`',
  async (sdk) => {
    const user = 'ann'
    const pass = 'a/b#c?d@e:f,g'
    const token = 'se/cret'
    const dead = await deadAddress(sdk)
    const withUser = await broker(sdk, {
      config: `authorization { user: ann, password: "${pass}" }`,
    })
    const withToken = await broker(sdk, { config: `authorization { token: "${token}" }` })
    await masterAt(sdk, withUser, { user, pass })
    await subscribes(sdk, { servers: `ann:${pass.replace(',', '%2C')}@${dead},${withUser.url}` })
    await masterAt(sdk, withToken, { token })
    await subscribes(sdk, { servers: `nats://${token}@127.0.0.1:${withToken.port}` })
  },
)

topic.scenario(
  'the broker refuses the first login',
  'the error `CONNECT_FAILED` has its reason',
  async (sdk) => {
    const { port } = await broker(sdk, { config: 'authorization { token: right }' })
    const servers = [await deadAddress(sdk), `wrong@127.0.0.1:${port}`]
    await fails(sdk, { servers }, /refused the connection \('?Authorization Violation'?\): check/)
  },
)

topic.scenario(
  'the broker belongs to your `meseta up`',
  'the program logs in with its token',
  async (sdk) => {
    const token = 'of-meseta-up'
    const own = await broker(sdk, { config: `authorization { token: "${token}" }` })
    await masterAt(sdk, own, { token })
    const record = { ...ownIdentity(), cluster: 'meseta', nats_url: own.url, token }
    const env = { MESETA_UP_RECORD: fileWith(JSON.stringify(record)) }
    await subscribes(sdk, { env, servers: `localhost:${own.port}` })
  },
)

topic.scenario(
  'the program gives `servers`',
  'it ignores the login and the TLS files in the environment, which are meant for other brokers',
  async (sdk) => {
    const env = { MESETA_NATS_CREDENTIALS: '/missing.creds', MESETA_NATS_CA: '/missing.pem' }
    await subscribes(sdk, { env, servers: (await plainCluster()).servers })
  },
)

topic.scenario(
  'the credentials file is missing, has no login, or has expired',
  'the error `CONNECT_FAILED` names the file',
  async (sdk) => {
    const { servers } = await secureCluster()
    for (const credentials of ['/missing/ann.creds', fileWith('nothing')])
      await fails(
        sdk,
        { servers, credentials },
        /^the credentials file .*ann\.creds cannot be used/,
      )
    const credentials = fileWith(await altered({ exp: 1 }))
    await fails(sdk, { servers, credentials }, /^the credentials in .*ann\.creds have expired/)
  },
)

topic.scenario("the credentials file has Windows' line endings", 'it is accepted', async (sdk) => {
  const { servers, login } = await secureCluster()
  const text = readFileSync(login.credentialsFile!, 'utf8')
  await subscribes(sdk, { servers, credentials: fileWith(text.trim().replaceAll('\n', '\r\n')) })
})

topic.scenario(
  'the credentials file is replaced',
  'the next login uses the new one. While the file is unusable, it uses the former one',
  async (sdk) => {
    const { natsUrl, login } = await secureCluster()
    const proxy = await listener(sdk, forwardingTo(natsUrl))
    const valid = readFileSync(login.credentialsFile!, 'utf8')
    const credentials = fileWith(valid)
    const program = await subscribes(sdk, { servers: `127.0.0.1:${proxy.port}`, credentials })
    writeFileSync(credentials, '')
    await sdk.together(proxy.hangUp)
    await program.next('subscribed')
    writeFileSync(credentials, await altered({ name: 'another' }))
    await sdk.together(proxy.hangUp)
    await until(() => /authorization violation/i.test(program.log), { what: 'the refusal' })
    writeFileSync(credentials, valid)
    await program.next('subscribed')
  },
)

topic.scenario(
  "the login is a team member's",
  'the error `DENIED` says to use `meseta framework run`',
  async (sdk) => {
    // This broker takes any login, so the tag needs no valid signature.
    const text = await altered({ name: 'ann', nats: { tags: ['member'] } })
    const credentials = fileWith(text.replace(/-----BEGIN CERTIFICATE.*/s, ''))
    const start = { servers: (await plainCluster()).servers, credentials }
    for (const id of [{}, { id: 'mine' }])
      await fails(sdk, { ...start, ...id }, /^the member ann .*meseta framework run/, 'DENIED')
  },
)

topic.scenario(
  'the login is that of a service or of `meseta framework run`, and the program gives another id',
  "the error `DENIED` names the login's id",
  async (sdk) => {
    const text = await altered({ name: 'task:lab:ann' })
    const credentials = fileWith(text.replace(/-----BEGIN CERTIFICATE.*/s, ''))
    const id = `issued-${sdk.language}`
    const { servers } = await plainCluster()
    const start = { servers, credentials, env: { MESETA_FRAMEWORK_ID: id } }
    const cause = new RegExp(`only for the framework ${id}, not for mine`)
    await fails(sdk, { ...start, id: 'mine' }, cause, 'DENIED')
  },
)

topic.scenario(
  'the login may not call the master, or is for another cluster',
  'the framework ends with `DENIED`',
  async (sdk) => {
    const users = '[{ user: ann, password: a, permissions: { publish: { deny: "meseta.>" } } }]'
    const { port } = await broker(sdk, { config: `authorization { users: ${users} }` })
    await fails(sdk, { servers: `ann:a@127.0.0.1:${port}` }, /meseta\.framework/, 'DENIED')
    const others =
      '[{ user: ann, password: a, permissions: { subscribe: ["other.>", "_INBOX.>"] } }]'
    const other = await broker(sdk, { config: `authorization { users: ${others} }` })
    await fails(sdk, { servers: `ann:a@127.0.0.1:${other.port}` }, /meseta/, 'DENIED')
  },
)

topic.scenario(
  'the program runs as a service, or under `meseta framework run`',
  'its id and its role come from the environment, unless it gives its own and its login allows that',
  async (sdk) => {
    const { natsUrl, client } = await plainCluster()
    const id = `from-${sdk.language}`
    const own = `own-${sdk.language}`
    const env = { MESETA_NATS_URL: natsUrl, MESETA_FRAMEWORK_ID: id, MESETA_FRAMEWORK_ROLE: 'lab' }
    const roleOf = async (wanted: string) => {
      const { frameworks } = (await client.master(GetFrameworks)).get_frameworks
      const infos = frameworks.map(({ framework_info }) => framework_info)
      return infos.find((info) => info.id?.value === wanted)?.role
    }
    await subscribes(sdk, { env })
    assert.is(await roleOf(id), 'lab')
    await subscribes(sdk, { env, id: own })
    assert.is(await roleOf(own), 'lab')
    await subscribes(sdk, { env, role: 'shop' })
    assert.is(await roleOf(id), 'shop')
  },
)

topic.scenario(
  "the framework's id has a dot or a space",
  'the framework ends with `INVALID_MESSAGE`',
  async (sdk) => {
    const { servers } = await plainCluster()
    for (const id of ['a.b', 'a b'])
      await fails(sdk, { servers, id }, /must not contain/, 'INVALID_MESSAGE')
  },
)

topic.scenario(
  'a framework starts with the id of one that was removed',
  'with `reuseId` it is a new framework, and without it ends with `FRAMEWORK_REMOVED`. The option is on in Python, and in JavaScript if the login chooses the id',
  async (sdk) => {
    const start = { servers: (await plainCluster()).servers, id: `again-${sdk.language}` }
    const reusing = (is: boolean) => ({ javascript: { reuseId: is }, python: { reuse_id: is } })
    await subscribes(sdk, start)
    await fails(sdk, { ...start, ...reusing(false) }, /has been removed/, 'FRAMEWORK_REMOVED')
    await subscribes(sdk, { ...start, ...reusing(true) })
  },
)
