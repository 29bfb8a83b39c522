/**
 * Removes what all agents of a machine share, and make again when they need it. actors/containers/host
 * has the code that makes it. Whatever is still in use stays.
 */
import { existsSync, readdirSync, readFileSync, rmdirSync, rmSync, statSync } from 'node:fs'
import { readdir, readFile } from 'node:fs/promises'
import { textOf } from '../../names/directory.ts'
import { run } from '../../names/kernel.ts'
import { ownCgroups } from '../../runtime/index.ts'
import { systemctl } from '../files/unit.ts'

const bridge = 'meseta0'
const secretsFolder = '/run/meseta-secrets'
const logindSettings = '/run/systemd/logind.conf.d/meseta.conf'

/** The CNI plugins make these chains with the first container, and never remove them. */
const cniChains = {
  nat: ['CNI-HOSTPORT-DNAT', 'CNI-HOSTPORT-SETMARK', 'CNI-HOSTPORT-MASQ'],
  filter: ['CNI-FORWARD', 'CNI-ADMIN'],
}
/** A rule for a container of another program, such as Podman, or one of the administrator. */
const foreignRule = /^-A CNI-(?:HOSTPORT-DNAT |DN-|ADMIN |FORWARD (?!.*-j CNI-ADMIN$))/m

/** A failure is only noted, because none of this runs or holds data. */
export async function removeShared(note: (line: string) => void): Promise<void> {
  const other = await otherAgent()
  if (other !== undefined)
    return note(`Another agent runs here (process ${other}), so what agents share stays.`)
  for (const remove of [removeBridge, removeSecretsFolder, removeLogindSettings, removeGroups])
    await remove().catch(({ message }: Error) => note(`warning: ${message}`))
}

/** The id of a process of `meseta up` or `meseta start agent`. */
async function otherAgent(): Promise<string | undefined> {
  for (const pid of (await readdir('/proc')).filter(Number)) {
    const words = (await textOf(`/proc/${pid}/cmdline`, { readFile })).split('\0')
    const has = (word: string) => words.includes(word)
    const isMeseta = words.some((word) => /(?:\bmeseta|\bcli\/main\.[jt]s)$/.test(word))
    if (isMeseta && (has('up') || (has('start') && has('agent')))) return pid
  }
  return undefined
}

async function removeBridge(): Promise<void> {
  const ports = await run('ip', ['link', 'show', 'master', bridge]).catch(() => undefined)
  if (ports === undefined) return
  if (ports !== '') throw new Error(`the bridge ${bridge} stays, because containers still use it`)
  // First, because only the bridge shows that the chains were made for Meseta.
  const changes = removalOfCniChains(await run('iptables-save', []))
  if (changes !== '') await run('iptables-restore', ['--wait', '--noflush'], changes)
  await run('ip', ['link', 'delete', bridge])
}

/** The input for `iptables-restore --noflush`, given the output of iptables-save. */
function removalOfCniChains(saved: string): string {
  if (foreignRule.test(saved)) return ''
  const lines = saved.split('\n')
  const changes = Object.entries(cniChains).map(([table, all]) => {
    const chains = all.filter((chain) => saved.includes(`\n:${chain} `))
    const jumps = lines.filter((line) => chains.some((chain) => line.endsWith(` -j ${chain}`)))
    const steps = [
      ...jumps.map((line) => line.replace('-A', '-D')),
      ...['-F', '-X'].flatMap((verb) => chains.map((chain) => `${verb} ${chain}`)),
    ]
    return chains.length === 0 ? '' : `*${table}\n${steps.join('\n')}\nCOMMIT\n`
  })
  return changes.join('')
}

async function removeSecretsFolder(): Promise<void> {
  if (!existsSync(secretsFolder)) return
  if (readdirSync(secretsFolder).length > 0)
    throw new Error(`${secretsFolder} stays, because it has the secrets of another agent's tasks`)
  // Not by the list of mounts, which also has those that a later mount on /run hides.
  if (statSync(secretsFolder).dev !== statSync('/run').dev) await run('umount', [secretsFolder])
  rmdirSync(secretsFolder)
}

async function removeLogindSettings(): Promise<void> {
  if (!existsSync(logindSettings)) return
  rmSync(logindSettings)
  systemctl('kill', '--kill-who=main', '--signal=HUP', 'systemd-logind.service')
}

/** Without a unit, the daemon was in the groups of the command that started it. */
async function removeGroups(): Promise<void> {
  const read = (name: string) => readFileSync(`/proc/self/${name}`, 'utf8')
  for (const own of new Set(ownCgroups(read('mountinfo'), read('cgroup')).values()))
    if (existsSync(`${own}/meseta-limits`)) rmdirSync(`${own}/meseta-limits`)
}
