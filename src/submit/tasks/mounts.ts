/** `--mount type=bind,source=/srv/data,target=/data,readonly`: volumes as docker writes them at length. Pure. */
import type { Volume } from '../../../protocol/v1/resources.ts'
import { usage } from '../../base/command-error.ts'

const types = ['bind', 'volume', 'image'] as const
const keys: Readonly<Record<string, string>> = {
  type: 'type',
  source: 'source',
  src: 'source',
  image: 'source',
  target: 'target',
  destination: 'target',
  dst: 'target',
  readonly: 'readonly',
  ro: 'readonly',
}

interface Mount {
  readonly type: (typeof types)[number]
  readonly source: string
  readonly target: string
  readonly readOnly: boolean
}

/** @throws CommandError USAGE */
function mountIn(text: string): Mount {
  const wrong = (problem: string) =>
    usage(`--mount: ${problem}`, 'Example: --mount type=image,source=docker://alpine,target=tools')
  const fields = new Map<string, string>()
  for (const part of text.split(',')) {
    const [, given = '', value = 'true'] = /^([^=]*)=?(.*)$/.exec(part.trim()) ?? []
    const key = keys[given]
    if (key === undefined) throw wrong(`'${given}' must be one of ${Object.keys(keys).join(', ')}`)
    fields.set(key, value === '' ? 'true' : value)
  }
  const type = types.find((each) => each === (fields.get('type') ?? 'volume'))
  if (type === undefined) throw wrong(`type must be one of ${types.join(', ')}`)
  const source = fields.get('source')
  const target = fields.get('target')
  if (source === undefined || target === undefined) throw wrong('needs source and target')
  if (type !== 'image' && `${source}${target}`.includes(':'))
    throw wrong('paths must not contain a colon')
  const flag = fields.get('readonly') ?? String(type === 'image')
  if (flag !== 'true' && flag !== 'false') throw wrong('readonly must be true or false')
  return { type, source, target, readOnly: flag === 'true' }
}

/** With folders and persistent volumes in the short form, which all else reads. */
export function withShortMounts<Options extends { mount: string[]; volume: string[] }>(
  options: Options,
): Options {
  const all = options.mount.map((text) => [text, mountIn(text)] as const)
  const short = all.flatMap(([, { type, source, target, readOnly }]) =>
    type === 'image' ? [] : `${source}:${target}${readOnly ? ':ro' : ''}`,
  )
  const mount = all.filter(([, { type }]) => type === 'image').map(([text]) => text)
  return { ...options, mount, volume: [...options.volume, ...short] }
}

/** @param nameOf what the agent calls an image that the user has named */
export function imageVolumes(
  mount: readonly string[],
  nameOf: (image: string) => string | undefined,
): Volume[] {
  return mount.map((text) => {
    const { source, target, readOnly } = mountIn(text)
    const image = { type: 'DOCKER' as const, docker: { name: nameOf(source) ?? source } }
    return { image, container_path: target, mode: readOnly ? 'RO' : 'RW' }
  })
}
