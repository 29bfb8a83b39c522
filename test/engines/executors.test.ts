/** The executors of both SDKs in a team's framework, and in an image. */
import { execFile, execFileSync } from 'node:child_process'
import { cpSync, globSync, realpathSync } from 'node:fs'
import { dirname, join, resolve } from 'node:path'
import { promisify } from 'node:util'
import {
  endScenario,
  endShared,
  runScenario,
  secureCluster,
  variablesFor,
} from '../sdk/scenario.ts'
import { mesetaCommand, userEnvironment } from '../support/cluster.ts'
import { layerOf } from '../support/debian-images.ts'
import { dockerArchive } from '../support/image.ts'
import { meseta } from '../support/meseta.ts'
import { imagesProblem, programProblem, rootProblem } from '../support/needs.ts'
import { python, pythonCommand, pythonPackage } from '../support/python.ts'
import { freePorts, patientCommands, Server } from '../support/servers.ts'
import { assert, suite } from '../support/suite.ts'
import { temporaryDirectory } from '../support/temp.ts'

const test = suite('executors in teams and in images')
const asRoot = test.skipIf(rootProblem() ?? programProblem(python))
const withImages = test.skipIf(imagesProblem() ?? programProblem(python))
const slow = { timeoutMs: 400_000 }
const root = resolve(import.meta.dirname, '..', '..')

test.after(endScenario)
test.after(endShared)

asRoot("a member runs the manual's examples with no further rights", slow, async () => {
  const server = new Server('one', await freePorts())
  try {
    await server.start('init')
    await server.run('team add lab')
    const line = await server.run('team member add lab ann')
    const home = temporaryDirectory('ann')
    assert.is((await meseta([...line.split(' ').slice(1), '--dir', home])).code, 0)
    const env = { ...userEnvironment(), ...patientCommands, MESETA_CONFIG: `${home}/config.toml` }
    const starts = { py: pythonCommand(), mts: [process.execPath] }
    for (const [ending, start] of Object.entries(starts)) {
      const program = join(root, 'examples', `model-framework.${ending}`)
      const args = [...mesetaCommand(), 'framework', 'run', ending, '--', ...start, program]
      const { stdout } = await promisify(execFile)(process.execPath, args, { env, timeout: 90_000 })
      assert.match(stdout, /^bad food and awful wine \{ ?'?score'?: -3 ?\}$/m, stdout)
    }
  } finally {
    await server.stop()
  }
})

/** Like one that has run `npm install` in its working directory, and `pip install`. */
function imageWithSdks(): string {
  const node = realpathSync(process.execPath)
  const interpreter = realpathSync(python)
  const [library] = globSync(join(dirname(interpreter), '..', 'lib', 'python3.*'))
  const extensions = globSync(join(library!, 'lib-dynload', '_{ssl,hashlib,ctypes}.*.so'))
  const zlib = globSync(join(library!, 'lib-dynload', '{zlib,binascii}.*.so'))
  const layer = layerOf([node, interpreter, '/bin/ln', ...extensions, ...zlib])
  const filter = (path: string) =>
    !/\/(test|__pycache__|site-packages|config-.*)$|\.map$/.test(path)
  const copy = (from: string, to: string) =>
    cpSync(from, join(layer, to), { recursive: true, filter })
  copy(library!, library!)
  for (const each of globSync(join(dirname(python), '../lib/*/site-packages/*')))
    if (!/mypy|ruff|\/pip/.test(each)) copy(each, join('site', each.split('/').at(-1)!))
  copy(join(pythonPackage, 'meseta'), 'site/meseta')
  for (const name of ['package.json', 'dist/src', 'dist/protocol'])
    copy(join(root, name), join('app/node_modules/meseta', name))
  const listed = execFileSync('npm', ['ls', '--omit=dev', '--all', '--parseable'], { cwd: root })
  for (const path of String(listed).trim().split('\n').slice(1))
    copy(realpathSync(path), join('app', path.slice(path.indexOf('node_modules'))))
  const Env = [`PATH=${dirname(node)}:${dirname(interpreter)}:/bin`, 'PYTHONPATH=/site']
  execFileSync('ln', ['-sf', interpreter, join(layer, dirname(interpreter), 'python3')])
  return dockerArchive({ Env, WorkingDir: '/app' }, layer)
}

withImages('an executor runs on the SDK in its image', slow, async () => {
  const image = { type: 'DOCKER', docker: { name: imageWithSdks() } }
  const container = { type: 'MESOS', mesos: { image } }
  await runScenario({
    when: 'an executor has an image',
    outcome: 'its tasks have results',
    async body(sdk) {
      const program = sdk.program()
      const name = sdk.language === 'python' ? 'model-executor.py' : 'model-executor.mts'
      await program.do('executors.define', { program: join(root, 'examples', name), container })
      await program.start({ env: variablesFor(await secureCluster()) })
      await program.next('subscribed')
      await program.do('executors.launch', { tasks: [{ id: 'one', input: 'a great day' }] })
      let status = await program.next('update', {}, 200_000)
      while (/STAGING|STARTING|RUNNING/.test(status.state)) status = await program.next('update')
      const errors = await program.do('files.read', { task: 'one', path: 'stderr' }).catch(String)
      assert.equal(status.result, { score: 2 }, `${status.message}\n${errors}`)
    },
  })
})

test.run()
