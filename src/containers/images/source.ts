/** Interprets the name of an image. Pure. */
import { err, ok, type Result } from '../../../protocol/result.ts'

export interface ImageSource {
  /** `docker://NAME`, an absolute path, or the name of an archive that the task downloads. */
  readonly from: string
  readonly isRemote: boolean
}

export const remote = 'docker://'

export const imageAdvice = `use docker://HOST/NAME:TAG, or the full path of an archive of "docker save" or of a folder in OCI's layout on the agent's host`

export function imageSource(name: string): Result<ImageSource> {
  const path = name.replace(/^file:\/\//, '')
  const isRemote = name.startsWith(remote) || !(path.startsWith('/') || path.endsWith('.tar'))
  if (!isRemote) return ok({ from: path, isRemote })
  const reference = name.startsWith(remote) ? name.slice(remote.length) : name
  if (/^\w[\w.:@/-]*$/.test(reference)) return ok({ from: remote + reference, isRemote })
  return err(`'${name}' is not an image: ${imageAdvice}`)
}

/** As with docker, a registry on this host needs no TLS. */
export function isOnThisHost(from: string): boolean {
  return /^docker:\/\/(localhost|127\.[\d.]+|\[::1\])(:\d+)?\//.test(from)
}

/**
 * All names of the same image: `alpine` is also `docker.io/library/alpine:latest`.
 * @example spellingsOf({ from: 'docker://host/app', isRemote: true })
 * // ['docker://host/app', 'docker://host/app:latest']
 */
export function spellingsOf({ from, isRemote }: ImageSource): string[] {
  if (!isRemote) return [from]
  const reference = from.slice(remote.length).replace(/^(index\.)?docker\.io\//, '')
  const [, path = '', version = ''] = /^(.+?)((?::[^/:@]+)?(?:@.+)?)$/.exec(reference) ?? []
  const isOnDockerHub = !/^([^/]*[.:][^/]*|localhost)\//.test(path)
  const short = path.replace(/^library\//, '')
  const paths = isOnDockerHub && !short.includes('/') ? [short, `library/${short}`] : [path]
  const names = isOnDockerHub ? paths.flatMap((each) => [each, `docker.io/${each}`]) : paths
  const versions = version === '' || version === ':latest' ? ['', ':latest'] : [version]
  return names.flatMap((name) => versions.map((each) => `${remote}${name}${each}`))
}
