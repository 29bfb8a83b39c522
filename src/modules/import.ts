/** Imports a user's module into the command that hosts it. */
import { readFileSync, realpathSync } from 'node:fs'
import { pathToFileURL } from 'node:url'
import { importFile, importModule } from '../bundled.ts'
import { bundleModule, isBundle } from './bundle.ts'
import { warnOfLateImports } from './import-order.ts'
import { hasCompiler, sharePackages } from './shared-packages.ts'
import { survey } from './survey.ts'
import { warnOfSettings } from './tsconfig.ts'
import { ANY_TYPESCRIPT, esbuild, isFile } from './typescript.ts'
import { loadWorkersAsModules } from './workers.ts'

/** Node refuses these imports before it runs any code, while a bundler takes them. The survey does not look into packages. */
const REFUSED_IMPORT =
  /^ERR_(?:MODULE_NOT_FOUND|UNSUPPORTED_DIR_IMPORT|UNKNOWN_FILE_EXTENSION|IMPORT_\w+_MISSING)|Named export .* not found|does not provide an export named/

export async function importUserModule(file: string): Promise<unknown> {
  const isTypeScript = ANY_TYPESCRIPT.test(file)
  if (isTypeScript || isFile(`${file}.map`)) process.setSourceMapsEnabled(true)
  if (!hasCompiler) loadWorkersAsModules()
  if (!isTypeScript || hasCompiler) {
    sharePackages()
    return importFile(file)
  }
  const entry = realpathSync(file)
  const source = readFileSync(entry, 'utf8')
  // On an agent, the bundle of a worker has the name of its source.
  if (isBundle(source)) return importBundle(entry, source)
  const { needsBundle, files } = await survey(entry, 'project')
    .then((found) => withWarnings(found, found.files))
    .finally(esbuild().stop)
  const bundle = () =>
    bundleModule(entry, 'project')
      .then((made) => withWarnings(made, made.inputs))
      .finally(esbuild().stop)
  const importFiles = () => {
    warnOfSettings([...files.keys()].filter((path) => ANY_TYPESCRIPT.test(path)))
    sharePackages(new Map([...files].map(([path, file]) => [pathToFileURL(path).href, file.code])))
    return importFile(entry)
  }
  // The bundler may fail on a file that the module never loads. Otherwise its error says more than Node's.
  if (needsBundle)
    return bundle().then(
      ({ code }) => importBundle(entry, code),
      (error) => importFiles().catch(() => Promise.reject(error)),
    )
  return importFiles().catch(async (error: NodeJS.ErrnoException | undefined) => {
    if (!REFUSED_IMPORT.test(`${error?.code} ${error?.message}`)) throw error
    return importBundle(entry, (await bundle()).code)
  })
}

async function withWarnings<T>(result: T, files: ReadonlyMap<string, unknown>): Promise<T> {
  await warnOfLateImports(files.keys())
  return result
}

function importBundle(entry: string, code: string): Promise<unknown> {
  const url = `${pathToFileURL(entry)}?bundle`
  sharePackages(new Map([[url, code]]))
  return importModule(url)
}
