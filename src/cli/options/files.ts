/** The options of commands that read services and jobs from files. */
import type { Static, TObject } from 'typebox'
import { usage } from '../../base/command-error.ts'
import { imageConfigReader } from '../../containers/images/config.ts'
import * as option from '../../settings/option.ts'
import type { OpenedFile } from '../../submit/reading.ts'
import type { Terminal } from '../../terminal/terminal.ts'
import { withUsageErrors } from '../../workloads/import/compose/checking.ts'
import {
  isCompose,
  loadProject,
  type Project,
  type Site,
} from '../../workloads/import/compose/index.ts'

export const fileSetting = {
  file: option.list(
    'document in TOML, YAML or JSON, or a Compose file; - for standard input',
    'FILE',
    { short: 'f' },
  ),
}

export function filesOf(file: readonly string[], operands: readonly string[]): readonly string[] {
  const files = [...file, ...operands]
  if (files.length === 0) throw usage('no document given')
  return files
}

/** They decide which project the files are. */
export const projectSettings = {
  project_name: option.text(
    "Compose: name of the project (default: its name in the file, else its folder's)",
    'NAME',
    { short: 'p' },
  ),
  env_file: option.list(
    'Compose: file with variables, in place of the .env beside the first file',
    'FILE',
  ),
}

export const otherFolderSetting = {
  overwrite: option.flag(
    'Compose: go on even if another folder or file has made services, secrets or data with these names',
  ),
}

export const composeSettings = {
  ...projectSettings,
  profile: option.list('Compose: also take the services of this profile', 'NAME'),
  images: option.text(
    'Compose: where agents find the images of services with "build": a registry, or a directory of archives',
    'REGISTRY|DIR',
  ),
}

export const orphanSetting = {
  remove_orphans: option.flag(
    "Compose: remove the project's services that have left the files, but keep their data",
  ),
}

export const sharingSetting = {
  share_data: option.flag(
    'let a service write to data that the same program already writes to under another name',
  ),
}

export type ComposeOptions = Partial<
  Static<
    TObject<
      typeof composeSettings &
        typeof orphanSetting &
        typeof sharingSetting &
        typeof otherFolderSetting
    >
  >
>

/**
 * The project of the files; undefined if they are not Compose files.
 * @throws CommandError USAGE
 */
export function projectIn(
  files: readonly OpenedFile[],
  options: ComposeOptions,
  { env }: Pick<Terminal, 'env'>,
): Project | undefined {
  const { project_name, env_file = [], profile = [], images } = options
  if (!files.some(({ file }) => isCompose(file.content))) {
    if (project_name || images || env_file.length + profile.length > 0)
      throw usage('--project-name, --env-file, --profile and --images are for Compose files')
    if (options.remove_orphans) throw usage('--remove-orphans is for Compose files')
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

/** Where the conversion finds images. */
export function siteOf({ images }: ComposeOptions, inCluster?: Site['readImage']): Site {
  return { images: images || undefined, readImage: imageConfigReader(inCluster) }
}
