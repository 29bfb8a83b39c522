/** Recognizes secrets that nobody has declared, by their names and by their form. Pure. */
import { commandLogin, withProgram } from './command-logins.ts'

const mask = '***'

/** A login of the cluster: a join line, a key or token of NATS, or a broker's URL with a login. */
const clusterLogin =
  /\bmeseta1\.[\w.-]{16,}|\bS[AOU][A-Z2-7]{56}\b|NATS USER JWT[\s\S]*|(?<=\b(?:nats|tls|NATS|TLS):\/\/)[^\s/]*(?=@)/g

/** Private keys, JSON web tokens, and the tokens of services that give them a prefix. */
const knownForm =
  /-----BEGIN [A-Z ]*PRIVATE KEY[\s\S]*|(?<![\w-])(?:eyJ[\w-]{8,}\.[\w-]{8,}\.[\w-]*|(?:gh[pousr]_|github_pat_|glpat-|xox[abps]-|[sr]k_(?:live|test)_|whsec_|sk-(?:proj|ant)-)[\w-]{20,})/g

/** A password may have any character, but digits before a slash are a port. */
const urlLogin = /(?<=:\/\/)(?:[^\s/:@[]*:(?!\d*[/?#])\S*|[^\s/?#]+)(?=@(?!sha256:))/g
/** As for a proxy, or in a data source of Go. */
const bareLogin = /^(?!mailto:)[\w.-]+:[^\s/]+(?=@(?!sha256:))/g

/** `NAME=`, `"NAME": `, or `--NAME `. */
const label = /(?<![\w.-])(?:([\w.-]+)["']?\s*[=:](?!\/\/)\s*|--([\w.-]+) +(?!-))/g
const labelled = /"[^"]+"|'[^']+'|(?:(?:Bearer|Basic|token) +)?[^\s"'&;]+/iy

/** Words of a name, in lower case. Names such as `PGPASSWORD` have no break before theirs. */
const certain =
  /(?:token|secrets?|pass(?:words?|wd|wrd|phrase|code)|pswr?d|(?:api|access|secret|private|priv|master)keys?)$|^pass$/
/** These also name switches, numbers and files, as in `MAX_TOKENS` and `USE_AUTH`. */
const likely =
  /^(?:keys?|tokens|pw|psw|pword|cookies?|pat|jwt|sig|signature|bearer|webhook|authorization)$|(?:pwd|(?<!by|com|ask|multi)pass|credentials?|creds|auth|sess(?:ion)?id)$/
const plainValue = /^(?:|true|false|yes|no|on|off|none|\d{1,6}|(?:~|\.\.?)?\/[\w./-]*)$/i

/** The last words of names that describe a login, as in `AUTH_METHOD` and `COOKIE_DOMAIN`. */
const attribute =
  /(?:^| )(?:methods?|mode|type|scheme|provider|backend|driver|host|hostname|domain|port|server|url|uri|endpoint|issuer|audience|realm|scopes?|name|user|username|client id|region|timeout|ttl|age|lifetime|samesite|algorithm|version)$/
/** The sessions of desktops and terminals admit nobody. */
const localSession =
  /^(?:xdg|desktop|gdm|gnome|kde|lx|mate|cinnamon|konsole|dbus|i?term|wt|shell|tmux|screen|zellij|atuin|security(?=sessionid))(?: |session)/

/** Names of secrets that also name other things, and the values that can only be those. */
const harmless: ReadonlyArray<readonly [name: RegExp, value: RegExp]> = [
  [
    /token (?:url|uri|endpoint)$/,
    /^https?:\/\/[\w.-]+(?::\d+)?(?:(?:\/(?:[a-z_.-]{1,20}|oauth2|v[\d.]{1,4}))*\/(?:\w{0,10}token|oauth2?))?\/?$/,
  ],
  [/(?:^| )(?:sort|partition|foreign|shard) keys?$/, /^-?[a-z]{1,12}(?:[_.,A-Z][a-z]{1,12}){0,3}$/],
  [
    /(?:^| )pub(?:lic)? keys?$/,
    /^(?:(?:ssh|ecdsa)-[\w-]+ AAAA[\w+/=]+(?: [\w@.-]+)?|-----BEGIN (?:RSA )?PUBLIC KEY-----[\w\s+/=\\]+-----END (?:RSA )?PUBLIC KEY-----|age1[a-z\d]{58}|pk_(?:live|test)_\w+|[\w~./-]+\.pub)\s*$/,
  ],
]

function wordsOf(name: string): string[] {
  const spaced = name.replaceAll(/(?<=[a-z])(?=[A-Z])|(?<=[A-Z])(?=[A-Z][a-z])/g, ' ')
  return (
    spaced
      .toLowerCase()
      .replace(/(?<=sess|session)[ _.-]id/, 'id')
      .match(/[a-z]+/g) ?? []
  )
}

function hasSecretWord(words: readonly string[], value: string): boolean {
  if (words.some((word) => certain.test(word))) return true
  return words.some((word) => likely.test(word)) && !plainValue.test(value)
}

/** Whether a variable or a field has the name of a secret, and not of the place of one. */
export function isNamedSecret(name: string, value: string): boolean {
  const words = wordsOf(name)
  if (/^(?:file|path|dir)$/.test(words.at(-1) ?? '')) return false
  const phrase = words.join(' ')
  if (harmless.some(([names, values]) => names.test(phrase) && values.test(value))) return false
  if (words.includes('key', 1) || words.some((word) => certain.test(word))) return true
  if (phrase.includes('session') && localSession.test(phrase)) return false
  if (words.includes('session') && /^[\w+=-][\w+/=-]{31,}$/.test(value)) return true
  // The address of a webhook is its secret.
  if (attribute.test(phrase) && !words.includes('webhook')) return false
  const isSecretAtEnd = /(?:session|\bsess| sk|connect sid)$/.test(phrase)
  return isSecretAtEnd ? !plainValue.test(value) : hasSecretWord(words, value)
}

/** Whether a variable is secret, by its name or by its value. */
export function looksSecret(name: string, value: string): boolean {
  if (hasSecretForm(value) || withProgram(wordsOf(name), value).search(commandLogin) >= 0)
    return true
  // A function of bash is code, which may well assign to `key`.
  if (name.startsWith('BASH_FUNC_')) return false
  return isNamedSecret(name, value) || maskLabelled(value) !== value
}

/** For a file of settings, whose format is unknown: any mention of a secret counts. */
export function mentionsSecret(text: string): boolean {
  const mention = /secret|passw|passphrase|token|(?:access|account|api|private)[._-]?key/i
  const pairs = text.replaceAll(/\s*<\/name>\s*<value>/g, '=').replaceAll('<', ' <')
  return mention.test(text) || looksSecret('', pairs)
}

export function isClusterLogin(text: string): boolean {
  return text.search(clusterLogin) >= 0
}

export function hasSecretForm(text: string): boolean {
  if (isClusterLogin(text) || text.search(knownForm) >= 0 || text.search(bareLogin) >= 0)
    return true
  // A login without a password is a user's name, or a token in its place.
  return (text.match(urlLogin) ?? []).some((login) => /:.|^(?=.*\d)\w{20,}:?$/.test(login))
}

/** The text for others to read, without the logins and queries of URLs either. */
export function maskSecrets(text: string): string {
  const query = /(?<=:\/\/[^\s?]{1,2000}\?)[^\s"']+/g
  const forms = [clusterLogin, knownForm, urlLogin, bareLogin, commandLogin, query]
  return maskLabelled(forms.reduce((rest, form) => rest.replaceAll(form, mask), text))
}

export function withoutUrlLogin(url: string): string {
  return url.replace(urlLogin, '').replace('://@', '://')
}

/** Only the last word of a label counts: `credentials.provider` names a class. */
function maskLabelled(text: string): string {
  let masked = ''
  let end = 0
  for (const { 0: whole, 1: field, 2: flag = '', index } of text.matchAll(label)) {
    const words = wordsOf(field ?? flag).slice(-1)
    if (index < end || !hasSecretWord(words, mask)) continue
    labelled.lastIndex = index + whole.length
    const [value = ''] = labelled.exec(text) ?? []
    const bare = value.replaceAll(/^["']|["']$/g, '')
    if (/^$|^\$[{(A-Za-z_][\w{}()]*$/.test(bare) || !hasSecretWord(words, bare)) continue
    masked += text.slice(end, index) + whole + mask
    end = index + whole.length + value.length
  }
  return masked + text.slice(end)
}
