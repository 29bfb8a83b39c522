/** What a test host has besides Debian. `MESETA_TEST_HOSTS=workstation` chooses that for all tests. */
import { execFile } from 'node:child_process'
import { join } from 'node:path'
import { promisify } from 'node:util'
import { installNewestBroker } from '../newest-broker.ts'
import { temporaryDirectory } from '../temp.ts'

const execute = promisify(execFile)
const names = ['plain', 'workstation'] as const
export type ProfileName = (typeof names)[number]

export interface Profile {
  readonly locale: string
  /** The last arguments of `workstation.sh`. */
  readonly workstation?: readonly [packages: string, broker: string]
}

let workstation: Promise<Profile> | undefined

export async function profileOf(name = process.env.MESETA_TEST_HOSTS || 'plain'): Promise<Profile> {
  if (name === 'plain') return { locale: 'C.UTF-8' }
  if (name !== 'workstation') throw new Error(`test hosts are ${names.join(' or ')}, not ${name}`)
  workstation ??= prepareWorkstation()
  return workstation
}

/** The packages are only unpacked on the hosts, so this machine gets no firewall and no resolver. */
async function prepareWorkstation(): Promise<Profile> {
  const packages = temporaryDirectory('workstation')
  await Promise.all([
    execute('apt-get', ['download', 'ufw', 'systemd-resolved'], { cwd: packages }),
    execute('localedef', ['-i', 'de_DE', '-f', 'UTF-8', join(packages, 'de_DE.utf8')]),
  ])
  return { locale: 'de_DE.UTF-8', workstation: [packages, installNewestBroker()] }
}
