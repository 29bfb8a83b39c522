/** Lets the tasks of `meseta up` run the Node that the user runs, which a version manager keeps outside the system's folders. */
import { spawnSync } from 'node:child_process'
import { existsSync, mkdirSync, realpathSync, rmSync, symlinkSync } from 'node:fs'
import { delimiter, dirname, isAbsolute, join } from 'node:path'

/** What an agent gives its tasks. */
const systemPath = '/usr/local/sbin:/usr/local/bin:/usr/sbin:/usr/bin:/sbin:/bin'

/** The PATH for tasks. Undefined if the usual one has the user's Node. */
export function pathWithOwnNode(
  usersPath: string,
  workDirectory: string,
  note: (line: string) => void,
): string | undefined {
  const ofUser = findNode(usersPath)
  const ofSystem = findNode(systemPath)
  if (ofUser === undefined || ofUser === ofSystem) return undefined
  const node = programBehind(ofUser)
  if (node === undefined || node === (ofSystem && realpathSync(ofSystem))) return undefined
  if (ofSystem !== undefined)
    note(`Tasks run your Node, ${node}. For the system's, write ${ofSystem} in their command.`)
  const own = dirname(node)
  // Links, because the other programs in that folder must not replace the system's.
  const links = join(workDirectory, 'node-bin')
  mkdirSync(links, { recursive: true })
  for (const name of ['node', 'npm', 'npx']) {
    rmSync(join(links, name), { force: true })
    if (existsSync(join(own, name))) symlinkSync(join(own, name), join(links, name))
  }
  return `${links}${delimiter}${systemPath}`
}

function findNode(path: string): string | undefined {
  const folders = path.split(delimiter).filter(isAbsolute)
  return folders.map((folder) => join(folder, 'node')).find(existsSync)
}

/** The `node` of some version managers is a shim, which fails without the user's variables and folder. */
function programBehind(node: string): string | undefined {
  if (realpathSync(node) === process.execPath) return process.execPath
  const { stdout } = spawnSync(node, ['-p', 'process.execPath'], {
    encoding: 'utf8',
    timeout: 10_000,
  })
  return /^\/.*\/node$/m.exec(stdout ?? '')?.[0]
}
