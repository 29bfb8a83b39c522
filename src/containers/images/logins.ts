/** Finds the login for a registry in Docker's `config.json`, as `docker pull` does. */
import { execFile } from 'node:child_process'
import { readFile } from 'node:fs/promises'
import { homedir } from 'node:os'
import { registryLoginSecret } from '../../../protocol/work/names.ts'
import { attempt } from '../../base/attempt.ts'
import { ImageError } from './digests.ts'
import type { Confidential } from './job.ts'
import { systemPath } from './run.ts'

interface Auth {
  /** `NAME:PASSWORD` in base64. */
  readonly auth?: string
  readonly username?: string
  readonly password?: string
  readonly identitytoken?: string
  readonly registrytoken?: string
}

interface DockerConfig {
  readonly auths?: Readonly<Record<string, Auth | null>> | null
  readonly credHelpers?: Readonly<Record<string, string>> | null
  readonly credsStore?: string
}

export interface Logins {
  /** For skopeo, which also needs the logins of mirrors. */
  readonly auths: Readonly<Record<string, Auth>>
  readonly credHelpers: Readonly<Record<string, string>>
  readonly bearerToken?: string | undefined
  /** What to say if the registry refuses them. */
  readonly advice: string
}

const hub = { host: 'docker.io', key: 'https://index.docker.io/v1/' }
const helperMs = 30_000

/**
 * The task's own login, if it has one for the registry, or else the agent's.
 * @param file the agent's, or empty
 */
export async function loginsFor(
  registry: string,
  file: string,
  { login, env }: Confidential,
): Promise<Logins> {
  const secret = `the secret ${registryLoginSecret}`
  // A secret of this name may have another purpose, and must not keep its role from pulling.
  const ownConfig = attempt(() => parsed(login ?? '', secret)) ?? {}
  // Its helpers are never run, because they would have the rights of the agent.
  const own = authsOf(ownConfig, registry)
  if (own[registry]?.auth)
    return { auths: own, credHelpers: {}, advice: `The registry refuses the login in ${secret}` }
  const config = parsed(file && (await readConfig(file)), file)
  const auths = authsOf(config, registry)
  const helpers = Object.entries(config.credHelpers ?? {})
  const helper = helpers.find(([key]) => hostOf(key) === registry)?.[1] ?? config.credsStore
  const answer = helper ? await askHelper(helper, registry, env) : undefined
  if (typeof answer === 'object') auths[registry] = normalized(answer)
  const places = `For services and jobs, store Docker's config.json with "meseta secret set ${registryLoginSecret}" in their role. For all tasks, give it to the agent with --docker-config`
  const notes = [
    auths[registry]
      ? `The registry refuses the login in ${file}`
      : `There is no login for ${registry}`,
    typeof answer === 'string' && answer,
    login !== undefined &&
      `In ${secret}, only a name and a password or identity token in "auths" count`,
    places,
  ]
  return {
    auths,
    credHelpers: Object.fromEntries(helpers.filter(([key]) => hostOf(key) !== registry)),
    bearerToken: auths[registry]?.registrytoken,
    advice: notes.filter(Boolean).join('. '),
  }
}

/** Why no image would get a login from this value of the secret. It never quotes the value. */
export function loginSecretProblem(text: string): string | undefined {
  const counts = `Only a name with a password, or an identity token, in "auths" counts, as in {"auths": {"HOST": {"username": "NAME", "password": "PASSWORD"}}}`
  const secret = `the secret ${registryLoginSecret}`
  try {
    if (Object.values(authsOf(parsed(text, secret), '')).some(({ auth }) => auth)) return undefined
    return `${secret} has no login, and "credsStore" and "credHelpers" work only in an agent's --docker-config. ${counts}`
  } catch (error) {
    return `${(error as Error).message}. Until it has, pulls ignore it. ${counts}`
  }
}

function readConfig(path: string): Promise<string> {
  return readFile(path, 'utf8').catch((error: NodeJS.ErrnoException) => {
    // `docker --config` names the folder.
    if (error.code === 'EISDIR') return readConfig(`${path}/config.json`)
    if (error.code === 'ENOENT') return ''
    throw error
  })
}

function parsed(text: string, what: string): DockerConfig {
  try {
    return Object(JSON.parse(text.trim() || '{}'))
  } catch {
    // The parser's message would quote the text.
    throw new ImageError(`${what} is not JSON: it must have the form of Docker's config.json`)
  }
}

/** Those that are not empty. The registry's own is also under its bare name. */
function authsOf({ auths }: DockerConfig, registry: string): Record<string, Auth> {
  const all = Object.entries(auths ?? {})
    .map(([key, auth]) => [key, normalized(auth ?? {})] as const)
    .filter(([, { auth, registrytoken }]) => auth || registrytoken)
  const own = all.find(([key]) => hostOf(key) === registry)
  return Object.fromEntries(own === undefined ? all : [[registry, own[1]], ...all])
}

/** Skopeo reads a name and a password only from `auth`, and needs that beside an identity token. */
function normalized({ username = '', password = '', ...rest }: Auth): Auth {
  if (rest.auth || !(username || rest.identitytoken)) return rest
  return { ...rest, auth: Buffer.from(`${username}:${password}`).toString('base64') }
}

function hostOf(key: string): string {
  const [host = ''] = key.replace(/^https?:\/\//, '').split('/')
  return /^(index|registry-1)\.docker\.io$/.test(host) ? hub.host : host
}

/** The login, or why there is none. As in Docker, a public image does not fail with its helper. */
function askHelper(
  name: string,
  registry: string,
  env: Confidential['env'],
): Promise<Auth | string> {
  const program = `docker-credential-${name}`
  const PATH = [env.PATH, systemPath].filter(Boolean).join(':')
  const options = { env: { HOME: homedir(), ...env, PATH }, timeout: helperMs }
  return new Promise((resolve) => {
    const helper = execFile(program, ['get'], options, (error, stdout, stderr) => {
      if (error?.code === 'ENOENT') return resolve(`The agent's host has no program ${program}`)
      const said = (stderr.trim() || stdout.trim()).split('\n').at(-1)?.slice(0, 200)
      if (error) return resolve(`${program} has failed: ${said || 'it gave no reason'}`)
      try {
        const { Username: username, Secret: secret } = JSON.parse(stdout)
        if (!secret) resolve(`${program} has no login`)
        else
          resolve(
            username === '<token>' ? { identitytoken: secret } : { username, password: secret },
          )
      } catch {
        resolve(`${program} has not answered with JSON`)
      }
    })
    // It may end without reading.
    helper.stdin?.on('error', () => {}).end(registry === hub.host ? hub.key : registry)
  })
}
