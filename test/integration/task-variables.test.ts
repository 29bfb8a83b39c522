/** The variables that a task gets, which must reach only the task. */
import { execFile } from 'node:child_process'
import { existsSync, readFileSync, writeFileSync } from 'node:fs'
import { join, resolve } from 'node:path'
import { promisify } from 'node:util'
import { userEnvironment } from '../support/cluster.ts'
import { ContainerLab } from '../support/container-lab.ts'
import { dockerArchive } from '../support/image.ts'
import { imagesProblem } from '../support/needs.ts'
import { assert, suite } from '../support/suite.ts'
import { temporaryDirectory } from '../support/temp.ts'

const test = suite('variables of tasks')
const slow = { timeoutMs: 120_000 }
const withImages = test.skipIf(imagesProblem())

let lab: ContainerLab
let count = 0
test.before(async () => {
  lab = await ContainerLab.start()
})
test.after(() => lab.stop())

async function run(value: string, env: Record<string, string> = {}, container: object = {}) {
  const variables = Object.entries(env).map(([name, value]) => ({ name, value }))
  const command = { value, environment: { variables } }
  const more = { command, container: { type: 'MESOS' as const, ...container } }
  const task = await lab.run(`t${++count}`, '', more)
  assert.is((await task.ended()).state, 'TASK_FINISHED')
  const said = ['stdout', 'stderr'].map((name) => readFileSync(join(task.sandbox, name), 'utf8'))
  return { said: said.join(''), sandbox: task.sandbox }
}

test('a task has a UTF-8 locale, unless it sets one', slow, async () => {
  assert.is((await run('locale charmap')).said, 'UTF-8\n')
  assert.is((await run('echo $LANG', { LANG: 'C' })).said, 'C\n')
})

withImages("a task with an image has only the image's locale", slow, async () => {
  const inImage = async (...Env: string[]) => {
    const image = { type: 'DOCKER', docker: { name: dockerArchive({ Env }) } }
    return (await run('echo $LANG', {}, { mesos: { image } })).said
  }
  assert.is(await inImage(), '\n')
  assert.is(await inImage('LANG=de_DE.UTF-8'), 'de_DE.UTF-8\n')
})

test('the program that holds the input of a task ignores its variables', slow, async () => {
  const env = { PERL5OPT: '-MMissing', LC_ALL: 'xx_XX.UTF-8' }
  const { said } = await run('echo $PERL5OPT $LC_ALL; env | grep ^MESETA_; true', env, {
    stdin: true,
  })
  assert.is(said, '-MMissing xx_XX.UTF-8\n')
})

test("a container's own limit for output replaces the agent's", slow, async () => {
  const isRotated = async (output_max: number) =>
    existsSync(join((await run('seq 50000', {}, { output_max })).sandbox, 'stdout.1'))
  lab.outputBytesMax = 1e6
  assert.ok(await isRotated(0.1))
  lab.outputBytesMax = 1e5
  assert.not.ok(await isRotated(0))
})

test('the file of --env-file does not configure the command', slow, async () => {
  const main = resolve(import.meta.dirname, '../../dist/src/cli/main.js')
  const cwd = temporaryDirectory('env-file')
  const compose =
    'services:\n  web:\n    image: /images/web.tar\n    environment: [NODE_OPTIONS, MESETA_CONFIG]\n'
  writeFileSync(join(cwd, 'compose.yaml'), compose)
  const imported = async (variable: string, ...[program, ...first]: string[]) => {
    writeFileSync(join(cwd, 'app.env'), `${variable}\n`)
    const args = [...first, 'service', 'import', '--env-file', 'app.env', 'compose.yaml']
    const { MESETA_CONFIG: _, ...env } = userEnvironment()
    return (await promisify(execFile)(program, args, { cwd, env })).stdout
  }
  assert.match(await imported('NODE_OPTIONS=--require ./tracing.js', main), './tracing.js')
  assert.match(await imported('MESETA_CONFIG=/no/such', process.execPath, main), '/no/such')
})

test.run()
