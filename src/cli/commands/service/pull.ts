import type { NewestImage } from '../../../../protocol/work/index.ts'
import { qualifyName, roleOfName } from '../../../../protocol/work/names.ts'
import { CommandError, usage } from '../../../base/command-error.ts'
import type { ClusterClient } from '../../../cluster/connection.ts'
import * as option from '../../../settings/option.ts'
import { outputSettings } from '../../../settings/shared-settings.ts'
import { localAuthor } from '../../../submit/applying.ts'
import {
  describeJob,
  describeService,
  inAllRoles,
  roleOf,
  roleSetting,
  unlessMissing,
} from '../../../submit/client.ts'
import {
  isOutdated,
  isUnknown,
  newestImages,
  pullImages,
  shortDigest,
  updateImages,
} from '../../../submit/images.ts'
import { exactWorkload, namesInRole, resolveWorkloads } from '../../../submit/names.ts'
import { type Listing, renderListing } from '../../../terminal/listing.ts'
import { labelOf, labels } from '../../../workloads/import/compose/site.ts'
import { clusterCommand } from '../../options/cluster-command.ts'
import { follow, noteRoom } from './updates.ts'

interface Row extends NewestImage {
  readonly service: string
}

export const pull = clusterCommand({
  name: 'pull',
  operands: '[names...]',
  summary: 'Update services to the newest images of their tags, and wait for the result.',
  about:
    'A service whose images have not changed stays as it is. If a new image does not work, the service returns to the one that did. The command then exits with 1, as it does if it cannot look up an image.',
  examples: [
    ['meseta service pull web', 'after a push of the same tag'],
    ['meseta service pull -p shop', 'all services of a Compose project'],
    ['meseta service pull -p shop --dry-run', 'only show what is new'],
  ],
  shared: { ...roleSetting, ...outputSettings },
  own: {
    project_name: option.text('all services of this Compose project, or of this role', 'NAME', {
      short: 'p',
    }),
    without_jobs: option.flag(
      'update even if a job of the Compose project, such as a migration, has the same image',
    ),
    dry_run: option.flag('change nothing'),
  },
  async run({ options, operands, client, terminal }) {
    const { project_name: project, without_jobs, dry_run, output } = options
    if ((project === '') === (operands.length === 0))
      throw usage('give either the names of services, or a project with -p')
    const names = project
      ? await servicesOf(client, project)
      : await Promise.all(operands.map((each) => exactWorkload(client, 'service', each)))
    const rows: Row[] = []
    for (const service of new Set(names))
      for (const image of await newestImages(client, service)) rows.push({ service, ...image })
    terminal.out(renderListing(listing, rows, output, terminal))
    const problems = rows.filter(({ problem }) => problem !== undefined)
    for (const { service, problem } of problems)
      terminal.note(`${service} stays as it is: ${problem}`)
    // Its images may work only together.
    const due = rows.filter((each) => isOutdated(each) || isUnknown(each))
    const outdated = [...new Set(due.map(({ service }) => service))].filter(
      (name) => !dry_run && !problems.some(({ service }) => service === name),
    )
    if (!without_jobs)
      await refuseSkippedJobs(
        client,
        due.filter(({ service }) => outdated.includes(service)),
      )
    for (const name of outdated) {
      const own = rows.filter(({ service }) => service === name)
      const answer = own.some(isUnknown)
        ? await pullImages(client, name, localAuthor())
        : await updateImages(client, name, own, localAuthor())
      noteRoom(name, answer, terminal)
    }
    // Standard output is for the list.
    const progress =
      output === 'json' || output === 'name' ? { ...terminal, out: terminal.err } : terminal
    let code = problems.length > 0 ? 1 : 0
    for (const name of outdated)
      code =
        (await follow(client, new Map([[name, undefined]]), progress, { givesUp: true })) || code
    return code
  },
})

/** `apply` runs such a job before its services change. Without it, new code would meet the old schema. */
async function refuseSkippedJobs(client: ClusterClient, due: readonly Row[]): Promise<void> {
  for (const { service, name: image } of due) {
    const { document, service: state } = await describeService(client, service)
    const project = projectOf(document)
    const role = roleOfName(state.name)
    if (project === undefined || role === undefined) continue
    for (const job of await namesInRole(client, 'job', role)) {
      const found = await unlessMissing(describeJob(client, qualifyName(job, role)))
      if (projectOf(found?.document) === project && found?.document.image === image)
        throw usage(
          `the job ${role}/${job} has the image of ${service}, and would not run before its update`,
          'Give both "pull_policy: always", and use "meseta apply". If the new image needs no such run, add --without-jobs.',
        )
    }
  }
}

function projectOf(document: Readonly<Record<string, unknown>> | undefined): string | undefined {
  return labelOf(document, labels.project)
}

/** A project's role is its name, below the `--role` role or the team's role. */
async function servicesOf(client: ClusterClient, project: string): Promise<string[]> {
  const all = (await resolveWorkloads(inAllRoles(client), 'service', [])).map((each) =>
    qualifyName(each, '*'),
  )
  const within = (role: string) => all.filter((name) => roleOfName(name) === role)
  const own = roleOf(client)
  const exact = within(own === undefined ? project : `${own}/${project}`)
  if (exact.length > 0) return exact
  const roles = [...new Set(all.map((name) => roleOfName(name) ?? ''))]
  const [role, ...others] =
    own === undefined ? roles.filter((each) => each.endsWith(`/${project}`)) : []
  if (role === undefined)
    throw new CommandError(
      'NOT_FOUND',
      `the project ${project} has no services`,
      'List them with: meseta service ls',
    )
  if (others.length > 0)
    throw usage(`several projects have that name: use one of ${[role, ...others].join(', ')}`)
  return within(role)
}

function changeOf(row: Row): string {
  if (row.problem !== undefined) return 'cannot be looked up'
  if (isUnknown(row)) return 'new instances read it again'
  const present = shortDigest(row.digest)
  return isOutdated(row) ? `${present} -> ${shortDigest(row.newest)}` : `${present} is up to date`
}

const listing: Listing<Row> = {
  empty: 'There are no images to pull.',
  name: ({ service }) => service,
  columns: [
    { title: 'SERVICE', value: ({ service }) => service },
    { title: 'IMAGE', value: ({ name }) => name },
    { title: 'CHANGE', value: changeOf },
  ],
}
