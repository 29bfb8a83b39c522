/**
 * Compiles the project, unless the result is newer than the sources.
 *
 * node src/build.mjs                 dist/: the contents of the package
 * node src/build.mjs --development   build/: the same code, with its tests and benchmarks
 *
 * The code is bundled, because a command that reads a thousand small files takes a second to start.
 * Code shared by several entry points is in files of its own, so that a program and the node that
 * hosts it have one instance of everything. Packages are not bundled, except TypeBox and
 * `@exodus/bytes`, which have most of those files, and `jsonc-parser`. The command also gets bundles
 * of its own; see `bundle.mjs`.
 */
import './base/require-node.mjs'
import { spawnSync } from 'node:child_process'
import {
  copyFileSync,
  cpSync,
  existsSync,
  readdirSync,
  readFileSync,
  rmSync,
  statSync,
  utimesSync,
  writeFileSync,
} from 'node:fs'
import { basename, dirname, join, relative, resolve } from 'node:path'
import { fileURLToPath, pathToFileURL } from 'node:url'
import { bundleCommand, includeJsonc, includePerl, keepOnDemand } from './packages/bundle.mjs'
import { copyElk } from './packages/elk.mjs'

const root = resolve(import.meta.dirname, '..')
const forDevelopment = process.argv.includes('--development')
const out = join(root, forDevelopment ? 'build' : 'dist')
const drivers = forDevelopment ? ['benchmarks', 'test'] : []
const sources = ['src', 'actors', 'protocol', ...drivers]
const stamp = join(out, '.built')
const components = ['agent', 'authority', 'gateway', 'master', 'proxy', 'scheduler', 'state'].map(
  (name) => `actors/${name}/index`,
)

if (existsSync(join(root, 'node_modules', 'typescript'))) {
  if (!isFresh()) await build()
} else {
  say('not built, because the development dependencies are missing; "npm ci" installs them')
  // `npm ci --omit=dev` in a clone also runs this, and must not fail.
  if (process.env.npm_lifecycle_event !== 'prepare') process.exitCode = 1
}

function isFresh() {
  const builtMs = statSync(stamp, { throwIfNoEntry: false })?.mtimeMs ?? 0
  const settings = ['package.json', 'package-lock.json', 'tsconfig.json', 'tsconfig.build.json']
  const inputs = [...settings, ...sources].map((path) => join(root, path))
  return [...inputs, ...sources.flatMap((folder) => below(join(root, folder)))].every(
    (path) => statSync(path).mtimeMs < builtMs,
  )
}

async function build() {
  say('building')
  const begun = new Date()
  rmSync(stamp, { force: true })
  const written = await bundle()
  if (!forDevelopment) declareTypes()
  // Leftovers of an earlier build: code that nothing loads, and types without sources.
  for (const path of below(out)) {
    const source = relative(out, path).replace(/\.d\.ts$/, '.ts')
    const isType = source.endsWith('.ts') && existsSync(join(root, source))
    if (!written.has(path) && !isType && !basename(path).startsWith('.')) rmSync(path)
  }
  writeFileSync(stamp, '')
  // Changes made during the build may be missing from it.
  utimesSync(stamp, begun, begun)
}

/** Writes the code and resolves with the paths of its files. */
async function bundle() {
  const esbuild = await import('esbuild')
  const define = { BUILD_TIME: String(buildTime()) }
  const common = {
    absWorkingDir: root,
    outbase: '.',
    outdir: out,
    bundle: true,
    format: 'esm',
    platform: 'node',
    target: 'node26',
    define,
    packages: 'external',
    sourcemap: true,
    sourcesContent: false,
    metafile: true,
    logLevel: 'warning',
  }
  const results = await Promise.all([
    esbuild.build({
      ...common,
      entryPoints: entryPoints(),
      splitting: true,
      // Below `src`, where `src/installed.ts` expects it.
      chunkNames: 'src/chunks/[hash]',
      plugins: [
        { name: 'packages', setup: bundlePackages },
        { name: 'tests', setup: keepPlaceOfTests },
        includePerl(root),
        includeJsonc(root),
        // Several entry points share its importers, so those are in chunks.
        keepOnDemand('.'),
      ],
    }),
    // In one file, because each further module would delay every command.
    esbuild.build({
      ...common,
      entryPoints: ['src/cli/main.ts'],
      // An old Node must parse it, to say that it is too old.
      target: 'es2022',
      plugins: [{ name: 'command-line', setup: importCommandLine }],
    }),
  ])
  const licenses = [
    ['typebox', 'typebox/license'],
    ['exodus-bytes', '@exodus/bytes/LICENSE'],
    ['jsonc-parser', 'jsonc-parser/LICENSE.md'],
  ].map(([name, path]) => {
    const license = join(out, 'src', 'chunks', `${name}.license`)
    copyFileSync(join(root, 'node_modules', path), license)
    return license
  })
  const onDemand = join(out, 'src', 'chunks', 'on-demand.cjs')
  copyFileSync(join(root, 'src', 'adapters', 'on-demand.cjs'), onDemand)
  const written = results.flatMap(outputsOf)
  const directory = join(out, 'src', 'cli', 'bundles')
  const command = await bundleCommand(esbuild, { root, directory, components, define })
  return new Set([
    ...licenses,
    onDemand,
    ...written,
    ...command,
    ...copyOtherLanguages(),
    ...(await bundlePages(esbuild)),
  ])
}

/**
 * `meseta spark` compiles the Scala against the user's Spark, and pip installs the Python package.
 * Returns the paths of the copies.
 */
function copyOtherLanguages() {
  const isShipped = /\.scala$|^python\/(?:LICENSE|pyproject\.toml|meseta\/(?:\w+\.py|py\.typed))$/
  const folder = join(root, 'src')
  const files = below(folder).filter((path) => isShipped.test(relative(folder, path)))
  return files.map((path) => {
    const copy = join(out, relative(root, path))
    cpSync(path, copy)
    return copy
  })
}

/**
 * Seconds since the Unix epoch, for src/version.ts. Two builds of one commit are equal, so its time counts, or the
 * time from https://reproducible-builds.org/specs/source-date-epoch/.
 */
function buildTime() {
  const { SOURCE_DATE_EPOCH: given = '' } = process.env
  if (/^\d+$/.test(given)) return Number(given)
  // An unpacked archive may lie in a repository of something else.
  if (existsSync(join(root, '.git'))) {
    const git = spawnSync('git', ['log', '-1', '--format=%ct'], { cwd: root, encoding: 'utf8' })
    if (git.status === 0 && /^\d+\n$/.test(git.stdout)) return Number(git.stdout)
  }
  return Math.floor(Date.now() / 1000)
}

/** The web pages: one script and one style sheet that include everything they need, and the terminal, loaded on demand. */
async function bundlePages(esbuild) {
  const folder = join('src', 'ui')
  const terminal = {
    entryPoints: [join(folder, 'terminal', 'xterm.mjs')],
    format: 'esm',
    inject: [join(folder, 'terminal', 'document.mjs')],
    define: { document: 'documentWithinPolicy', 'window.document': 'documentWithinPolicy' },
  }
  // Somebody who updates a clone may not have installed what is new.
  const hasTerminal = existsSync(join(root, 'node_modules', '@xterm', 'addon-fit'))
  if (!hasTerminal) say('the web pages are built without their terminal; "npm ci" installs it')
  const bundles = [
    {
      entryPoints: [join(folder, 'app.tsx')],
      format: 'iife',
      tsconfig: join(folder, 'tsconfig.json'),
    },
    ...(hasTerminal ? [terminal] : []),
  ]
  const results = await Promise.all(
    bundles.map((options) =>
      esbuild.build({
        absWorkingDir: root,
        outdir: join(out, folder),
        bundle: true,
        minify: true,
        platform: 'browser',
        target: 'es2024',
        metafile: true,
        logLevel: 'warning',
        ...options,
      }),
    ),
  )
  const licenses = [
    ['hono', join('hono', 'LICENSE')],
    ...(hasTerminal ? [['xterm', join('@xterm', 'xterm', 'LICENSE')]] : []),
  ].map(([name, path]) => {
    const license = join(out, folder, `${name}.license`)
    copyFileSync(join(root, 'node_modules', path), license)
    return license
  })
  return [...licenses, ...copyElk(root, join(out, folder)), ...results.flatMap(outputsOf)]
}

function outputsOf({ metafile }) {
  return Object.keys(metafile.outputs).map((path) => join(root, path))
}

/** Files that are started, or imported by name. */
function entryPoints() {
  const { exports } = JSON.parse(readFileSync(join(root, 'package.json'), 'utf8'))
  const offered = Object.values(exports).map((entry) => entry.default)
  return [
    ...offered.filter(Boolean).map((path) => path.replace(/^(\.\/)?dist\/(.*)\.js$/, '$2.ts')),
    ...components.map((component) => `${component}.ts`),
    'src/cli/command-line.ts',
    'src/cli/load.ts',
    'src/containers/fetcher/main.ts',
    'src/containers/images/main.ts',
    'src/containers/volumes/main.ts',
    'src/containers/volumes/sent-files-main.ts',
    'src/framework/executor/session-main.ts',
    'src/modules/shared-packages.ts',
    'src/modules/worker-main.ts',
    'src/names/main.ts',
    'src/bench/peer-main.ts',
    'src/bench/publisher-main.ts',
    'src/cli/commands/bench/runs.ts',
    'actors/entities/operator/index.ts',
    'actors/daemon/index.ts',
    'actors/gateway/v1/protobuf/index.ts',
    'actors/simulated-agents/index.ts',
    'actors/bench-entities/index.ts',
    'src/adapters/processes/launcher-main.ts',
    ...drivers
      .flatMap((folder) => below(join(root, folder)))
      .filter((path) => /[\\/]benchmarks[\\/].*\.ts$|\.test\.ts$/.test(path) || isProgram(path)),
  ]
}

/** Whether tests start the file as a program. */
function isProgram(path) {
  const names = [
    'main',
    'agent-node',
    'authority-program',
    'chaos-framework',
    'commit-loop',
    'linked-node',
    'network-trial',
    'shared-process',
  ]
  if (path === join(root, 'test', 'run.ts')) return true
  return path.startsWith(join(root, 'test')) && names.includes(basename(path, '.ts'))
}

/**
 * Tests and the generator of `docs` read files next to their sources, and start programs from
 * there.
 */
function keepPlaceOfTests({ onLoad, esbuild }) {
  onLoad({ filter: /[\\/](test|docs)[\\/].*\.ts$/ }, async ({ path }) => {
    // The checkout itself may lie below a folder with such a name.
    if (!/^(test|docs)[\\/]/.test(relative(root, path))) return undefined
    const text = readFileSync(path, 'utf8')
    if (!text.includes('import.meta.')) return { contents: text, loader: 'ts' }
    // `define` leaves strings alone, in which tests keep the programs of users.
    const define = {
      'import.meta.dirname': JSON.stringify(dirname(path)),
      'import.meta.filename': JSON.stringify(path),
      'import.meta.url': JSON.stringify(pathToFileURL(path).href),
    }
    const options = { loader: 'ts', define, sourcemap: 'inline', sourcefile: basename(path) }
    return { contents: (await esbuild.transform(text, options)).code, loader: 'js' }
  })
}

function importCommandLine({ onResolve }) {
  onResolve({ filter: /^\.\/command-line\.ts$/ }, () => ({
    path: './command-line.js',
    external: true,
  }))
}

function bundlePackages({ onResolve }) {
  // The registry of formats stays in the package, because programs add formats for their own
  // messages.
  onResolve({ filter: /^typebox\/format$|\/format\/index\.mjs$/ }, () => ({
    path: 'typebox/format',
    external: true,
  }))
  onResolve({ filter: /^(typebox|@exodus\/bytes)(\/|$)/ }, ({ path }) => ({
    path: fileURLToPath(import.meta.resolve(path)),
  }))
}

function declareTypes() {
  const compiler = join(root, 'node_modules', 'typescript', 'bin', 'tsc')
  const { status } = spawnSync(process.execPath, [compiler, '-p', 'tsconfig.build.json'], {
    cwd: root,
    stdio: ['ignore', 2, 2],
  })
  if (status !== 0) throw new Error('the types do not check')
}

/** All files below a folder. */
function below(folder) {
  return readdirSync(folder, { recursive: true, withFileTypes: true })
    .filter((entry) => entry.isFile())
    .map((entry) => join(entry.parentPath, entry.name))
}

function say(text) {
  process.stderr.write(`meseta: ${text}\n`)
}
