/** `meseta security token`: logins for the HTTP APIs and the web pages of gateways. */
import { randomBytes } from 'node:crypto'
import { existsSync, mkdirSync, readFileSync } from 'node:fs'
import { dirname, join, resolve } from 'node:path'
import Type from 'typebox'
import { parseJsonText } from '../../../input/json-text.ts'
import { nameProblem } from '../../../security/broker/roles.ts'
import { writeWhole } from '../../../security/broker/store.ts'
import { type Credential, digestOf, parseCredentials } from '../../../security/http/credentials.ts'
import { httpCredentialsFile } from '../../../security/servers/shared-authority.ts'
import { commandError, usage } from '../../errors.ts'
import { command } from '../../options/command.ts'
import { directorySetting, placeOf } from './place.ts'

const defaultFile = 'meseta-security/http.json'

export const tokenCommand = command({
  name: 'token',
  operands: '<name>',
  summary: 'Create a token for the HTTP APIs and the web pages.',
  about:
    'Prints the token, and writes its digest to a file for "meseta start gateway --http-credentials". This replaces any token ' +
    'with the same name. Gateways detect changes of the file. On a server, the token works at the gateways of all servers.',
  examples: [
    ['meseta security token ops', 'for an operator'],
    ['meseta security token screen --read-only', 'with read-only access'],
    ['meseta security token ops --revoke', 'remove the token of ops'],
  ],
  own: {
    ...directorySetting,
    file: Type.String({
      description: 'the file that gateways use as --http-credentials',
      default: defaultFile,
      placeholder: 'FILE',
    }),
    read_only: Type.Boolean({ description: 'allow only reading', default: false }),
    revoke: Type.Boolean({ description: 'remove the token', default: false }),
  },
  async run({ options, operands, terminal }) {
    const [name = ''] = operands
    const problem = options.revoke ? undefined : nameProblem(name)
    if (problem !== undefined) throw usage(`${JSON.stringify(name)}: ${problem}`)
    const token = randomBytes(32).toString('base64url')
    const readOnly = options.read_only ? { read_only: true } : {}
    const edit = (path: string) => {
      const present = readCredentials(path)
      const others = present.filter(({ principal }) => principal !== name)
      if (options.revoke && others.length === present.length)
        throw commandError('NOT_FOUND', { kind: 'login', id: name })
      const login = { principal: name, secret_sha256: digestOf(token), ...readOnly }
      write(path, options.revoke ? others : [...others, login])
    }
    const place = options.file === defaultFile ? placeOf(options.dir, terminal) : undefined
    const path = place ? join(place.directory, httpCredentialsFile) : resolve(options.file)
    if (place?.isShared)
      await place.change(({ directory }) => edit(join(directory, httpCredentialsFile)))
    else edit(path)
    terminal.out(options.revoke ? `${name} is revoked\n` : `${token}\n`)
    if (!options.revoke && !place?.isShared)
      terminal.note(`Gateways use it with: meseta start gateway --http-credentials ${path}`)
  },
})

/** None if there is no such file. */
function readCredentials(path: string): Credential[] {
  if (!existsSync(path)) return []
  try {
    const credentials = parseCredentials(parseJsonText(readFileSync(path, 'utf8')))
    if (credentials.ok) return credentials.value
    throw new Error(credentials.error)
  } catch (error) {
    throw usage(`--file: ${path}: ${(error as Error).message}`)
  }
}

function write(path: string, credentials: readonly Credential[]): void {
  mkdirSync(dirname(path), { recursive: true, mode: 0o700 })
  writeWhole(path, `${JSON.stringify({ credentials }, undefined, 2)}\n`, 0o600)
}
