/** The keys of a service that are options of `docker run`. */
import type { Field } from '../../fields.ts'
import { securityFieldsOf } from '../../security-options.ts'
import { template } from '../../task-spec.ts'
import { megabytesOf } from './deploy.ts'
import { fileTextOf, pathOf } from './disk.ts'
import type { Fields } from './task.ts'
import { ComposeError, type Findings, type Value } from './value.ts'

/** What cannot be converted is left out with a warning, because most services run without it. */
function lenient<T>(findings: Findings, read: () => T): T | undefined {
  try {
    return read()
  } catch (error) {
    if (!(error instanceof ComposeError)) throw error
    findings.warn(error.finding, `is not converted: it ${error.finding.problem}`)
    return undefined
  }
}

function readerOf(service: Value, findings: Findings) {
  return {
    /** The entries of a list that the field takes. */
    list(key: string, field: Field<unknown>, textOf = (item: Value) => item.text()) {
      const texts = (service.get(key)?.items() ?? []).flatMap(
        (item) => lenient(findings, () => item.as(field, [textOf(item)]) as string[]) ?? [],
      )
      return texts.length > 0 ? [...new Set(texts)] : undefined
    },
    /** The same for the entries of a table. */
    table(field: Field<unknown>, entries: ReadonlyArray<readonly [Value, string, unknown]>) {
      const tables = entries.map(([at, name, value]) =>
        lenient(findings, () => at.as(field, { [name]: value })),
      )
      const all: Fields = Object.assign({}, ...tables)
      return Object.keys(all).length > 0 ? all : undefined
    },
    entries: (key: string) =>
      (service.get(key)?.entries() ?? []).map(([name, at]) => [at, name, at.plain()] as const),
    flag: (key: string) => lenient(findings, () => service.get(key)?.flag()) || undefined,
  }
}

/**
 * Fields of each task.
 * @param tmpfs the place, the path and the options of each
 */
export function containerOptionsOf(
  service: Value,
  tmpfs: ReadonlyArray<readonly [Value, string, string]>,
  findings: Findings,
): Fields {
  const read = readerOf(service, findings)
  const size = service.get('shm_size')
  return {
    tmpfs: read.table(template.tmpfs, tmpfs),
    read_only: read.flag('read_only'),
    cap_drop: read.list('cap_drop', template.cap_drop),
    ulimits: read.table(template.ulimits, read.entries('ulimits')),
    sysctls: read.table(template.sysctls, read.entries('sysctls')),
    shm_size: (size && lenient(findings, () => megabytesOf(size))) || undefined,
    devices: read.list('devices', template.devices, deviceOf),
    group_add: read.list('group_add', template.group_add),
    init_process: read.flag('init'),
    privileged: read.flag('privileged'),
    ...securityOf(service, findings),
  }
}

function deviceOf(item: Value): string {
  if (!item.isTable) return item.text()
  return ['source', 'target', 'permissions'].flatMap((key) => item.get(key)?.text() ?? []).join(':')
}

function securityOf(service: Value, findings: Findings): Fields {
  const all = (service.get('security_opt')?.items() ?? []).map((option) =>
    lenient(findings, () => {
      const read = (path: string) => fileTextOf(pathOf(option, path), option.at)
      const fields = securityFieldsOf(String(option.plain()), read)
      if (fields.ok) return fields.value
      throw option.error(fields.error)
    }),
  )
  return Object.assign({}, ...all)
}

/** Fields of the whole instance. */
export function hostNamesOf(service: Value, findings: Findings): Fields {
  const read = readerOf(service, findings)
  const name = (key: 'hostname' | 'domainname') => {
    const given = service.get(key)
    return given?.content ? lenient(findings, () => given.as(template[key])) : undefined
  }
  return {
    hostname: name('hostname'),
    domainname: name('domainname'),
    extra_hosts: read.table(template.extra_hosts, extraHostsOf(service)),
    dns: read.list('dns', template.dns),
    dns_search: read.list('dns_search', template.dns_search),
  }
}

/** A list may name a host several times. */
function extraHostsOf(service: Value) {
  const given = service.get('extra_hosts')
  const pairs = given?.isTable
    ? given.entries().flatMap(([name, all]) => all.items().map((at) => [at, name, at.text()]))
    : (given?.items() ?? []).map((at) => [at, ...at.text().split(/[=:](.*)/s)])
  const addresses = new Map<string, string[]>()
  return (pairs as Array<[Value, string, string?]>).map(([at, name, address = '']) => {
    const all = [...(addresses.get(name) ?? []), address.trim().replace(/^\[(.*)\]$/, '$1')]
    addresses.set(name, all)
    return [at, name.trim(), all.length === 1 ? all[0] : all] as const
  })
}

/** Names that begin with `meseta.` are ours. */
export function labelsOf(service: Value): Record<string, string> {
  const entries = service.get('labels')?.entries() ?? []
  return Object.fromEntries(
    entries
      .filter(([name]) => /^(?!meseta\.)./.test(name))
      .map(([name, value]) => [name, String(value.plain() ?? '')]),
  )
}
