/** Chooses among the platforms of an image. Pure. */

export interface Platform {
  readonly os?: string
  readonly architecture?: string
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

export function platformName({ os, architecture }: Platform = {}): string {
  return `${os}/${architecture}`
}
