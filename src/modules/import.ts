/** Imports a user's module into the command that hosts it. */
import { realpathSync } from 'node:fs'
import { pathToFileURL } from 'node:url'
import { importFile, importModule } from '../bundled.ts'
import { bundleModule } from './bundle.ts'
import { hasCompiler, sharePackages } from './shared-packages.ts'
import { survey } from './survey.ts'
import { ANY_TYPESCRIPT, esbuild, isFile } from './typescript.ts'

/** Node refuses these imports before it runs any code, while a bundler takes them. The survey does not look into packages. */
const REFUSED_IMPORT =
  /^ERR_(?:MODULE_NOT_FOUND|UNSUPPORTED_DIR_IMPORT|UNKNOWN_FILE_EXTENSION|IMPORT_\w+_MISSING)|Named export .* not found|does not provide an export named/

export async function importUserModule(file: string): Promise<unknown> {
  const isTypeScript = ANY_TYPESCRIPT.test(file)
  if (isTypeScript || isFile(`${file}.map`)) process.setSourceMapsEnabled(true)
  if (!isTypeScript || hasCompiler) {
    sharePackages()
    return importFile(file)
  }
  const entry = realpathSync(file)
  const { needsBundle, files } = await survey(entry, 'project').finally(esbuild().stop)
  const bundle = () => bundleModule(entry, 'project').finally(esbuild().stop)
  const importFiles = () => {
    sharePackages(new Map([...files].map(([path, code]) => [pathToFileURL(path).href, code])))
    return importFile(entry)
  }
  const importBundle = ({ code }: { readonly code: string }) => {
    const url = `${pathToFileURL(entry)}?bundle`
    sharePackages(new Map([[url, code]]))
    return importModule(url)
  }
  // The bundler may fail on a file that the module never loads. Otherwise its error says more than Node's.
  if (needsBundle)
    return bundle().then(importBundle, (error) => importFiles().catch(() => Promise.reject(error)))
  return importFiles().catch(async (error: NodeJS.ErrnoException | undefined) => {
    if (!REFUSED_IMPORT.test(`${error?.code} ${error?.message}`)) throw error
    return importBundle(await bundle())
  })
}
