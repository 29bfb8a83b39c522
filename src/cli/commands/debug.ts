/** `meseta debug`: collects diagnostic information in one file that can be shared. */
import { execFileSync } from 'node:child_process'
import { mkdirSync, mkdtempSync, rmSync, writeFileSync } from 'node:fs'
import { tmpdir } from 'node:os'
import { join, resolve } from 'node:path'
import { GetMaster, GetMetrics, GetRoles, GetState } from '../../../protocol/operator/index.ts'
import { CommandError } from '../../base/command-error.ts'
import { isNamedSecret, maskSecrets } from '../../base/input/looks-secret.ts'
import type { ClusterClient } from '../../cluster/connection.ts'
import { nodesOf } from '../../cluster/nodes.ts'
import { examine } from '../../host/doctor/examine.ts'
import type { Finding } from '../../host/doctor/finding.ts'
import { renderJson } from '../../terminal/listing.ts'
import { versionLine } from '../../version.ts'
import { clusterCommand } from '../options/cluster-command.ts'

/** The collected answers. None of them contains logins or the options of nodes. */
const parts: Readonly<Record<string, (client: ClusterClient) => Promise<unknown>>> = {
  master: (client) => client.master(GetMaster),
  state: (client) => client.master(GetState),
  roles: (client) => client.master(GetRoles),
  metrics: (client) => client.master(GetMetrics),
  nodes: nodesOf,
}

export const debugCommand = clusterCommand({
  name: 'debug',
  operands: '[file]',
  summary: 'Collect diagnostic information in an archive, for bug reports.',
  about:
    'The archive contains names of hosts, frameworks and tasks, and the commands of tasks. It does not contain logins, options of nodes or ' +
    'environment variables of tasks. It lists everything that could not be collected.',
  examples: [['meseta debug', 'writes meseta-debug.tar.gz']],
  async run({ client, options, operands, terminal }) {
    const file = resolve(operands[0] ?? 'meseta-debug.tar.gz')
    const work = mkdtempSync(join(tmpdir(), 'meseta-debug-'))
    try {
      const directory = join(work, 'meseta-debug')
      mkdirSync(directory)
      const put = (name: string, text: string) => writeFileSync(join(directory, name), text)
      put('about.txt', `${versionLine}\n${process.platform} ${process.arch}\n`)
      const findings: Finding[] = []
      for await (const finding of examine(options, terminal.env)) findings.push(finding)
      put('doctor.json', renderJson(findings))
      for (const [name, collect] of Object.entries(parts)) {
        const part = await collect(client).catch((error: Error) => ({ missing: error.message }))
        put(`${name}.json`, renderJson(withoutSecrets(part)))
      }
      execFileSync('tar', ['czf', file, '-C', work, 'meseta-debug'])
    } catch (error) {
      throw new CommandError(
        'STORAGE_FAILED',
        `could not write ${file}: ${(error as Error).message}`,
      )
    } finally {
      rmSync(work, { recursive: true, force: true })
    }
    terminal.out(`${file}\n`)
    terminal.note(
      `It contains the findings of doctor, and ${Object.keys(parts).join(', ')}. Check the contents before you share it.`,
    )
  },
})

/** Variables of commands often contain passwords. So may their arguments, labels and addresses. */
export function withoutSecrets(value: unknown): unknown {
  if (typeof value === 'string') return maskSecrets(value)
  if (Array.isArray(value))
    return value.map((each, index) => {
      const [, flag] =
        /^--?([\w.-]+)$/.exec(typeof value[index - 1] === 'string' ? value[index - 1] : '') ?? []
      return under(flag, each)
    })
  if (typeof value !== 'object' || value === null || ArrayBuffer.isView(value)) return value
  const { key } = value as { readonly key?: unknown }
  const fields = Object.entries(value).filter(([name]) => name !== 'environment')
  return Object.fromEntries(
    fields.map(([name, each]) => [name, under(name === 'value' ? key : undefined, each)]),
  )
}

/** @param name of the flag or the label that has this value */
function under(name: unknown, value: unknown): unknown {
  const isSecret =
    typeof name === 'string' && typeof value === 'string' && isNamedSecret(name, value)
  return isSecret ? '***' : withoutSecrets(value)
}
