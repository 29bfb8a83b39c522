/** One project under `meseta start` and on a cluster. */
import { join } from 'node:path'
import { meseta, RunningUp } from '../support/meseta.ts'
import {
  type Files,
  needyPackagesFrom,
  needyReport,
  project,
  usesNeedyPackages,
} from '../support/project.ts'
import { assert, suite } from '../support/suite.ts'
import { until } from '../support/wait.ts'

const test = suite('a project on a laptop and on a cluster')
const slow = { timeoutMs: 400_000 }
let up: RunningUp

test.before(async () => {
  up = await new RunningUp(['--agents', '1', '--resources', 'cpus:4;mem:4096']).ready()
})

test.after(async () => {
  up.child.kill('SIGTERM')
  await up.ended
})

/** Each part of its report depends on one rule of tsc. */
const compiled: Files = {
  'package.json': '{}',
  'tsconfig.json': '{ "compilerOptions": { "target": "ES2020", "verbatimModuleSyntax": true } }',
  'src/price.ts': `class Model { constructor(fields: object) { Object.assign(this, fields) } }
    export class Price extends Model { cents!: number }`,
  'src/effect.ts': `Object.assign(globalThis, { effect: 'kept' })\nexport type Effect = string`,
  'src/greet.cjs': `exports.__esModule = true\nexports.default = () => 'hello'`,
  'src/work.ts': `import { parentPort, workerData } from 'node:worker_threads'
    import { Price } from 'DOT/price'
    parentPort!.postMessage(new Price({ cents: workerData }).cents)`,
  'src/report.ts': `import { once } from 'node:events'
    import { Worker } from 'node:worker_threads'
    import { type Effect } from 'DOT/effect'
    import greet from 'DOT/greet.cjs'
    import { Price } from 'DOT/price.js'
    const worker = new Worker(new URL('./work.js', import.meta.url), { workerData: 7 })
    const [worked] = await once(worker, 'message')
    const effect: Effect = (globalThis as any).effect
    export const report = [new Price({ cents: 900 }).cents, effect, greet(), worked].join(' ')`,
}
const compiledReport = '900 kept hello 7'

const moduleWith = (code: string, text: string) => `
  import { nodeModule, Type } from 'meseta/runtime'
  import { report } from 'DOT/report'
  ${code}
  console.log('report: ' + ${text})
  export default nodeModule({ name: 'shop', summary: 'Sells.', options: Type.Object({}), children: () => [] })`

async function assertBothReport(name: string, files: Files, expected: string): Promise<void> {
  const document = `[service.${name}]\nmodule = "./src/shop.ts"\nmem = "512MB"`
  const root = project({ ...compiled, ...files, 'shop.toml': document })
  const reportIn = ({ stdout }: { stdout: string }) => /report: (.*)/.exec(stdout)?.[1]
  const started = await meseta(['start', join(root, 'src/shop.ts'), '--help'])
  assert.is(reportIn(started), expected, started.stderr)
  const applied = await up.begin('apply', '-f', join(root, 'shop.toml')).ended
  assert.is(applied.code, 0, applied.stderr)
  assert.not.match(applied.stderr, 'warning')
  const logs = async () => reportIn(await up.run('service', 'logs', name))
  await until(logs, { what: `the report of ${name}`, timeoutMs: 200_000 })
  assert.is(await logs(), expected)
  assert.match((await up.begin('plan', '-f', join(root, 'shop.toml')).ended).stdout, 'stays')
}

test('files that are sent as they are give the same result in both places', slow, () =>
  assertBothReport('plain', { 'src/shop.ts': moduleWith('', 'report') }, compiledReport),
)

test('so do bundles, with packages that need their files', slow, () =>
  assertBothReport(
    'bundled',
    {
      ...needyPackagesFrom('pnpm'),
      'src/unit.json': '1',
      'src/work.ts': `import unit from 'DOT/unit.json'\n${compiled['src/work.ts']}\nexport default unit`,
      'src/shop.ts': moduleWith(
        `import unit from 'DOT/unit.json'\n${usesNeedyPackages}`,
        `[report, needs, unit].join(' ')`,
      ),
    },
    `${compiledReport} ${needyReport} 1`,
  ),
)

test.run()
