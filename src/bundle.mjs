/**
 * Builds the command a second time, for a quick start: a bundle holds all commands with the packages that they
 * import, and a cache beside it holds their compiled code. `cli/load.ts` loads both.
 */
import { execFile } from 'node:child_process'
import { readdirSync, readFileSync, rmSync, writeFileSync } from 'node:fs'
import { join } from 'node:path'
import { pathToFileURL } from 'node:url'
import { promisify } from 'node:util'

/**
 * Resolves with the paths of the files that it wrote.
 * @param directory a folder beside `load.js`
 * @param components modules that `meseta start` hosts, such as `actors/agent/index`
 */
export async function bundleCommand(esbuild, options) {
  const { root, directory } = options
  // V8 compares only the length of the source, so it might accept a stale cache.
  rmSync(directory, { recursive: true, force: true })
  const inputs = await Promise.all([
    bundle(esbuild, 'commands', { ...options, components: [] }),
    bundle(esbuild, 'nodes', options),
  ])
  writeFileSync(join(directory, 'license'), licensesOf(root, inputs.flat()))
  return readdirSync(directory).map((name) => join(directory, name))
}

/** Resolves with the paths of the sources. */
async function bundle(esbuild, name, { root, directory, components, define }) {
  const source = (path) => `'./${path}.ts'`
  const entry = [
    `import { installedFile } from ${source('src/installed')}`,
    `export * from ${source('src/cli/command-line')}`,
    ...components.map(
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
    target: 'node20.19',
    // Modules are strict.
    banner: { js: `(function (module, require, BUNDLE) { 'use strict';` },
    footer: { js: '})' },
    define: { ...define, 'import.meta.url': 'BUNDLE.url' },
    supported: { 'dynamic-import': false },
    // They load native code from their folders.
    external: ['classic-level', 'msgpackr-extract'],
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
  await compile(directory, name)
  return Object.keys(metafile.inputs)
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

/** V8 compiles a function at its first call, so the cache is taken after everything has been loaded. */
async function compile(directory, name) {
  const program = `
    import { writeFileSync } from 'node:fs'
    const [directory, name] = [new URL(process.argv[1]), process.argv[2]]
    const { cacheName, loadBundle } = await import(new URL('../load.js', directory))
    const { script, program, components } = loadBundle(directory, name)
    const catalog = JSON.stringify(await program.catalog())
    if (name === 'commands') writeFileSync(new URL('catalog.json', directory), catalog)
    for (const load of components.values()) await load()
    await program.runCommandLine(['status', '--help'], JSON.parse(catalog))
    writeFileSync(new URL(cacheName(name), directory), script.createCachedData())`
  // The cache is valid only under the V8 flags that it was made with.
  const { NODE_OPTIONS, ...env } = process.env
  // With a fixed seed, two builds of one commit are equal.
  const args = [
    '--random-seed=1',
    '--input-type=module',
    '--eval',
    program,
    `${pathToFileURL(directory)}/`,
    name,
  ]
  await promisify(execFile)(process.execPath, args, { env })
}
