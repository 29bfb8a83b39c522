/** Runs a program of the host for its output. */
import { spawn } from 'node:child_process'
import { open } from 'node:fs/promises'

/** @param input an open file that the program sees as /dev/fd/3 */
export async function run(
  program: string,
  args: readonly string[],
  input?: number,
): Promise<string> {
  return (await bytesOf(program, args, input)).toString()
}

/** Writes the output to a new file that only this user can read. */
export async function runInto(
  path: string,
  program: string,
  args: readonly string[],
  input?: number,
): Promise<void> {
  const file = await open(path, 'w', 0o600)
  await bytesOf(program, args, input, file.fd).finally(() => file.close())
}

export function bytesOf(
  program: string,
  args: readonly string[],
  input?: number,
  output?: number,
): Promise<Buffer> {
  return new Promise((resolve, reject) => {
    const child = spawn(program, args, {
      env: { ...process.env, LC_ALL: 'C', PATH: '/usr/sbin:/usr/bin:/sbin:/bin' },
      stdio: ['ignore', output ?? 'pipe', 'pipe', input ?? 'ignore'],
    })
    const [out, err]: [Buffer[], Buffer[]] = [[], []]
    child.stdout?.on('data', (data: Buffer) => out.push(data))
    child.stderr?.on('data', (data: Buffer) => err.push(data))
    child.on('error', reject)
    child.on('close', (status) => {
      if (status === 0) resolve(Buffer.concat(out))
      else reject(new Error(`${program}: ${Buffer.concat(err).toString().trim().slice(-1000)}`))
    })
  })
}
