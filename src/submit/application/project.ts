/** Reads Compose files for a command, and reports what their conversion finds. */
import Type, { type Static, type TObject } from 'typebox'
import { shortName } from '../../../protocol/work/names.ts'
import { usage } from '../../base/command-error.ts'
import { imageConfigReader } from '../../containers/images/config.ts'
import type { Terminal } from '../../terminal/terminal.ts'
import {
  ComposeError,
  type Conversion,
  convertProject,
  findingText,
  isCompose,
  loadProject,
  type Project,
  type Site,
  warningLines,
} from '../../workloads/import/compose/index.ts'
import { ROLE, ROLE_TAKES } from '../../workloads/task-spec.ts'
import type { OpenedFile } from '../reading.ts'

/** They decide which project the files are. */
export const projectSettings = {
  project_name: Type.String({
    description: "Compose: name of the project (default: its name in the file, else its folder's)",
    default: '',
    short: 'p',
    placeholder: 'NAME',
  }),
  env_file: Type.Array(Type.String(), {
    description: 'Compose: file with variables, in place of the .env beside the first file',
    default: [],
    placeholder: 'FILE',
  }),
}

export const composeSettings = {
  ...projectSettings,
  profile: Type.Array(Type.String(), {
    description: 'Compose: also take the services of this profile',
    default: [],
    placeholder: 'NAME',
  }),
  images: Type.String({
    description:
      'Compose: where agents find the images of services with "build": a registry, or a directory of archives',
    default: '',
    placeholder: 'REGISTRY|DIR',
  }),
}

export const orphanSetting = {
  remove_orphans: Type.Boolean({
    description:
      "Compose: remove the project's services that have left the files, but keep their data",
    default: false,
  }),
}

export type ComposeOptions = Partial<Static<TObject<typeof composeSettings>>>

const advice = 'docs/start/compose.md says what is converted, and how.'

/**
 * Undefined if they are not Compose files.
 * @throws CommandError USAGE
 */
export function projectIn(
  files: readonly OpenedFile[],
  { project_name, env_file = [], profile = [], images }: ComposeOptions,
  { env }: Pick<Terminal, 'env'>,
): Project | undefined {
  if (!files.some(({ file }) => isCompose(file.content))) {
    if (project_name || images || env_file.length + profile.length > 0)
      throw usage('--project-name, --env-file, --profile and --images are for Compose files')
    return undefined
  }
  const native = files.find(({ file }) =>
    ['service', 'job'].some((key) => key in Object(file.content)),
  )
  if (native !== undefined)
    throw usage(
      `${native.path} is not a Compose file`,
      'Give Compose files a command of their own.',
    )
  return withUsageErrors(() =>
    loadProject(files, {
      environment: env,
      name: project_name,
      envFiles: env_file,
      profiles: profile,
    }),
  )
}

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

export function siteOf({ images }: ComposeOptions): Site {
  return { images: images || undefined, readImage: imageConfigReader() }
}

/**
 * Finds the errors that any cluster would give, as if it were empty and on this machine.
 * @throws CommandError USAGE with a line for each
 */
export async function checkProject(
  project: Project,
  { images }: ComposeOptions,
  terminal: Terminal,
): Promise<void> {
  const cluster = {
    ...{ service: new Map(), job: new Map(), storage: new Set<string>(), hasOwnData: () => false },
    ...{
      hosts: [],
      localHosts: ['here'],
      hasOtherHosts: false,
      visibleStorage: [],
      isMemoryLimited: false,
    },
  }
  const site = { images: images || undefined, readImage: async () => ({}), cluster }
  const notes: string[] = []
  await convert(project, site, { note: (line) => notes.push(line) }).catch((error) => {
    // An error often follows from a variable that is not set.
    for (const line of notes.filter((each) => each.includes('not set'))) terminal.note(line)
    throw error
  })
}

/**
 * Warns of each difference.
 * @throws CommandError USAGE with a line for each error
 */
export async function convert(
  project: Project,
  site: Site,
  terminal: Pick<Terminal, 'note'>,
): Promise<Conversion> {
  const conversion = await convertProject(project, site).catch(refuse)
  const { all } = project.findings
  for (const line of warningLines(all)) terminal.note(`warning: ${line}`)
  const errors = all.filter(({ isError }) => isError).map(findingText)
  if (errors.length > 0) throw usage(errors.join('\n'), advice)
  for (const line of conversion.notes) terminal.note(line)
  if (conversion.work.length > 0) return conversion
  const next = project.inactive.size > 0 ? 'Choose a profile with --profile.' : advice
  throw usage(`the project ${project.name} has no active services`, next)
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
