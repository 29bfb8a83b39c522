/** `meseta service chown` and `meseta storage chown`. */
import { qualifyName } from '../../../protocol/work/names.ts'
import {
  type Handover,
  handOver,
  handoverOfService,
  handoverOfStorage,
} from '../../backup/storage/chown.ts'
import type { Instance } from '../../backup/storage/index.ts'
import { confirmed, yesSetting } from '../../settings/shared-settings.ts'
import { roleSetting } from '../../submit/client.ts'
import { exactWorkload } from '../../submit/names.ts'
import { findNamedStorage } from '../../submit/storage.ts'
import type { Terminal } from '../../terminal/terminal.ts'
import { clusterCommand } from '../options/cluster-command.ts'
import { withProgress } from './commands.ts'

const about =
  'Only an admin can do this. The tasks stop while the files change their owner. If the command is interrupted, repeat it.'

export const serviceChown = clusterCommand({
  name: 'chown',
  operands: '<name> <user>',
  summary: 'Hand a service and the files in its storage to another user.',
  about: `${about} Services and jobs that share its named storage and its user go along.`,
  examples: [['meseta service chown lab/db postgres --yes', 'it then runs as postgres']],
  shared: { ...roleSetting, ...yesSetting },
  async run({ client, options, operands: [given = '', user = ''], terminal }) {
    const name = await exactWorkload(client, 'service', given)
    const handover = await handoverOfService(client, name, user)
    return carryOut({ client, name, index: 0 }, handover, options, terminal)
  },
})

export const storageChown = clusterCommand({
  name: 'chown',
  operands: '<name> <user>',
  summary: 'Hand the files in named storage to another user.',
  about: `${about} It changes no document.`,
  examples: [['meseta storage chown lab/results www-data --yes', 'all its files']],
  shared: { ...roleSetting, ...yesSetting },
  async run({ client, options, operands: [given = '', user = ''], terminal }) {
    const { name } = await findNamedStorage(client, given)
    const subject = { client, name: qualifyName(name, '*'), index: 0, isNamed: true }
    return carryOut(subject, await handoverOfStorage(client, name, user), options, terminal)
  },
})

function carryOut(
  subject: Omit<Instance, 'progress'>,
  handover: Handover,
  options: { readonly yes: boolean },
  terminal: Terminal,
): Promise<number | undefined> {
  const { work, storage, user } = handover
  const what = [
    ...Object.keys(work.service).map((name) => `the service ${name}`),
    ...Object.keys(work.job).map((name) => `the job ${name}`),
    ...Array.from(storage, (name) => `the storage ${name}`),
  ].join(', ')
  confirmed(options, `this hands ${what} to ${user}, and restarts the tasks that use the files`)
  return withProgress(terminal, async (progress) => {
    await handOver({ ...subject, progress }, handover)
    return [`handed ${what} to ${user}`]
  })
}
