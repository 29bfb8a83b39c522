/** The package as people install it: the command anywhere, the library in a project of theirs. */
import { execFile } from 'node:child_process'
import { existsSync, mkdirSync, readFileSync, writeFileSync } from 'node:fs'
import { join, resolve } from 'node:path'
import { promisify } from 'node:util'
import { assert, suite } from '../support/suite.ts'
import { temporaryDirectory } from '../support/temp.ts'

const test = suite('package')
const run = promisify(execFile)
const root = resolve(import.meta.dirname, '..', '..')
const slow = { timeoutMs: 400_000 }

interface Packed {
  readonly file: string
  readonly paths: readonly string[]
}

let packed: Promise<Packed> | undefined

/** Packs the project once for all tests. */
function pack(): Promise<Packed> {
  packed ??= (async () => {
    const directory = temporaryDirectory('packed')
    const args = ['pack', '--json', '--pack-destination', directory]
    const { stdout } = await run('npm', args, { cwd: root })
    const [{ filename, files }] = JSON.parse(stdout.slice(stdout.indexOf('[')))
    const paths = files.map(({ path }: { path: string }) => path)
    return { file: join(directory, filename), paths }
  })()
  return packed
}

test(
  'the package holds the license, the examples and every linked page, but no build or test tools',
  slow,
  async () => {
    const { paths } = await pack()
    const held = new Set(paths)
    for (const path of [
      'LICENSE',
      'README.md',
      'dist/src/cli/main.js',
      'examples/hello-framework.mts',
    ])
      assert.ok(held.has(path), path)
    assert.equal(
      paths.filter((path) =>
        /^(test|src|actors|protocol|dist\/(benchmarks|test))\/|\.mjs\.map$/.test(path),
      ),
      [],
    )
    for (const page of paths.filter((path) => path.endsWith('.md'))) {
      const text = readFileSync(join(root, page), 'utf8')
      for (const [, target = ''] of text.matchAll(/\]\(([^)#]+)(?:#[^)]*)?\)/g)) {
        const linked = join(page, '..', target)
        // The maps of the source are for contributors, who have a clone.
        const isMap = /^(actors|protocol|src)\/(.*\/)?README\.md$/.test(linked)
        if (!/^https?:/.test(target) && !isMap) assert.ok(held.has(linked), `${page}: ${target}`)
      }
    }
  },
)

test('installed globally, the command works from any folder', slow, async () => {
  const { file } = await pack()
  const directory = temporaryDirectory('global')
  const prefix = join(directory, 'prefix')
  await run('npm', ['install', '--global', '--prefix', prefix, '--loglevel=error', file], {
    cwd: directory,
  })
  const meseta = join(prefix, 'bin', 'meseta')
  const { version } = JSON.parse(readFileSync(join(root, 'package.json'), 'utf8'))
  const { stdout } = await run(meseta, ['version'], { cwd: directory })
  assert.is(stdout, `meseta ${version} (node ${process.version})\n`)
  const up = await run(meseta, ['up', '--demo', '--once'], { cwd: directory })
  assert.match(up.stdout, /12 of 12 tasks finished, on 3 agents/)
})

test.leaveRestToRelease()

test(
  "a module in a user's project shares the runtime with its node, and has the types of entities",
  slow,
  async () => {
    const { file } = await pack()
    const project = join(temporaryDirectory('project'), 'app')
    mkdirSync(project)
    writeFileSync(join(project, 'package.json'), '{"type":"module"}')
    await run('npm', ['install', '--loglevel=error', file], { cwd: project })
    assert.ok(existsSync(join(project, 'node_modules', '.bin', 'meseta')))
    const program = `
    import * as all from 'meseta'
    import * as runtime from 'meseta/runtime'
    import * as framework from 'meseta/framework'
    import { message } from 'meseta/protocol'
    import { state } from 'meseta/state'
    import { log } from 'meseta/log'
    const same = all.startNode === runtime.startNode && all.Driver === framework.Driver
    console.log(same, typeof message, state.name, typeof log)`
    const { stdout } = await run(process.execPath, ['--input-type=module', '-e', program], {
      cwd: project,
    })
    assert.is(stdout, 'true function state function\n')

    const typed = readFileSync(join(root, 'test', 'types', 'entities.ts'), 'utf8')
      .replace("'../../actors/entities/index.ts'", "'meseta/entities'")
      .replace("'../../protocol/library.ts'", "'meseta/protocol'")
      .replace("'../../src/runtime/library.ts'", "'meseta/runtime'")
      .replace("'../../src/runtime/xstate.ts'", "'meseta/xstate'")
    writeFileSync(join(project, 'typed.ts'), typed)
    const types = ['--typeRoots', join(root, 'node_modules', '@types'), '--types', 'node']
    const flags = ['--strict', '--skipLibCheck', '--module', 'nodenext', ...types]
    const tsc = join(root, 'node_modules', '.bin', 'tsc')
    await run(tsc, [...flags, 'typed.ts'], { cwd: project }).catch(({ stdout }) =>
      assert.unreachable(stdout),
    )
    await run(process.execPath, ['typed.js'], { cwd: project })
  },
)

test.run()
