/** Converts a project for a command: differences become warnings, and all errors one refusal. */
import { shortName } from '../../../../protocol/work/names.ts'
import { usage } from '../../../base/command-error.ts'
import { ROLE, ROLE_TAKES } from '../../task-spec.ts'
import { type Conversion, convertProject } from './index.ts'
import type { Project } from './project.ts'
import type { ClusterFacts, Site } from './site.ts'
import { ComposeError, type Finding, findingText, type Notes, warningLines } from './value.ts'

const advice = 'docs/start/compose.md says what is converted, and how.'

/** @throws CommandError USAGE in place of a ComposeError */
export function withUsageErrors<T>(read: () => T): T {
  try {
    return read()
  } catch (error) {
    return refuse(error)
  }
}

function refuse(error: unknown): never {
  throw error instanceof ComposeError ? usage(error.message, advice) : error
}

/**
 * Warns of each difference.
 * @throws CommandError USAGE with a line for each error
 */
export async function convertChecked(
  project: Project,
  site: Site,
  notes: Notes,
): Promise<Conversion> {
  const conversion = await convertProject(project, site).catch(refuse)
  const { all } = project.findings
  warn(all, notes)
  const errors = all.filter(({ isError }) => isError).map(findingText)
  if (errors.length > 0) throw usage(errors.join('\n'), advice)
  for (const line of conversion.notes) notes.note(line)
  if (conversion.work.length > 0) return conversion
  const next = project.inactive.size > 0 ? 'Choose a profile with --profile.' : advice
  throw usage(`the project ${project.name} has no active services`, next)
}

function warn(findings: readonly Finding[], notes: Notes): void {
  for (const line of warningLines(findings)) notes.note(`warning: ${line}`)
}

const emptyLocalCluster: ClusterFacts = {
  service: new Map(),
  job: new Map(),
  storage: new Set(),
  visibleStorage: [],
  hasOwnData: () => false,
  hosts: [],
  localHosts: ['here'],
  hasOtherHosts: false,
  isMemoryLimited: false,
}

/**
 * Finds the errors that any cluster would give, before the command connects to one.
 * @throws CommandError USAGE with a line for each
 */
export async function checkProject(
  project: Project,
  { images }: Site,
  notes: Notes,
): Promise<void> {
  const site = { images, readImage: async () => ({}), cluster: emptyLocalCluster }
  await convertChecked(project, site, { note() {} }).catch((error) => {
    // An error often follows from a variable that is not set.
    warn(
      project.findings.all.filter(({ unset }) => unset !== undefined),
      notes,
    )
    throw error
  })
}

/**
 * Each project has a role of its own, so that their names never collide.
 * @param parent the role of the command or of its login
 */
export function roleOfProject({ name }: Project, parent: string | undefined): string {
  if (parent === undefined || parent === '*') return name
  const role = shortName(parent) === name ? parent : `${parent}/${name}`
  if (!ROLE.test(role)) throw usage(`the project's role ${role} must be ${ROLE_TAKES}`)
  return role
}
