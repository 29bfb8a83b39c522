/** System calls that Node lacks, by programs of the host. */
import { spawnSync } from 'node:child_process'
import { existsSync } from 'node:fs'
import { aclsProgram } from '../../base/perl-programs.ts'

const env = { LC_ALL: 'C', PATH: '/usr/sbin:/usr/bin:/sbin:/bin' }

function run(program: string, args: readonly string[], stdin?: number): string {
  const { status, error, stdout, stderr } = spawnSync(program, args, {
    env,
    stdio: [stdin ?? 'ignore', 'pipe', 'pipe'],
    encoding: 'utf8',
    maxBuffer: 2 ** 28,
  })
  if (status !== 0) throw new Error(`${program}: ${error?.message ?? stderr.trim()}`)
  return stdout
}

export function syncFileSystem(path: string): void {
  run('sync', ['-f', path])
}

/** The room that a tree takes on its disk. Files may vanish meanwhile, so errors do not count. */
export function usedBytes(path: string): number {
  const { stdout } = spawnSync('du', ['-sxk', '--', path], { env, encoding: 'utf8' })
  return (Number.parseInt(stdout, 10) || 0) * 1024
}

/** The file system shares the blocks if it can. `setpriv` ends the copy if this process is killed. */
export function copyTree(from: string, to: string): void {
  const args = ['-a', '--reflink=auto', '--one-file-system', '--', from, to]
  if (existsSync('/usr/bin/setpriv')) run('setpriv', ['--pdeathsig', 'KILL', 'cp', ...args])
  else run('cp', args)
}

/** A pipe or a device. */
export function makeNode(path: string, type: 'p' | 'c' | 'b', numbers: readonly number[]): void {
  run('mknod', [path, type, ...numbers.map(String)])
}

const lgetxattr: Partial<Record<string, number>> = { x64: 192, arm64: 9 }

/** The bits of modes that only an ACL keeps from some users, by `DEVICE INODE`. None if the host cannot tell. */
export function rightsDeniedByAcls(directory: string): Array<[file: string, bits: number]> {
  const call = lgetxattr[process.arch]
  if (call === undefined || !existsSync('/usr/bin/perl')) return []
  const lines = run('perl', ['-e', aclsProgram, String(call), directory]).matchAll(/(.+):(.+)/g)
  return Array.from(lines, ([, file = '', bits]) => [file, Number(bits)])
}

/** 3 is SEEK_DATA, 4 is SEEK_HOLE, and ENXIO (6) means that no data follows. */
const seek = `
  for (my $at = 0; defined($at = sysseek(STDIN, $at, 3)); ) {
    print $at + 0, " ", ($at = sysseek(STDIN, $at, 4) // exit 1) + 0, "\\n";
  }
  exit($! == 6 ? 0 : 1)`

/** The parts of an open file that are not holes. Undefined if the host cannot tell. */
export function dataRanges(descriptor: number): number[][] | undefined {
  try {
    const lines = run('perl', ['-e', seek], descriptor).split('\n').slice(0, -1)
    return lines.map((line) => line.split(' ').map(Number))
  } catch {
    return undefined
  }
}
