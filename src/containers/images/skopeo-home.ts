/**
 * A home for skopeo that has only the given logins. For a registry that its `--authfile` lacks, skopeo looks in
 * the home and the runtime directory of its user, and asks the helpers that `registries.conf`
 * names. Every team could then use what an administrator once typed into `sudo docker login`.
 */
import { existsSync, statSync } from 'node:fs'
import { cp, mkdir, writeFile } from 'node:fs/promises'
import { homedir } from 'node:os'
import { join } from 'node:path'
import type { Logins } from './logins.ts'
import { systemPath } from './run.ts'

const settings = '.config/containers'
/** Mirrors, the policy for signatures, and authorities. Not `auth.json`, or a client's certificate. */
const harmless = /\/policy\.json$|\.(conf|yaml|crt)$/

/** Returns the variables for skopeo, and the file with its logins. */
export async function makeSkopeoHome(home: string, { auths, credHelpers }: Logins) {
  const programs = join(home, 'bin')
  const dropIns = join(home, settings, 'registries.conf.d')
  for (const folder of [programs, dropIns]) await mkdir(folder, { recursive: true, mode: 0o700 })
  await cp(join(homedir(), settings), join(home, settings), {
    recursive: true,
    dereference: true,
    filter: (path) => existsSync(path) && (harmless.test(path) || statSync(path).isDirectory()),
  })
  // The last file in the order of names wins.
  await writeFile(join(dropIns, '~meseta.conf'), 'credential-helpers = ["containers-auth.json"]\n')
  // The helpers that the given file names for mirrors need their own settings.
  const script = `#!/bin/sh\nunset HOME XDG_RUNTIME_DIR\nPATH=${systemPath}\nexec "\${0##*/}" "$@"\n`
  for (const name of Object.values(credHelpers).filter((each) => /^[\w.-]+$/.test(each)))
    await writeFile(join(programs, `docker-credential-${name}`), script, { mode: 0o700 })
  const authFile = join(home, 'auth.json')
  await writeFile(authFile, JSON.stringify({ auths, credHelpers }), { mode: 0o600 })
  return { env: { HOME: home, XDG_RUNTIME_DIR: home, PATH: `${programs}:${systemPath}` }, authFile }
}
