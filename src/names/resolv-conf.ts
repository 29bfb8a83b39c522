/** Reads the host's resolv.conf(5), and derives tasks' files from the host's files. Pure. */
import { namesZone } from '../../protocol/network/domains.ts'

/** Without any, the C library asks the host itself. */
export function nameServersIn(text: string): string[] {
  const servers = [...text.matchAll(/^nameserver[ \t]+([^\s#;]+)/gm)].map(([, each = '']) => each)
  return servers.length === 0 ? ['127.0.0.1'] : servers
}

/** systemd-resolved writes `fe80::1%2`, but libuv takes only the name of a device. */
export function withNamedZone(
  address: string,
  devices: () => NodeJS.Dict<ReadonlyArray<{ readonly scopeid?: number | undefined }>>,
): string {
  return address.replace(/(?<=%)\d+$/, (zone) => {
    const found = Object.entries(devices()).find(([, all]) =>
      all?.some(({ scopeid }) => scopeid === Number(zone)),
    )
    return found?.[0] ?? zone
  })
}

function wordsAfter(keyword: RegExp, text: string): string[][] {
  const lines = text.split('\n').map((line) => line.replace(/[#;].*/, '').trim())
  return lines
    .map((line) => line.split(/\s+/))
    .filter(([first = '']) => keyword.test(first))
    .map((words) => words.slice(1))
}

function optionsIn(text: string): string[] {
  return wordsAfter(/^options$/, text).flat()
}

/**
 * Names only our resolver, because musl asks all servers at once, and believes the first one that
 * says "no such name".
 * @param hostname its domain is searched if the host's file names none
 */
export function taskResolvConf(
  host: string,
  resolver: string,
  domain: string,
  hostname = '',
): string {
  const search =
    wordsAfter(/^(search|domain)$/, host).at(-1) ?? /\.(.+)/.exec(hostname)?.slice(1) ?? []
  // With ndots:0, the host's servers would be asked for a short name first.
  const options = optionsIn(host).filter((option) => option !== 'ndots:0')
  return [
    `nameserver ${resolver}`,
    `search ${[domain, ...search.filter((each) => each !== '.')].join(' ')}`,
    ...(options.length > 0 ? [`options ${options.join(' ')}`] : []),
    '',
  ].join('\n')
}

/** Of a task's file: whether it comes from `taskResolvConf`. */
export function hasResolver(text: string): boolean {
  return roleDomainsIn(text).length > 0
}

function roleDomainsIn(text: string): string[] {
  const search = wordsAfter(/^search$/, text).at(-1) ?? []
  return search.slice(0, 1).filter((domain) => `.${domain}`.endsWith(`.${namesZone}`))
}

/**
 * A task's file with the settings of its container.
 * @param servers none: the file's servers stay
 */
export function withDnsSettings(
  text: string,
  servers: readonly string[],
  search: readonly string[] | undefined,
): string {
  const isReplaced = (line: string) =>
    (servers.length > 0 && /^nameserver\s/.test(line)) ||
    (search !== undefined && /^(search|domain)\s/.test(line))
  const domains = search === undefined ? [] : [...roleDomainsIn(text), ...search]
  return [
    ...servers.map((server) => `nameserver ${server}`),
    ...text.split('\n').filter((line) => line !== '' && !isReplaced(line)),
    ...(domains.length > 0 ? [`search ${domains.join(' ')}`] : []),
    '',
  ].join('\n')
}

/** The module `resolve` of nsswitch.conf(5) asks systemd-resolved directly, and ignores resolv.conf. */
export function taskNsswitchConf(host: string): string {
  return host.replace(/^hosts:[^#\n]*\bresolve\b[^#\n]*/m, (line) => {
    const rest = line.replace(/\s+resolve\b(\s*\[[^\]]*\])?/, '').trimEnd()
    return /\bdns\b/.test(rest) ? rest : `${rest} dns`
  })
}
