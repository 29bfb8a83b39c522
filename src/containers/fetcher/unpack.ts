/** Unpacks an archive into a directory. */
import { spawn } from 'node:child_process'
import { chmod, open, stat } from 'node:fs/promises'
import { basename, join } from 'node:path'
import { FetchError } from './error.ts'
import type { Archive } from './source.ts'

export async function unpack(kind: Archive, archive: string, directory: string): Promise<void> {
  try {
    await unpackers[kind](archive, directory)
  } catch (error) {
    throw new FetchError(`cannot unpack ${basename(archive)}: ${(error as Error).message}`)
  }
}

const unpackers: Record<Archive, (archive: string, directory: string) => Promise<void>> = {
  async tar(archive, directory) {
    const { mode } = await stat(directory)
    await run('tar', ['-xf', archive, '--no-same-owner'], directory)
    // An entry `./` would decide who may enter the sandbox.
    await chmod(directory, mode)
  },
  async zip(archive, directory) {
    const { unzip } = await import('./zip.ts')
    if (!(await unzip(archive, directory))) await run('unzip', ['-oq', archive], directory)
  },
  async gz(archive, directory) {
    const target = await open(join(directory, basename(archive).slice(0, -'.gz'.length)), 'w')
    await run('gzip', ['-dc', archive], directory, target.fd).finally(() => target.close())
  },
}

/** Without a locale, the tools would escape or mangle names that are not ASCII. */
const env = { PATH: '/usr/local/bin:/usr/bin:/bin', LC_ALL: 'C.UTF-8' }
const messageMax = 1000

function run(
  program: string,
  args: readonly string[],
  cwd: string,
  output?: number,
): Promise<void> {
  const missing = (name: string) => new Error(`${name} is not installed on this host`)
  return new Promise((resolve, reject) => {
    const child = spawn(program, args, { cwd, env, stdio: ['ignore', output ?? 'ignore', 'pipe'] })
    let said = ''
    child.stderr?.setEncoding('utf8').on('data', (text: string) => {
      // The error follows the warnings, of which archives from macOS cause one for each file.
      said = (said + text).replace(/^.*Ignoring unknown extended.*\n/gm, '').slice(-messageMax)
    })
    child.on('error', (error: NodeJS.ErrnoException) =>
      reject(error.code === 'ENOENT' ? missing(program) : error),
    )
    child.on('close', (status) => {
      const [, decompressor] = /(\w+): Cannot exec: No such file/.exec(said) ?? []
      if (status === 0) resolve()
      else if (decompressor !== undefined) reject(missing(decompressor))
      else reject(new Error(said.trim() || `${program} ended with status ${status}`))
    })
  })
}
