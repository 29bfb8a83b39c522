/** Reads Compose files for a command, and reports what their conversion finds. */
import { execFile } from 'node:child_process'
import { statSync } from 'node:fs'
import { promisify } from 'node:util'
import Type, { type Static, type TObject } from 'typebox'
import { shortName } from '../../../protocol/work/names.ts'
import { usage } from '../../base/command-error.ts'
import { imageSource } from '../../containers/images/index.ts'
import { isOnThisHost } from '../../containers/images/source.ts'
import type { Terminal } from '../../terminal/terminal.ts'
import {
  ComposeError,
  type Conversion,
  convertProject,
  findingText,
  isCompose,
  loadProject,
  type Port,
  type Project,
  parsePorts,
} from '../../workloads/import/compose/index.ts'
import { ROLE, ROLE_TAKES } from '../../workloads/task-spec.ts'
import type { OpenedFile } from './reading.ts'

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

/**
 * Warns of each difference.
 * @throws CommandError USAGE with a line for each error
 */
export async function convert(
  project: Project,
  { images }: ComposeOptions,
  terminal: Terminal,
): Promise<Conversion> {
  const conversion = await convertProject(project, {
    images: images || undefined,
    exposedBy,
  }).catch(refuse)
  const { all } = project.findings
  for (const finding of all) if (!finding.isError) terminal.note(`warning: ${findingText(finding)}`)
  const errors = all.filter(({ isError }) => isError).map(findingText)
  if (errors.length > 0) throw usage(errors.join('\n'), advice)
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

const INSPECT_MS = 30_000

/** Reads only the configuration of the image, with the user's own logins. */
async function exposedBy(image: string): Promise<readonly Port[] | undefined> {
  const source = imageSource(image)
  if (!source.ok) return undefined
  const { from, isRemote } = source.value
  try {
    const reference = isRemote
      ? from
      : `${statSync(from).isFile() ? 'docker-archive' : 'oci'}:${from}`
    const options = isOnThisHost(from) ? ['--tls-verify=false'] : []
    const args = ['inspect', '--config', ...options, reference]
    const { stdout } = await promisify(execFile)('skopeo', args, { timeout: INSPECT_MS })
    const exposed = Object.keys(JSON.parse(stdout).config?.ExposedPorts ?? {})
    return exposed.flatMap((each) => parsePorts(each) ?? [])
  } catch {
    // Only the agents need the image, or skopeo.
    return undefined
  }
}
