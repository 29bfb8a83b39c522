/** Changes the routes and the rules of this host. */
import { execFile } from 'node:child_process'
import { readdirSync } from 'node:fs'
import { BlockList } from 'node:net'

/** Resolves with the output, and rejects with the first line of the program's complaint. */
export function run(program: string, args: readonly string[], input = ''): Promise<string> {
  const env = { LC_ALL: 'C', PATH: '/usr/local/sbin:/usr/local/bin:/usr/sbin:/usr/bin:/sbin:/bin' }
  return new Promise((resolve, reject) => {
    const options = { env, maxBuffer: 2 ** 28, timeout: 120_000 }
    const child = execFile(program, args, options, (error, stdout, stderr) => {
      if (error === null) resolve(stdout)
      else reject(new Error(`${program}: ${(stderr.trim() || error.message).split('\n')[0]}`))
    })
    child.stdin?.on('error', () => {}).end(input)
  })
}

/** All of them take effect at once, or none. */
export async function loadRules(rules: string): Promise<void> {
  // nft opens its input by name, which fails for the socket that Node uses as a pipe.
  await run('sh', ['-c', 'cat | nft -f -'], rules)
}

/**
 * Their names by table, as in `inet filter`; undefined if nft fails. Unlike a list of tables, this reads
 * no elements.
 */
export async function listChains(): Promise<Map<string, string[]> | undefined> {
  type Chain = Readonly<Record<'family' | 'table' | 'name', string>>
  try {
    const { nftables } = JSON.parse(await run('nft', ['--json', '--terse', 'list', 'chains']))
    const chains = (nftables as Array<{ readonly chain?: Chain }>).flatMap(
      ({ chain }) => chain ?? [],
    )
    const byTable = Map.groupBy(chains, ({ family, table }) => `${family} ${table}`)
    return new Map(Array.from(byTable, ([table, all]) => [table, all.map(({ name }) => name)]))
  } catch {
    return undefined
  }
}

/** The bridges that lead only to containers. The usual ones count before they exist. */
export function containerBridges(): string[] {
  const list = (path: string) => {
    try {
      return readdirSync(`/sys/class/net/${path}`)
    } catch {
      return undefined
    }
  }
  const isOfContainer = (name: string) => name.startsWith('veth')
  const found = (list('') ?? []).filter(
    (name) =>
      /^[\w.-]+$/.test(name) && !isOfContainer(name) && list(`${name}/brif`)?.every(isOfContainer),
  )
  return [...new Set(['meseta0', 'docker0', ...found])].sort()
}

/**
 * A local route makes the range reachable without any other route. Only one program can add it, so
 * it also keeps the clusters on one host apart.
 */
export async function changeRoute(verb: 'add' | 'replace' | 'delete', range: string) {
  await run('ip', ['route', verb, 'local', range, 'dev', 'lo'])
}

/** Adds the route for the first range that nothing on this host uses, and returns that range. */
export async function claimRange(ranges: readonly string[]): Promise<string> {
  const routes = await run('ip', ['-json', '-4', 'route', 'show', 'table', 'all'])
  const networks = (JSON.parse(routes) as Array<{ readonly dst: string }>).map(({ dst }) => dst)
  let problem = ''
  for (const range of ranges) {
    const used = networks.find((network) => liesIn(network, range))
    try {
      if (used !== undefined) throw new Error(`this host already has a route to ${used}`)
      await changeRoute('add', range)
      return range
    } catch (error) {
      problem = `cannot use the addresses ${range}: ${(error as Error).message}`
    }
  }
  throw new Error(`${problem}; choose others with --names-range`)
}

/** Wider routes, such as the default one, are fine: they do not say that the range is in use. */
function liesIn(network: string, range: string): boolean {
  const [address = '', bits = '32'] = network.split('/')
  const list = new BlockList()
  list.addSubnet(range.replace('/16', ''), 16)
  return Number(bits) >= 16 && list.check(address)
}
