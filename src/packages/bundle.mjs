/**
 * Builds the command a second time, for a quick start: a bundle holds the code with the packages that it imports, and
 * a cache beside it holds the compiled code. `cli/load.ts` chooses a bundle and loads both.
 *
 * A process keeps its whole bundle in memory. So each kind that runs for long has one with only what it needs. So
 * has `status`, which scripts poll.
 */
import { execFile } from 'node:child_process'
import { readdirSync, readFileSync, rmSync, writeFileSync } from 'node:fs'
import { basename, dirname, join } from 'node:path'
import { pathToFileURL } from 'node:url'
import { promisify } from 'node:util'

/**
 * Resolves with the paths of the files that it wrote.
 * @param directory a folder beside `load.js`
 * @param components modules that `meseta start` hosts, such as `actors/agent/index`
 */
export async function bundleCommand(esbuild, options) {
  const { root, directory, components } = options
  // V8 compares only the length of the source, so it might accept a stale cache.
  rmSync(directory, { recursive: true, force: true })
  const bundles = [
    // `init` and `join` run the daemon themselves with --foreground.
    { name: 'commands', hosted: ['actors/daemon/index'] },
    { name: 'command-daemon', command: 'daemon', hosted: ['actors/daemon/index'] },
    ...['up', 'status'].map((command) => ({ name: `command-${command}`, command })),
    { name: 'command-entity', command: 'entity', hosted: ['actors/entities/operator/index'] },
    ...components.map((component) => ({
      name: `module-${basename(dirname(component))}`,
      command: 'start',
      hosted: [component],
    })),
    {
      name: 'modules',
      command: 'start',
      hosted: components.filter((path) => /master|gateway|scheduler/.test(path)),
    },
  ]
  const inputs = await Promise.all(bundles.map((each) => bundle(esbuild, each, options)))
  await inNode(writeCatalog, directory, 'commands')
  await writeCaches(directory)
  writeFileSync(join(directory, 'license'), licensesOf(root, inputs.flat()))
  startThroughShell(join(directory, '..', 'main.js'))
  return readdirSync(directory).map((name) => join(directory, name))
}

/** V8 accepts a cache only from its own version, so a package needs those of the Node that it contains. */
export async function writeCaches(directory, node = process.execPath) {
  const names = readdirSync(directory).flatMap((file) => /^(.+)\.js$/.exec(file)?.[1] ?? [])
  // Most commands need what `status` needs. Their own code is compiled sooner than a cache of everything is read.
  const commandOf = (name) =>
    name.startsWith('module') ? 'start' : (/^command-(.+)/.exec(name)?.[1] ?? 'status')
  await Promise.all(names.map((name) => inNode(writeCache, directory, name, commandOf(name), node)))
}

/**
 * Makes the program a shell script too. Without `--`, Node would take the command's `--env-file` for
 * its own, and the `env` of BusyBox cannot pass an argument.
 */
function startThroughShell(path) {
  const start = `#!/bin/sh\n':' //; exec node -- "$0" "$@"`
  writeFileSync(
    path,
    readFileSync(path, 'utf8').replace(/^#!.*/, () => start),
  )
}

/** Resolves with the paths of the sources. */
async function bundle(esbuild, { name, command, hosted = [] }, { root, directory, define }) {
  const source = (path) => `'./${path}.ts'`
  const entry = [
    `import { installedFile } from ${source('src/installed')}`,
    `export * from ${source('src/cli/command-line')}`,
    ...hosted.map(
      (path) => `BUNDLE.components.set(installedFile('${path}'), () => import(${source(path)}))`,
    ),
  ]
  const outfile = join(directory, `${name}.js`)
  const { metafile } = await esbuild.build({
    absWorkingDir: root,
    stdin: { contents: entry.join('\n'), resolveDir: root },
    outfile,
    bundle: true,
    format: 'cjs',
    platform: 'node',
    target: 'node26',
    // Modules are strict.
    banner: { js: `(function (module, require, BUNDLE) { 'use strict';` },
    footer: { js: '})' },
    define: { ...define, 'import.meta.url': 'BUNDLE.url' },
    supported: { 'dynamic-import': false },
    // They load native code from their folders.
    external: ['classic-level', 'msgpackr-extract'],
    plugins: [
      includePerl(root),
      includeJsonc(root),
      keepOnDemand('../../chunks'),
      ...(command === undefined ? [] : [onlyCommand(command)]),
    ],
    legalComments: 'none',
    // Every process reads the whole file and keeps it. Names stay, for stack traces.
    minifyWhitespace: true,
    minifySyntax: true,
    lineLimit: 200,
    metafile: true,
    logLevel: 'warning',
  })
  // esbuild leaves regular expressions and comments as they are.
  const escaped = (letter) => `\\u${letter.charCodeAt(0).toString(16).padStart(4, '0')}`
  writeFileSync(outfile, readFileSync(outfile, 'utf8').replaceAll(/[\x80-\uffff]/g, escaped))
  return Object.keys(metafile.inputs)
}

/** Puts the programs in Perl into the code, so a running node keeps its own through an upgrade. */
export function includePerl(root) {
  const setup = ({ onLoad }) =>
    onLoad({ filter: /[\\/]base[\\/]perl-programs\.ts$/ }, ({ path }) => ({
      contents: readFileSync(path, 'utf8').replaceAll(/textOf\('(.+)'\)/g, (_, file) =>
        JSON.stringify(readFileSync(join(root, file), 'utf8')),
      ),
      loader: 'ts',
    }))
  return { name: 'perl', setup }
}

/** Puts in the ES modules of `jsonc-parser`. No bundler can follow its main file, so a user's would fail too. */
export function includeJsonc(root) {
  const path = join(root, 'node_modules', 'jsonc-parser', 'lib', 'esm', 'main.js')
  const setup = ({ onResolve }) => onResolve({ filter: /^jsonc-parser$/ }, () => ({ path }))
  return { name: 'jsonc', setup }
}

/** Imports `on-demand.cjs` from its copy, in a folder that is relative to the output. */
export function keepOnDemand(folder) {
  const setup = ({ onResolve }) =>
    onResolve({ filter: /\/on-demand\.cjs$/ }, () => ({
      path: `${folder}/on-demand.cjs`,
      external: true,
    }))
  return { name: 'on-demand', setup }
}

/** Leaves out the other commands that `cli/program.ts` lists. */
function onlyCommand(command) {
  const setup = ({ onResolve }) =>
    onResolve({ filter: /^\.\/commands\// }, ({ path, importer }) => {
      const isOther = basename(importer) === 'program.ts' && path.split(/[./]/)[3] !== command
      return isOther ? { external: true } : undefined
    })
  return { name: 'only-command', setup }
}

function licensesOf(root, inputs) {
  const folders = inputs.flatMap(
    (path) => /^.*node_modules\/(@[^/]+\/)?[^/]+/.exec(path)?.[0] ?? [],
  )
  const texts = [...new Set(folders)].sort().map((folder) => {
    const read = (name) => readFileSync(join(root, folder, name), 'utf8')
    const { name, version, license } = JSON.parse(read('package.json'))
    const files = readdirSync(join(root, folder)).filter((each) =>
      /^(licen[cs]e|notice)/i.test(each),
    )
    return [`${name} ${version} (${license})`, ...files.map(read)].join('\n\n')
  })
  return texts.join(`\n${'-'.repeat(80)}\n`)
}

const writeCatalog = `
  writeFileSync(new URL('catalog.json', directory), JSON.stringify(await program.catalog()))`

/** V8 compiles a function at its first call, so the cache is taken after the code has been used. */
const writeCache = `
  if (name !== 'commands') for (const load of components.values()) await load()
  const run = (...args) => program.runCommandLine([command, ...args], readCatalog(directory))
  await run('--help')
  // It reads its options, and refuses this one before it connects.
  if (command === 'status') await run('--config', '/dev/null', '--cluster', 'not a name')
  writeFileSync(new URL(cacheName(name), directory), script.createCachedData())`

/** Runs statements in a new process that has loaded a bundle. */
async function inNode(statements, directory, name, command = '', node = process.execPath) {
  const program = `
    import { writeFileSync } from 'node:fs'
    const [directory, name, command] = [new URL(process.argv[1]), ...process.argv.slice(2)]
    const { cacheName, loadBundle, readCatalog } = await import(new URL('../load.js', directory))
    const { script, program, components } = loadBundle(directory, name)
    ${statements}`
  // The cache is valid only under the V8 flags that it was made with, and no setting must affect it.
  const env = Object.fromEntries(
    Object.entries(process.env).filter(([key]) => !/^(NODE_OPTIONS|MESETA_)/.test(key)),
  )
  // With a fixed seed, two builds of one commit are equal.
  const flags = ['--random-seed=1', '--input-type=module', '--eval', program]
  const args = [...flags, `${pathToFileURL(directory)}/`, name, command]
  await promisify(execFile)(node, args, { env })
}
