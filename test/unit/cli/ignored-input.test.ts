/** A command that ignores a part of its input says so on standard error, before it needs a cluster. */
import { writeFileSync } from 'node:fs'
import { join } from 'node:path'
import { encodeBackup } from '../../../src/backup/file.ts'
import { freePort } from '../../../src/host/up/occupied.ts'
import { runHere } from '../../support/meseta.ts'
import { assert, suite } from '../../support/suite.ts'
import { temporaryDirectory } from '../../support/temp.ts'

const test = suite('ignored input')
const folder = temporaryDirectory('ignored')
const noBroker = { MESETA_NATS_URL: `nats://127.0.0.1:${await freePort()}` }

function file(name: string, content: object): string {
  writeFileSync(join(folder, name), JSON.stringify(content))
  return join(folder, name)
}

async function warningsOf(line: string, env: NodeJS.ProcessEnv = {}): Promise<string> {
  const { stderr } = await runHere(line.split(' '), { ...noBroker, ...env })
  return (stderr.match(/^warning: .*/gm) ?? []).join('\n')
}

const service = { web: { command: 'true' } }
const job = { invoices: { command: 'true' }, report: { command: 'true' } }
const app = file('app.json', { id: '/web', cmd: 'true' })
const backup = join(folder, 'backup')
writeFileSync(backup, encodeBackup({ cluster: 'shop', saved: '2030-01-01T00:00:00Z', parts: [] }))

const peers = join(folder, 'peers.mjs')
const options = { type: 'object', properties: { peers: { type: 'array', default: [] } } }
const failing = "children() { throw new Error('enough') }"
writeFileSync(
  peers,
  `export default { name: 'p', summary: '', options: ${JSON.stringify(options)}, ${failing} }`,
)

/** Each command ends at once, for lack of a broker or for a mistake in its line. */
const cases: Readonly<Record<string, RegExp>> = {
  [`service update ${file('both.json', { service, job })}`]:
    /leaves out the jobs invoices and report.*apply -f/,
  [`service import ${app} ${file('other.json', { tasks: [] })}`]: /other.json is ignored/,
  'status --interval-ms 500': /--interval-ms is ignored without --watch/,
  'job run --zone Europe/Berlin x -- true': /--zone is ignored without --schedule/,
  'job run --replace X x -- true': /--replace is ignored without --each/,
  [`store ls --folder ${folder}/none --node n`]: /--node is ignored with --folder/,
  'top --once --refresh-ms 500': /--refresh-ms is ignored with --once/,
  [`join meseta1.x host1 --proxy --dir ${folder}`]:
    /host1, --proxy are ignored with the token of a login/,
  'spark submit --supervise missing.jar': /--supervise is ignored without --deploy-mode cluster/,
  'run --health-retries 5': /--health-retries is ignored without --health/,
  [`start ${peers} --peers a,b`]: /--peers takes a value with commas as one item/,
  'job run x -- cat caf\uFFFD': /an argument is not UTF-8/,
  'run -o json': /--output is ignored without --plan/,
  [`run --shell --file ${folder}/none`]: /--shell is ignored with --file/,
  'job run --print-id -o json x -- true': /--output is ignored with --print-id/,
  'entity ls --limit 3': /--limit is ignored without a type/,
  'task ls --agent a --agent b': /--agent takes one value, so all but the last are ignored/,
  [`store ls --folder ${folder}/none --cluster c`]: /--cluster is ignored with --folder/,
  [`backup extract --document ${folder}/none db 2`]: /the index is ignored with --document/,
  [`security token --file ${folder}/none --revoke --read-only --ttl 1d ann`]:
    /--read-only, --ttl are ignored with --revoke/,
  [`host adopt --no-start ${folder}/none`]: /--no-start is ignored with paths/,
  [`host adopt --no-start --foreground --dir ${folder}`]: /--foreground is ignored with --no-start/,
  [`init --passphrase-file p --proxy-listen bad --dir ${folder}`]:
    /--passphrase-file is ignored without --from-backup/,
  [`up --nats ${noBroker.MESETA_NATS_URL} --port 1 --brokers 3 --cluster a.b*`]:
    /--brokers, --port are ignored with --nats/,
  [`init --from-backup ${backup} --cluster other --peers p --dir ${folder}`]:
    /--cluster is ignored because the backup is of shop/,
  [`security replace-keys --timeout 1m --dir ${folder}/none`]:
    /--timeout is ignored because this host is not a server/,
  'up --nats-ca ca.pem --cluster a.b*': /--nats-ca is ignored without --nats/,
  [`start agent --watch --work-dir ${folder} --cgroups-pids-max 9`]:
    /--cgroups-pids-max is ignored without --isolation cgroups\/pids/,
  'start gateway --watch --nats-fallback': /--nats-fallback is ignored without --no-nats-discovery/,
}

for (const [line, warning] of Object.entries(cases))
  test(`${line.replaceAll(folder, '.')} warns`, async () =>
    assert.match(await warningsOf(line), warning))

test('there is no warning for input that counts, or for a setting that was not typed', async () => {
  assert.is(await warningsOf(`service update ${file('web.json', { service })}`), '')
  assert.is(await warningsOf('job run --zone UTC --schedule @daily x -- true'), '')
  assert.is(await warningsOf('run -e A=1 -e B=2 --cpus 1 --cpus 1'), '')
  const agent = `start agent --watch --work-dir ${folder} --cgroups-pids-max 9`
  assert.is(await warningsOf(`${agent} --isolation cgroups/mem,cgroups/pids`), '')
  assert.is(await warningsOf('status', { MESETA_INTERVAL_MS: '500' }), '')
})

test.run()
