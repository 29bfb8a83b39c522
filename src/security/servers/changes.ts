/** Audit entries for a change of the shared authority. They come from its versions, so no command can omit them. */
import { isDeepStrictEqual } from 'node:util'
import type { AuditEntry } from '../audit/index.ts'
import { kindOf } from '../http/credentials.ts'
import { httpCredentialsFile, tokensIn } from '../http/token-file.ts'
import { keysOf } from './broker-files.ts'
import { addressText } from './server.ts'
import { certificateOf, type SharedAuthority } from './shared-authority.ts'

/** Something that gives access. */
interface Grant {
  /** Differs for each secret. It is not recorded. */
  readonly identity: string
  readonly name: string
  readonly details: ReadonlyArray<string | false | undefined>
}

interface Kind {
  readonly added: string
  readonly removed?: string
  valid(shared: SharedAuthority, nowMs: number): Grant[]
}

const until = (expires: string | undefined) => expires && `until ${expires}`

const kinds: readonly Kind[] = [
  {
    added: 'ROTATE_KEY',
    valid: (shared) =>
      Object.entries(keysOf(shared).roles).map(([name, seed]) => ({
        identity: String(seed),
        name,
        details: [],
      })),
  },
  {
    added: 'ISSUE_LOGIN',
    removed: 'REVOKE_LOGIN',
    valid: (shared) =>
      keysOf(shared)
        .issued.filter(({ revoked, waiting }) => revoked === undefined && waiting === undefined)
        .map(({ key, name, role, expires }) => ({
          identity: key,
          name,
          details: [role, until(expires)],
        })),
  },
  {
    added: 'ISSUE_TOKEN',
    removed: 'REVOKE_TOKEN',
    valid: ({ files }) =>
      tokensIn(Buffer.from(files[httpCredentialsFile] ?? ''))
        .filter(({ waiting }) => !waiting)
        .map((token) => ({
          identity: `${token.principal} ${token.secret_sha256 ?? token.secret}`,
          name: token.principal,
          details: [token.read_only && kindOf(token), until(token.expires)],
        })),
  },
  {
    added: 'CREATE_JOIN_TOKEN',
    removed: 'REVOKE_JOIN_TOKEN',
    // Expired ones are removed along with other changes, which is not a revocation.
    valid: ({ join_tokens }, nowMs) =>
      join_tokens
        .filter(({ revoked, expires }) => !revoked && !(Date.parse(expires ?? '') <= nowMs))
        .map(({ id, role, expires }) => ({
          identity: id,
          name: id,
          details: [role, until(expires)],
        })),
  },
  {
    added: 'SET_SERVER',
    removed: 'REMOVE_SERVER',
    valid: ({ servers }) =>
      servers.map((server) => ({
        identity: `${server.id} ${addressText(server)}`,
        name: server.name,
        details: [addressText(server)],
      })),
  },
]

export function changesBetween(
  former: SharedAuthority,
  next: SharedAuthority,
  nowMs: number,
): AuditEntry[] {
  const of = next.cluster
  const entries = [
    ...kinds.flatMap((kind) => changesOf(kind, kind.valid(former, nowMs), kind.valid(next, nowMs))),
    ...(certificateOf(former) === certificateOf(next) ? [] : [{ call: 'RENEW_AUTHORITY', of }]),
    ...(former.restoring && !next.restoring ? [{ call: 'RESTORE_BACKUP', of }] : []),
  ]
  const isSame = isDeepStrictEqual(former.files, next.files)
  return entries.length > 0 || isSame ? entries : [{ call: 'CHANGE_AUTHORITY', of }]
}

function changesOf({ added, removed }: Kind, former: Grant[], next: Grant[]): AuditEntry[] {
  const identities = new Set(former.map(({ identity }) => identity))
  const names = new Set(next.map(({ name }) => name))
  const entry = (call: string, { name, details }: Grant) => ({
    call,
    of: name,
    details: details.filter(Boolean).join(', ') || undefined,
  })
  const ended = new Map(former.filter(({ name }) => !names.has(name)).map((it) => [it.name, it]))
  return [
    ...next.filter(({ identity }) => !identities.has(identity)).map((each) => entry(added, each)),
    ...(removed === undefined ? [] : [...ended.values()].map((each) => entry(removed, each))),
  ]
}
