import { existsSync, readdirSync, readFileSync, statSync } from 'node:fs'
import { basename, dirname, join, relative, resolve } from 'node:path'
import { assert, suite } from '../support/suite.ts'

const test = suite('tidy')
const root = resolve(import.meta.dirname, '..', '..')

interface Source {
  readonly path: string
  readonly text: string
}

const sources = ['protocol', 'src', 'actors', 'test', 'benchmarks', 'examples'].flatMap(read)

function read(folder: string): Source[] {
  return readdirSync(join(root, folder), { recursive: true, encoding: 'utf8' })
    .map((name) => join(folder, name))
    .filter((path) => /\.(tsx?|mts|mjs)$/.test(path) && statSync(join(root, path)).isFile())
    .map((path) => ({ path, text: readFileSync(join(root, path), 'utf8') }))
}

/** Paths, relative to the project, of what a file imports of ours. */
function imports({ path, text }: Source): string[] {
  const specifiers = [...text.matchAll(/(?:from|import)\s*\(?['"](\.{1,2}\/[^'"]+)['"]/g)]
  return specifiers.map(([, specifier = '']) =>
    relative(root, resolve(root, dirname(path), specifier)),
  )
}

function below(...folders: string[]): Source[] {
  return sources.filter(({ path }) => folders.some((folder) => path.startsWith(`${folder}/`)))
}

function offenders(files: readonly Source[], pattern: RegExp): string[] {
  return files.filter(({ text }) => pattern.test(stripComments(text))).map(({ path }) => path)
}

function stripComments(text: string): string {
  return text.replace(/\/\*[\s\S]*?\*\//g, '').replace(/^\s*\/\/.*$/gm, '')
}

test('imports run one way: actors -> src -> protocol', () => {
  const allowed: Record<string, string[]> = {
    protocol: ['protocol'],
    src: ['src', 'protocol', 'package.json'],
    actors: ['actors', 'src', 'protocol'],
  }
  for (const [folder, targets] of Object.entries(allowed)) {
    for (const file of below(folder)) {
      for (const target of imports(file)) {
        assert.ok(targets.includes(target.split('/')[0] ?? ''), `${file.path} imports ${target}`)
      }
    }
  }
})

test('imports run downward inside src', () => {
  // From the bottom. A folder imports only those before it, and the single files in src.
  const layers =
    `base runtime adapters modules resources settings framework usage sandbox registry firewall containers
    names security workloads proxy testing bench ui terminal health cluster submit jobs backup engines host
    cli packages`.split(/\s+/)
  const folderOf = (path: string) => /^src\/([^/]+)\//.exec(path)?.[1]
  // The entry point `meseta/runtime` offers the runtime together with its adapters.
  for (const file of below('src').filter(({ path }) => path !== 'src/runtime/library.ts')) {
    const own = folderOf(file.path)
    if (own === undefined) continue
    assert.ok(layers.includes(own), `src/${own} has no place among the layers`)
    for (const target of imports(file)) {
      const isBelow = layers.indexOf(folderOf(target) ?? own) <= layers.indexOf(own)
      assert.ok(isBelow, `${file.path} imports ${target}`)
    }
  }
})

test('the single files in src are entry points, or say where the installation is', () => {
  assert.equal(
    sources.flatMap(({ path }) => /^src\/([^/]+)$/.exec(path)?.[1] ?? []).sort(),
    'build.mjs bundled.ts index.ts installed.ts setup.mjs version.ts'.split(' '),
  )
})

test('a component imports only the index of another', () => {
  for (const file of below('actors')) {
    const own = file.path.split('/')[1]
    for (const target of imports(file)) {
      const [top, component, ...rest] = target.split('/')
      if (top !== 'actors' || component === own) continue
      assert.is(rest.join('/'), 'index.ts', `${file.path} imports ${target}`)
    }
  }
})

test('a command imports no other command', () => {
  const commandOf = (path: string) => /^src\/cli\/commands\/([^/.]+)/.exec(path)?.[1]
  for (const file of below('src/cli').filter(({ path }) => path !== 'src/cli/program.ts')) {
    for (const target of imports(file).filter(commandOf))
      assert.is(commandOf(target), commandOf(file.path), `${file.path} imports ${target}`)
  }
})

test('examples import packages only, so that copies of them run elsewhere', () => {
  const apart = below('examples').filter((file) =>
    imports(file).some((target) => !target.startsWith('examples/')),
  )
  assert.equal(
    apart.map(({ path }) => path),
    [],
  )
})

test('every import leads to a file', () => {
  for (const file of sources) {
    for (const target of imports(file))
      assert.ok(existsSync(join(root, target)), `${file.path} imports ${target}`)
  }
})

test('actors and the runtime reach the world through ports only', () => {
  const files = below('actors', 'src/runtime', 'src/resources', 'src/framework', 'protocol').filter(
    // It declares the methods of a clock.
    ({ path }) => path !== 'src/runtime/ports.ts',
  )
  const forbidden =
    /\bDate\.now\(|\bnew Date\(\)|\bMath\.random\(|(?<![.\w])set(?:Timeout|Interval|Immediate)\(|\bperformance\.now\(|\brealTime\b|\bprocess\.(?:env|hrtime|nextTick)\b|from ['"](?:node:)?(?:fs|fs\/promises|net|http|child_process|dgram|os|worker_threads|timers)['"]/
  assert.equal(offenders(files, forbidden), [])
})

test('one file adapts the NATS client, and one measures it as it is', () => {
  const files = sources.filter(({ path }) => !/^(?:test|examples|benchmarks)\//.test(path))
  assert.equal(offenders(files, /from ['"]nats['"/]/).sort(), [
    'src/adapters/nats/nats-client.ts',
    'src/bench/bare-nats.ts',
  ])
})

test('files are named in kebab-case, and not after catch-alls', () => {
  for (const { path } of sources) {
    assert.match(
      basename(path),
      /^[a-z0-9]+(?:-[a-z0-9]+)*(?:\.test|\.d)?\.(?:tsx?|mts|mjs)$/,
      path,
    )
    assert.not.match(path, /\b(?:utils?|common|misc|helpers?)\b/, path)
  }
})

test('only modules that a node hosts have a default export', () => {
  const found = offenders(below('protocol', 'src', 'actors'), /^export default /m)
  for (const path of found) {
    assert.match(
      stripComments(readFileSync(join(root, path), 'utf8')),
      /export default nodeModule\(/,
      path,
    )
  }
})

test('variables are declared one by one, not through an array', () => {
  const packed = /\b(?:const|let) \[[^=\n]*,[^=\n]*\] = \[(?:[^\][\n.]|\.(?!\.\.))*\]$/m
  assert.equal(offenders(sources, packed), [])
})

test('no leftovers of unfinished work remain', () => {
  const files = sources.filter(({ path }) => basename(path) !== 'tidy.test.ts')
  assert.equal(offenders(files, /\b(?:test|suite)\.only\(/), [])
  assert.equal(
    files.filter(({ text }) => /\b(?:FIXME|TODO|XXX|HACK)\b/.test(text)).map(({ path }) => path),
    [],
  )
  const quiet = files.filter(({ path }) => /^(?:protocol|actors|src\/(?!cli\/|setup))/.test(path))
  assert.equal(offenders(quiet, /\bconsole\.log\(/), [])
})

test.run()
