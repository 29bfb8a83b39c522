/** `meseta apply` and `meseta plan`: services and jobs from files. */
import { existsSync } from 'node:fs'
import type { Consent, WorkChange } from '../../../protocol/work/index.ts'
import { type ClusterClient, withCluster } from '../../cluster/connection.ts'
import { connectionSettings, outputSettings } from '../../settings/shared-settings.ts'
import { applyWork, planWork, renderChanges, renderPlan } from '../../submit/applying.ts'
import { leaveStorageSetting, roleSetting, withConsent } from '../../submit/client.ts'
import { applyApplication, planApplication } from '../../submit/compose/deploying.ts'
import { targetOf } from '../../submit/compose/survey.ts'
import { readInCluster } from '../../submit/images.ts'
import { notePrivatePorts } from '../../submit/private-ports.ts'
import { openFiles, workIn } from '../../submit/reading.ts'
import { refuseForeignChange } from '../../submit/secrets.ts'
import { warnOfUnservedPorts } from '../../submit/unserved-ports.ts'
import { oncePerLine, type Terminal } from '../../terminal/terminal.ts'
import { refuseTakeover, secretsInUse } from '../../workloads/import/compose/application/folder.ts'
import {
  type Application,
  applicationOf,
} from '../../workloads/import/compose/application/index.ts'
import { checkProject } from '../../workloads/import/compose/checking.ts'
import { nameOf } from '../../workloads/import/compose/site.ts'
import type { WorkloadDocuments } from '../../workloads/spec.ts'
import { command } from '../options/command.ts'
import {
  type ComposeOptions,
  composeSettings,
  fileSetting,
  filesOf,
  orphanSetting,
  otherFolderSetting,
  projectIn,
  sharingSetting,
  siteOf,
} from '../options/files.ts'

const own = {
  ...fileSetting,
  ...composeSettings,
  ...orphanSetting,
  ...otherFolderSetting,
  ...sharingSetting,
  ...leaveStorageSetting,
}
const shared = { ...connectionSettings, ...roleSetting, ...outputSettings }

/**
 * Finds the errors of the files first. What a Compose project becomes also depends on the cluster.
 * @throws CommandError USAGE
 */
export async function readFiles(
  paths: readonly string[],
  options: ComposeOptions,
  terminal: Terminal,
): Promise<(client: ClusterClient) => Promise<Application | { documents: WorkloadDocuments }>> {
  const files = openFiles(paths)
  const project = projectIn(files, options, terminal)
  if (project === undefined) {
    const documents = workIn(files)
    return async () => ({ documents })
  }
  warnOfOverride(paths, terminal)
  await checkProject(project, siteOf(options), terminal)
  const { remove_orphans: removesOrphans = false, share_data: sharesData = false } = options
  return async (client) => {
    const target = await targetOf(client, project)
    if (!options.overwrite)
      refuseTakeover(project, target, [...project.services.keys()].map(nameOf))
    const site = siteOf(options, (image) => readInCluster(client, target.role, image))
    const request = { project, site, removesOrphans, sharesData }
    const application = await applicationOf(request, target, terminal)
    if (!options.overwrite)
      await refuseForeignChange(client, application.secrets, secretsInUse(project, target))
    return application
  }
}

/** Docker Compose reads that file if none is named, so it is easy to forget. */
function warnOfOverride([path = '', ...others]: readonly string[], terminal: Terminal): void {
  const stem = /^(.*compose)\.ya?ml$/.exec(path)?.[1]
  if (stem === undefined || others.length > 0) return
  const file = [`${stem}.override.yaml`, `${stem}.override.yml`].find((each) => existsSync(each))
  if (file !== undefined) terminal.note(`warning: ${file} is not read: to use it, add -f ${file}`)
}

/** A warning that came before a setup step is not repeated with the list of changes. */
function warningOnce(terminal: Terminal): Terminal {
  const warn = oncePerLine(terminal)
  return {
    ...terminal,
    note: (line) => (line.startsWith('warning: ') ? warn(line) : terminal.note(line)),
  }
}

/** The import of a Compose project has checked its writers, and names their lines. */
function consentTo(
  work: object,
  { leave_storage, share_data }: Required<Pick<Consent, 'leave_storage' | 'share_data'>>,
): Consent {
  return { leave_storage, share_data: share_data || 'needs' in work }
}

export const applyCommand = command({
  name: 'apply',
  operands: '[files...]',
  summary: 'Create or update services and jobs from files.',
  about:
    'Services and jobs that are not in the files are not changed. Several Compose files are one project, in which later files override earlier ones.',
  examples: [
    ['meseta apply -f shop.toml', 'create or update its services and jobs'],
    ['meseta apply -f compose.yaml', 'a project of Docker Compose, with its .env'],
    ['meseta apply -f compose.yaml --remove-orphans', 'also remove what has left the file'],
    ['meseta apply -f - < shop.yaml', 'from standard input'],
  ],
  shared,
  own,
  async run({ options, operands, terminal }) {
    const workFor = await readFiles(filesOf(options.file, operands), options, terminal)
    return withCluster(options, async (connected) => {
      const work = await workFor(connected)
      const client = withConsent(connected, consentTo(work, options))
      const once = warningOnce(terminal)
      const changes =
        'needs' in work
          ? await applyApplication(client, work, once)
          : await applyWork(client, work.documents)
      terminal.out(renderChanges(changes, options.output, once))
      const applied = changes.filter((each): each is WorkChange => each.change !== 'remove')
      // As in Docker, a Compose file says itself which ports it publishes.
      if (!('needs' in work)) notePrivatePorts(applied, work.documents, terminal)
      await warnOfUnservedPorts(client, applied, work.documents, terminal)
    })
  },
})

export const planCommand = command({
  name: 'plan',
  operands: '[files...]',
  summary: 'Show what "apply" would change, without changing anything.',
  examples: [
    ['meseta plan -f shop.toml', 'old and new values, and which of them restart instances'],
    ['meseta plan -f compose.yaml', 'also what cannot be converted, with its line'],
  ],
  shared,
  own,
  async run({ options, operands, terminal }) {
    const workFor = await readFiles(filesOf(options.file, operands), options, terminal)
    return withCluster(options, async (connected) => {
      const work = await workFor(connected)
      const client = withConsent(connected, consentTo(work, options))
      const changes =
        'needs' in work
          ? await planApplication(client, work, terminal)
          : await planWork(client, work.documents)
      terminal.out(renderPlan(changes, options.output, terminal))
    })
  },
})
