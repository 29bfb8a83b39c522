/** `meseta registry`: backups of the masters' registry. */
import { readFileSync } from 'node:fs'
import { writeWhole } from '../../adapters/storage/whole-file.ts'
import { isBackup } from '../../backup/file.ts'
import { leadingNode, restoreRegistry } from '../../backup/registry.ts'
import { requireReplaceable } from '../../backup/saved-files.ts'
import { CommandError, codeOf, usage } from '../../base/command-error.ts'
import { decodeText } from '../../base/input/file-text.ts'
import { asNode } from '../../cluster/nodes.ts'
import {
  backupText,
  parseBackup,
  type RegistryBackup,
  readRegistry,
} from '../../registry/backup.ts'
import * as option from '../../settings/option.ts'
import { outputSettings } from '../../settings/shared-settings.ts'
import { printFacts, renderJson } from '../../terminal/listing.ts'
import { grantFacts } from '../../terminal/offer-grants.ts'
import { timestamp } from '../../terminal/times.ts'
import { clusterCommand } from '../options/cluster-command.ts'
import { command, noun } from '../options/command.ts'
import { outputFile } from '../options/output-file.ts'
import { forceSaveSetting } from '../options/saved-files.ts'

const withoutLeader =
  'One master has it, too: add --node NAME. To see who is left: meseta log status'

const save = clusterCommand({
  name: 'save',
  operands: '<file>',
  summary: 'Save the registry of the masters to a file.',
  about:
    'The file contains agents, quotas, weights, grants of exclusive offers, maintenance schedules, teams with their members, and access rules. ' +
    'It is JSON; "-" means standard output. ' +
    'Without a leader, use --node to read the copy of one master.',
  examples: [
    ['meseta registry save registry.json', 'the committed registry'],
    [
      'meseta registry save --node m2 registry.json',
      'the copy of m2, after the other masters were lost',
    ],
  ],
  own: {
    node: option.text(
      'read only the copy of this master (default: the committed registry)',
      'NAME',
    ),
    ...forceSaveSetting,
  },
  async run({ client, options, operands, terminal }) {
    const [file = ''] = operands
    const node = options.node || (await leadingNode(client, withoutLeader))
    const source = { cluster: options.cluster, node, alone: options.node !== '' }
    const backup = await asNode(options, (ask) => readRegistry(ask, source, new Date()))
    if (file === '-') return terminal.out(backupText(backup))
    const path = outputFile(file)
    const isEarlierSave = () => readBackup(path).cluster === backup.cluster
    requireReplaceable(path, options, `the registry of ${backup.cluster}`, isEarlierSave)
    // An interrupted backup leaves the previous one intact.
    writeWhole(path, backupText(backup), 0o600)
    terminal.out(`saved to ${file}: ${summaryOf(backup)}\n`)
  },
})

const show = command({
  name: 'show',
  operands: '<file>',
  summary: 'Show the contents of a saved registry.',
  examples: [['meseta registry show registry.json', 'a few lines']],
  shared: outputSettings,
  async run({ options, operands, terminal }) {
    const backup = readBackup(operands[0]!)
    if (options.output === 'json') return terminal.out(renderJson(backup))
    const { registry } = backup
    const roles = registry.quotas.map(({ role }) => role)
    const weights = Object.entries(registry.weights).map(([role, weight]) => `${role}=${weight}`)
    printFacts(terminal, [
      ['cluster', backup.cluster],
      ['saved', timestamp(Date.parse(backup.saved))],
      ['epoch', String(registry.epoch)],
      ['agents', agentsOf(backup)],
      ['out of service', String(registry.deactivated.length)],
      ['quotas', roles.join(', ') || '-'],
      ['weights', weights.join(', ') || '-'],
      ...grantFacts(registry.offer_grants ?? []),
      ['maintenance', registry.machines.map(({ id }) => id.hostname ?? id.ip).join(', ') || '-'],
    ])
  },
})

const restore = clusterCommand({
  name: 'restore',
  operands: '<file>',
  summary: 'Restore a saved registry into new masters.',
  about:
    'Agents that have registered in the meantime keep their state. The leader restarts with the restored registry; tasks ' +
    'keep running.',
  examples: [['meseta registry restore registry.json', 'once the new masters have a leader']],
  own: {
    force: option.flag(
      'replace existing quotas, maintenance schedules and other settings of this cluster',
    ),
  },
  async run({ client, options, operands, terminal }) {
    const backup = readBackup(operands[0]!)
    try {
      await asNode(options, (ask) => restoreRegistry(client, ask, backup.registry, options.force))
    } catch (error) {
      if (codeOf(error) !== 'CONFLICT') throw error
      const next = 'Use --force to replace it with the contents of the file.'
      throw new CommandError('CONFLICT', (error as Error).message, next)
    }
    terminal.out(`restored: ${summaryOf(backup)}\n`)
  },
})

/** @throws CommandError USAGE that says where the file is wrong */
function readBackup(file: string): RegistryBackup {
  let bytes: Buffer
  try {
    bytes = readFileSync(file)
  } catch (error) {
    throw usage(`could not read the file: ${(error as Error).message}`)
  }
  if (isBackup(bytes)) throw usage(`${file} is a backup of a whole cluster`, 'Use "meseta backup".')
  const text = decodeText(bytes)
  const backup = text.ok ? parseBackup(text.value) : text
  if (backup.ok) return backup.value
  throw usage(`${file}: ${backup.error}`, 'Use a file written by "meseta registry save".')
}

function agentsOf({ registry }: RegistryBackup): string {
  const { admitted, unreachable, gone } = registry
  return `${admitted.length} admitted, ${unreachable.length} unreachable, ${gone.length} gone`
}

function summaryOf(backup: RegistryBackup): string {
  const { quotas, machines } = backup.registry
  return `agents: ${agentsOf(backup)}; quotas: ${quotas.length}; machines in maintenance: ${machines.length}`
}

export const registryCommand = noun(
  'registry',
  'Back up and restore the registry of the masters.',
  [save, show, restore],
)
