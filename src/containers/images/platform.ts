/** Chooses among the platforms of an image. Pure. */

export interface Platform {
  readonly os?: string
  readonly architecture?: string
  readonly variant?: string
}

/** Go's names, which images use, where they differ from Node's. */
const architectures: Readonly<Record<string, string>> = {
  x64: 'amd64',
  ia32: '386',
  ppc64: 'ppc64le',
}

export const ownPlatform = {
  os: 'linux',
  architecture: architectures[process.arch] ?? process.arch,
}

/** What an image does not state is taken to fit. */
export function fitsHost({ os, architecture }: Platform = {}): boolean {
  const own = ownPlatform
  return (!os || os === own.os) && (!architecture || architecture === own.architecture)
}

/** The variants that every host with Node can run, the best first. */
const variants = process.arch === 'arm' ? ['v7', 'v6', 'v5', ''] : ['v8', '', 'v1']

/** Chooses among the entries of an index. */
export function bestForHost<Entry extends { readonly platform?: Platform }>(
  entries: readonly Entry[],
): Entry | undefined {
  const fitting = entries.filter(({ platform }) => fitsHost(platform))
  const [best = fitting[0]] = variants.flatMap((variant) =>
    fitting.filter(({ platform }) => platform && (platform.variant ?? '') === variant),
  )
  return best
}

export function platformName({ os, architecture }: Platform = {}): string {
  return `${os}/${architecture}`
}
