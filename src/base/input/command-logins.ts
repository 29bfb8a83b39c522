/** Finds the passwords in the options of programs, for looks-secret.ts. Pure. */

/** The start of a command of one of these programs, up to some later word. */
const after = (programs: string) =>
  String.raw`(?:^|[\s'"=(]|bin/)(?:${programs})\s(?:[^;&|\n]{0,300}\s)?`
const password = String.raw`(?!["']?\$)(?:"[^"]+"|'[^']+'|[^\s'"]+)`
/** `-p` also publishes the ports of containers. */
const notPorts = String.raw`(?![\d.]+:\d)`

/** `-u ann:PASSWORD` of curl, in any spelling. Docker means a user and a group by it, and rsync a host and a path. */
const ofUser = [
  String.raw`(?<=(?:^|[\s'"])(?:-[sSfLkviIgGNOJ#]*[uU] *|--(?:proxy-)?user[ =]+)['"]?[A-Za-z][\w.@\\-]{0,100}:)`,
  String.raw`(?!\$|(?:nobody|nogroup|www-data|users|staff)(?!\S))`,
  String.raw`(?!(?<=${after('docker|podman|nerdctl')}\S*)(?<!${after('curl')}\S*)(?:[a-z_-]+|\d+)(?![^\s'"]))`,
  String.raw`(?<!${after('rsync|cp')}\S*)[^\s'"]+`,
].join('')

/** The client of MySQL takes a word after `-p` and a space for the name of a database. */
const ofFlag = [
  `(?<=${after(String.raw`mysql\w*|mariadb[\w-]*|7z[ar]?|(?:un)?rar`)}-p)${notPorts}`,
  String.raw`(?<=(?:^|\s)-u ?[a-z]\w*\s(?:[^;&|\n]{0,300}\s)?-p)(?=\S*\d)(?!\d+(?:\s|$))${notPorts}`,
  `(?<=${after('mongo(?:sh|dump|restore)|(?:docker|podman|skopeo) login')}-p ?)`,
  String.raw`(?<=\bsshpass -p ?|${after('redis-cli')}-a |${after('sqlcmd|bcp|ipmitool')}-P ?)`,
].map((before) => `${before}(?!-)${password}`)

/** Oracle's `ann/PASSWORD@db`. Elsewhere, it must not be a path, a package with a version, or a principal of Kerberos. */
const login = String.raw`[A-Za-z][\w$#]{0,100}/`
const database = String.raw`//|\(|\d+(?:\.\d+){3}|[\w.-]+:\d+(?:[/:\s]|$)|[a-z][\w-]*(?:(?:\.[a-z][\w-]*){2,}|\.(?:world|local|internal))?(?:[\s'"]|$)|[A-Z]\w*(?:[\s'"]|$)`
const version = String.raw`v\d|sha256:|[\da-f]{7,40}\b|(?:main|master|HEAD|latest|next|stable|beta|dev|develop|nightly)(?![\w.-])`
const ofOracle = [
  String.raw`(?<=(?:${after('sqlplus|sqlldr|rman|expdp|impdp')}(?:\w+=)?['"]?|jdbc:oracle:\w+:)${login})[^\s/@]+(?=@)`,
  String.raw`(?<=(?:^|[\s'"=])${login})[^\s/@]+(?=@(?!${version})(?:${database}))`,
]

export const commandLogin = new RegExp([ofUser, ...ofFlag, ...ofOracle].join('|'), 'g')

/** A variable such as `MYSQL_OPTS` has the options without their program. */
export function withProgram(words: readonly string[], value: string): string {
  if (words.includes('mysql') || words.includes('mariadb')) return `mysql ${value}`
  if (words.includes('docker') || words.includes('podman')) return `docker ${value}`
  if (words.includes('rsync')) return `rsync ${value}`
  return words.some((word) => /^(?:ora|oracle|dsn|conn\w*)$/.test(word))
    ? `sqlplus ${value}`
    : value
}
