/** What happens to the cluster of a run. Each change begins on a settled cluster, and arms its own faults. */
import type { Backup } from '../../../src/backup/file.ts'
import type { Host } from '../../../src/host/files/host.ts'
import { changeAddress } from '../../../src/host/files/new-address.ts'
import { dropProxyLogin, saveProxy } from '../../../src/host/files/proxy.ts'
import { finishRestore } from '../../../src/host/files/restore.ts'
import { defaultPort } from '../../../src/security/servers/server.ts'
import { parseShared } from '../../../src/security/servers/shared-authority.ts'
import { pick } from '../chance.ts'
import { disturbBackups } from './backups.ts'
import { Computer } from './computer.ts'
import type { Operator } from './operator.ts'
import type { EndedLogin } from './rules.ts'
import { Program } from './twins/programs.ts'

interface Change {
  /** The fewest servers that it needs. */
  readonly serversMin: number
  run(operator: Operator): Promise<void>
}

export const changes: Readonly<Record<string, Change>> = {
  join: { serversMin: 1, run: grow },
  removal: { serversMin: 2, run: shrink },
  'lost server': { serversMin: 3, run: replaceLost },
  revocation: { serversMin: 1, run: revokeTwo },
  'revocation behind a server': { serversMin: 3, run: revokeWhileOff },
  'new keys': { serversMin: 1, run: replaceKeys },
  'new addresses': { serversMin: 1, run: renumber },
  clone: { serversMin: 1, run: cloneAndMove },
  restore: { serversMin: 1, run: restore },
  hang: { serversMin: 1, run: hang },
  backups: { serversMin: 1, run: disturbBackups },
}

export async function foundCluster(operator: Operator): Promise<void> {
  const { world, faults } = operator
  const first = new Computer(world)
  if (world.oneIn(3)) faults.arm(first, [])
  await operator.init(first, { agent: world.oneIn(2), proxy: world.oneIn(6) })
  for (let left = pick(world.random, [0, 1, 2, 2]); left > 0; left--) {
    const next = new Computer(world)
    await operator.addServer(next, { agent: world.oneIn(3) })
    await operator.awaitUp(next)
  }
  if (world.oneIn(3)) operator.agents.push(new Computer(world))
  await operator.rejoinAgents()
}

/** A revocation runs beside the change, so that two writers compete. */
async function besideRevocation(
  operator: Operator,
  subject: Computer,
  change: () => Promise<void>,
): Promise<void> {
  const login = await operator.issueLogin()
  const at = operator.anyServer(subject)
  operator.faults.arm(subject, operator.servers)
  await Promise.all([
    change(),
    operator.world.pass(operator.world.random.int(200)).then(() => operator.revoke(login, at)),
  ])
}

function grow(operator: Operator): Promise<void> {
  const joiner = operator.agents[0] ?? new Computer(operator.world)
  return besideRevocation(operator, joiner, () => operator.addServer(joiner))
}

async function shrink(operator: Operator): Promise<void> {
  const leaver = operator.anyServer()
  const login = adminOf(leaver)
  // The proxy of a server without an agent loses its login, but the daemon goes on with it.
  await operator.configure(leaver, 'init --no-proxy', async (host) => dropProxyOf(host))
  await besideRevocation(operator, leaver, () =>
    operator.removeServer(leaver, operator.anyServer()),
  )
  operator.rules.ended.push(login)
}

async function dropProxyOf(host: Host): Promise<void> {
  saveProxy(host, { proxy: false, proxy_listen: '' })
  await dropProxyLogin(host, () => {})
}

async function replaceLost(operator: Operator): Promise<void> {
  const lost = operator.anyServer()
  const heir = new Computer(operator.world)
  lost.powerOff()
  operator.servers = operator.servers.filter((each) => each !== lost)
  operator.faults.arm(heir, operator.servers)
  await operator.addServer(heir, { replace: lost.view.requireServer().name })
  operator.rules.ended.push(adminOf(lost))
}

async function revokeTwo(operator: Operator): Promise<void> {
  const logins = [await operator.issueLogin(), await operator.issueLogin()]
  operator.faults.arm(operator.anyServer(), operator.servers)
  await Promise.all(logins.map((login) => operator.revoke(login, operator.anyServer())))
}

/** The server can ask the others when it boots, so it must never admit the login. */
async function revokeWhileOff(operator: Operator): Promise<void> {
  const login = await operator.issueLogin()
  const absent = operator.anyServer()
  absent.powerOff()
  await operator.revoke(login, operator.anyServer(absent))
  login.excused.delete(absent)
  absent.disk.isFull = operator.world.oneIn(2)
  absent.powerOn()
  await operator.world.pass(3000)
  absent.disk.isFull = false
}

async function replaceKeys(operator: Operator): Promise<void> {
  const first = operator.anyServer()
  const login = adminOf(first)
  operator.faults.arm(first, [...operator.servers, ...operator.agents])
  await operator.replaceKeys(first)
  operator.rules.ended.push(login)
}

async function renumber(operator: Operator): Promise<void> {
  const { world, servers } = operator
  const moved = world.oneIn(2) ? servers : [operator.anyServer()]
  for (const each of moved) {
    if (world.oneIn(2)) each.powerOff()
    each.address = each.address.replace('10.0.', '10.1.')
    each.powerOn()
  }
  operator.faults.arm(moved[0]!, servers)
  for (const [index, each] of moved.entries()) {
    const peers = moved.slice(0, index).map(({ address }) => ({ address, port: defaultPort }))
    await operator.configure(each, 'init --address', async (host) => {
      if (host.server?.address !== each.address || peers.length > 0)
        await changeAddress(host, { address: each.address, peers, yes: false })
    })
  }
  for (const each of moved) await operator.awaitUp(each)
  if (moved.length === servers.length) await operator.rejoinAgents()
}

/** A copy of a disk boots, and must do nothing until it is adopted. Then the original must give way. */
async function cloneAndMove(operator: Operator): Promise<void> {
  const { world, rules, faults } = operator
  const original = pick(world.random, [...operator.servers, ...operator.agents])
  original.powerOff()
  const clone = new Computer(world, original.disk.clone())
  rules.impostors.add(clone)
  clone.startDaemon()
  await world.pass(4000)
  rules.impostors.delete(clone)
  ;[clone.address, original.address] = [original.address, clone.address]
  for (const role of ['servers', 'agents'] as const)
    operator[role] = operator[role].map((each) => (each === original ? clone : each))
  faults.arm(clone, operator.servers)
  await operator.configure(clone, 'host adopt', async (host) =>
    host.bindToMachine({ stage: 'arriving' }),
  )
  await operator.settle()
  rules.impostors.add(original)
  original.disk.isFull = world.oneIn(3)
  original.powerOn()
  await world.pass(5000)
  original.powerOff()
}

/** The old servers are off or cut off during the restore, and return afterwards. */
async function restore(operator: Operator): Promise<void> {
  const { world, faults, servers } = operator
  const login = await operator.issueLogin()
  const saved = parseShared(servers[0]!.log!.text)
  await operator.revoke(login, operator.anyServer())
  const heir = world.oneIn(3) ? operator.anyServer() : new Computer(world)
  const old = servers.filter((each) => each !== heir)
  for (const each of old) {
    if (each.view.file?.proxy) await operator.configure(each, 'init --no-proxy', dropProxyOf)
  }
  login.excused.delete(heir)
  for (const each of old) {
    if (world.oneIn(4)) each.isCut = true
    else each.powerOff()
  }
  faults.arm(heir, [])
  await operator.init(heir, { agent: heir.view.file?.agent ?? false }, saved)
  await operator.rejoinAgents()
  await world.pass(world.random.int(30_000))
  for (const each of old) {
    if (each.isCut) Object.assign(each, { isCut: false, healedMs: world.nowMs })
    each.powerOn()
    faults.arm(each, [])
    faults.armBriefOutage(each, 'successor.json')
    if (each.view.file?.agent) operator.agents.push(each)
  }
  await operator.until(
    'G2',
    () => old.filter(({ view }) => view.server).map(({ name }) => `${name} does not retire`)[0],
  )
  if (old.length > 0 && world.oneIn(2)) await operator.addServer(old[0]!)
  const backup = { release: 'any', parts: [{ kind: 'registry' }] } as unknown as Backup
  await operator.repeat(heir, 'init --from-backup', (host) => finishRestore(host, backup, () => {}))
}

async function hang(operator: Operator): Promise<void> {
  const { world } = operator
  const computer = pick(world.random, [...operator.servers, ...operator.agents])
  const isResolver = computer.view.file?.agent && world.oneIn(2)
  const victim = isResolver
    ? new Program(computer, ['--name=resolver'])
    : pick(world.random, [...computer.programs])
  const isEarly = world.oneIn(2)
  world.meet(
    isEarly ? 'a hang before the first status' : 'a hang at work',
    computer.name,
    victim.kind,
  )
  if (!isEarly) await world.pass(1000)
  if (isEarly && !isResolver) {
    computer.hangsAtStart.add(victim.kind)
    victim.kill('SIGKILL')
  } else victim.hungSinceMs = world.nowMs
  const hangs = () =>
    computer.hangsAtStart.size > 0 || computer.program(victim.kind)?.hungSinceMs !== undefined
  await operator.until('G4', () => (hangs() ? `the ${victim.kind} is not restarted` : undefined))
}

/** The login of a server's commands. Every broker may admit it until the change has reached it. */
function adminOf({ view, files, world }: Computer): EndedLogin {
  const { name, file } = view.login!
  return { name, credentials: files.read(file), excused: new Set(world.computers) }
}
