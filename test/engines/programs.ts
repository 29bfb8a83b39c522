/** The real programs that the engine tests run. */
import { execFileSync } from 'node:child_process'
import { join } from 'node:path'

/** Not in `/opt`, where the tests put engines on their hosts as a user would. */
export function prefixOf(name: string): string {
  return join('/usr/local/lib/meseta-engines', name)
}

/** Installs a program of `programs/` if it is missing or its lists have changed, and returns its folder. */
export function program(name: string): string {
  const install = [process.execPath, '--import', 'tsx', join(import.meta.dirname, 'install.ts')]
  // Test files run side by side, and may need the same program.
  execFileSync('flock', [join('/run/lock', `meseta-engine-${name}`), ...install, name], {
    cwd: import.meta.dirname,
    stdio: ['ignore', 2, 2],
  })
  return prefixOf(name)
}
