/**
 * Gets a nats-server into the user's cache, without root: from the distribution, or else from the NATS project.
 * Nothing is run or kept before it is verified. This is JavaScript, because set-up needs it before the build.
 */
import { execFile } from 'node:child_process'
import { createHash } from 'node:crypto'
import {
  existsSync,
  mkdirSync,
  mkdtempSync,
  readdirSync,
  readFileSync,
  renameSync,
  rmSync,
  statSync,
} from 'node:fs'
import { homedir } from 'node:os'
import { dirname, isAbsolute, join } from 'node:path'
import { promisify } from 'node:util'

const VERSION = 'v2.15.1'
const RELEASES = 'https://github.com/nats-io/nats-server/releases/download'
const MINOR_MIN = 9
const STEP_MS_MAX = 600_000

function cachePath() {
  const { XDG_CACHE_HOME = '' } = process.env
  const cache = isAbsolute(XDG_CACHE_HOME) ? XDG_CACHE_HOME : join(homedir(), '.cache')
  // Machines of several kinds may share a home folder.
  return join(cache, 'meseta', `${process.platform}-${process.arch}`, 'nats-server')
}

export function cachedBroker() {
  try {
    // Under sudo, root may have the home folder of a user, and must not run that user's program.
    return statSync(cachePath()).uid === process.getuid?.() ? cachePath() : undefined
  } catch {
    return undefined
  }
}

export async function downloadBroker(say, sources = [fromApt, fromRelease(RELEASES), fromGo]) {
  const path = cachePath()
  mkdirSync(dirname(path), { recursive: true })
  const problems = []
  for (const { name, proof, get } of sources) {
    say(`getting nats-server from ${name}`)
    const folder = mkdtempSync(`${path}-`)
    try {
      const program = await get(folder)
      const version = await usableVersion(program)
      renameSync(program, path)
      say(`installed nats-server ${version} as ${path}, verified by ${proof}`)
      return path
    } catch (error) {
      problems.push(`  ${name}: ${error.message}`)
    } finally {
      rmSync(folder, { recursive: true, force: true })
    }
  }
  throw new Error(`could not get nats-server:\n${problems.join('\n')}`)
}

const fromApt = {
  name: "this system's packages",
  proof: 'the signed lists of apt',
  async get(folder) {
    const signedOnly = ['-o', 'APT::Get::AllowUnauthenticated=false']
    const apt = (...args) => run('apt-get', [...signedOnly, ...args], { cwd: folder })
    await apt('download', 'nats-server').catch(async () => {
      // The system's lists are missing or old, and only root can update those.
      mkdirSync(join(folder, 'lists', 'partial'), { recursive: true })
      const own = ['-o', `Dir::State::Lists=${folder}/lists`, '-o', `Dir::Cache=${folder}`]
      // One broken source fails the update, although the others are usable.
      await apt(...own, 'update').catch(() => {})
      await apt(...own, 'download', 'nats-server')
    })
    const file = readdirSync(folder).find((name) => name.endsWith('.deb'))
    await run('dpkg-deb', ['--extract', file, 'files'], { cwd: folder })
    return ['sbin', 'bin']
      .map((bin) => join(folder, 'files/usr', bin, 'nats-server'))
      .find(existsSync)
  },
}

export function fromRelease(releases) {
  const stem = `nats-server-${VERSION}-${process.platform}-${process.arch.replace('x64', 'amd64')}`
  const archive = `${stem}.tar.gz`
  return {
    name: "the NATS project's releases",
    proof: 'the SHA-256 that its release lists',
    async get(folder) {
      // Unlike Node's own client, curl uses the user's proxy.
      const curl = ['-fsSL', '--connect-timeout', '20', '--proto-redir', '=https']
      const sums = await run('curl', [...curl, `${releases}/${VERSION}/SHA256SUMS`])
      await run('curl', [...curl, '-O', `${releases}/${VERSION}/${archive}`], { cwd: folder })
      const sum = createHash('sha256')
        .update(readFileSync(join(folder, archive)))
        .digest('hex')
      if (!sums.split('\n').some((line) => line.startsWith(sum) && line.endsWith(archive)))
        throw new Error(`${archive} does not have the checksum that its release lists`)
      await run('tar', ['xzof', archive, `${stem}/nats-server`], { cwd: folder })
      return join(folder, stem, 'nats-server')
    },
  }
}

/** Of the source's module, as in a go.sum. That module lists the checksums of all that it needs. */
const SOURCE_SUM = 'h1:fK3AeYFIji1Smng60jB0hVoAPZezA/UzsaI3BqXFNEI='

export const fromGo = {
  name: 'its source, with Go',
  proof: 'the checksum of its source',
  async get(folder) {
    const module = `github.com/nats-io/nats-server/v2@${VERSION}`
    const { Sum, Dir } = JSON.parse(
      await run('go', ['mod', 'download', '-json', module], { cwd: folder }),
    )
    if (Sum !== SOURCE_SUM) throw new Error(`${module} has the wrong checksum`)
    const program = join(folder, 'nats-server')
    const env = { ...process.env, CGO_ENABLED: '0' }
    await run('go', ['build', '-buildvcs=false', '-o', program], { cwd: Dir, env })
    return program
  },
}

async function usableVersion(program) {
  const [version, major, minor] = /(\d+)\.(\d+)\S*/.exec(await run(program, ['-v'])) ?? []
  if (Number(major) > 2 || (major === '2' && Number(minor) >= MINOR_MIN)) return version
  throw new Error(`it has version ${version}, and Meseta needs 2.${MINOR_MIN} or later`)
}

async function run(command, args, options = {}) {
  try {
    return (await promisify(execFile)(command, args, { timeout: STEP_MS_MAX, ...options })).stdout
  } catch ({ code, stderr = '', message }) {
    if (code === 'ENOENT') throw new Error(`there is no ${command}`)
    throw new Error(stderr.trim().split('\n').at(-1) || message)
  }
}
