/** A command that ignores a part of its input says so on standard error, before it needs a cluster. */
import { writeFileSync } from 'node:fs'
import { join } from 'node:path'
import { freePort } from '../../../src/host/up/occupied.ts'
import { meseta } from '../../support/meseta.ts'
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
  const { stderr } = await meseta(line.split(' '), { ...noBroker, ...env })
  return (stderr.match(/^warning: .*/gm) ?? []).join('\n')
}

const service = { web: { command: 'true' } }
const job = { invoices: { command: 'true' }, report: { command: 'true' } }
const app = file('app.json', { id: '/web', cmd: 'true' })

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
}

for (const [line, warning] of Object.entries(cases))
  test(`${line.replaceAll(folder, '.')} warns`, async () =>
    assert.match(await warningsOf(line), warning))

test('there is no warning for input that counts, or for a setting that was not typed', async () => {
  assert.is(await warningsOf(`service update ${file('web.json', { service })}`), '')
  assert.is(await warningsOf('job run --zone UTC --schedule @daily x -- true'), '')
  assert.is(await warningsOf('status', { MESETA_INTERVAL_MS: '500' }), '')
})

test.run()
