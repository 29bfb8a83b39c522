/** Runs a program of the host for its output. */
import { spawn } from 'node:child_process'
import { open } from 'node:fs/promises'

export const systemPath = '/usr/local/sbin:/usr/local/bin:/usr/sbin:/usr/bin:/sbin:/bin'

interface Options {
  readonly env?: Readonly<Record<string, string>>
  /** An open file that the program reads as its standard input, and can open again by name. */
  readonly stdin?: number
  /** Kills the program, which then fails with the signal's reason. */
  readonly signal?: AbortSignal
}

export async function run(
  program: string,
  args: readonly string[],
  options: Options = {},
): Promise<string> {
  return (await bytesOf(program, args, options)).toString()
}

/** Writes the output to a new file that only this user can read. */
export async function runInto(
  path: string,
  program: string,
  args: readonly string[],
  options: Options,
): Promise<void> {
  const file = await open(path, 'w', 0o600)
  await bytesOf(program, args, options, file.fd).finally(() => file.close())
}

export function bytesOf(
  program: string,
  args: readonly string[],
  { stdin, signal, env }: Options,
  stdout?: number,
): Promise<Buffer> {
  return new Promise((resolve, reject) => {
    const child = spawn(program, args, {
      env: { ...process.env, LC_ALL: 'C', PATH: systemPath, ...env },
      stdio: [stdin ?? 'ignore', stdout ?? 'pipe', 'pipe'],
      killSignal: 'SIGKILL',
      signal,
    })
    const out: Buffer[] = []
    const err: Buffer[] = []
    child.stdout?.on('data', (data: Buffer) => out.push(data))
    child.stderr?.on('data', (data: Buffer) => err.push(data))
    child.on('error', (error) => reject(signal?.reason ?? error))
    child.on('close', (status) => {
      if (status === 0) resolve(Buffer.concat(out))
      else reject(new Error(`${program}: ${Buffer.concat(err).toString().trim().slice(-1000)}`))
    })
  })
}
