/**
 * Compiles programs of the project into one file each, with their packages. Such a file loads in a
 * fraction of the time that a thousand small ones take.
 */
import { readFileSync } from 'node:fs'
import { dirname, join, relative, resolve } from 'node:path'
import { build } from 'esbuild'
import { includeJsonc, includePerl } from '../../src/packages/bundle.mjs'

const project = resolve(import.meta.dirname, '..', '..')

/** These have native code, or start files of their own. */
const external = ['classic-level', 'msgpackr-extract', 'pino', 'pino-pretty', 'esbuild']

/**
 * @param programs by path of the result below `directory`, without extension: the path of the source
 * in the project. Programs of the product look for each other below a `src`.
 * @param directory in the project, so that the results find the other packages
 * @param edit changes the text of a source, given its path in the project
 */
export async function bundle(
  programs: Readonly<Record<string, string>>,
  directory: string,
  edit = (_path: string, text: string) => text,
): Promise<void> {
  const load = ({ path }: { path: string }) => {
    const inProject = relative(project, path)
    const text = edit(inProject, readFileSync(path, 'utf8'))
    // Tests read files next to their sources.
    const contents = inProject.startsWith(join('test', '/'))
      ? text.replaceAll(/import\.meta\.dirname/g, () => JSON.stringify(dirname(path)))
      : text
    return { contents, loader: 'ts' as const }
  }
  await build({
    absWorkingDir: project,
    entryPoints: programs,
    outdir: directory,
    outExtension: { '.js': '.mjs' },
    bundle: true,
    platform: 'node',
    format: 'esm',
    external,
    // For the packages that are written in CommonJS.
    banner: {
      js: "const require = process.getBuiltinModule('module').createRequire(process.argv[1])",
    },
    plugins: [
      includePerl(project),
      includeJsonc(project),
      { name: 'sources', setup: ({ onLoad }) => onLoad({ filter: /\.ts$/ }, load) },
    ],
    logLevel: 'error',
  })
}
