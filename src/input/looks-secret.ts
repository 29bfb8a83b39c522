/** Recognizes secrets that nobody has declared, by their names and by their form. Pure. */

const mask = '***'

/** A login of the cluster: a join line, a key or token of NATS, or a broker's URL with a login. */
const clusterLogin =
  /\bmeseta1\.[\w.-]{16,}|\bS[AOU][A-Z2-7]{56}\b|NATS USER JWT[\s\S]*|(?<=\b(?:nats|tls|NATS|TLS):\/\/)[^\s/]*(?=@)/g

/** Private keys, JSON web tokens, and the tokens of services that give them a prefix. */
const knownForm =
  /-----BEGIN [A-Z ]*PRIVATE KEY[\s\S]*|(?<![\w-])(?:eyJ[\w-]{8,}\.[\w-]{8,}\.[\w-]*|(?:gh[pousr]_|github_pat_|glpat-|xox[abps]-)[\w-]{20,})/g

/** A password may have any character, but digits before a slash are a port. */
const urlLogin = /(?<=:\/\/)(?:[^\s/:@[]*:(?!\d*[/?#])\S*|[^\s/?#]+)(?=@(?!sha256:))/g
/** As for a proxy, in a data source of Go, or in the options of curl. */
const bareLogin =
  /^(?!mailto:)[\w.-]+:[^\s/]+(?=@(?!sha256:))|(?<=(?:^|\s)(?:-u|--user) ['"]?[a-z][\w.@-]*:)(?!\$)[^\s'"]+/g

/** `NAME=`, `"NAME": `, or `--NAME `. */
const label = /(?<![\w.-])(?:([\w.-]+)["']?\s*[=:](?!\/\/)\s*|--([\w.-]+) +(?!-))/g
const labelled = /"[^"]+"|'[^']+'|(?:(?:Bearer|Basic|token) +)?[^\s"'&;]+/iy

/** Words of a name, in lower case. Names such as `PGPASSWORD` have no break before theirs. */
const certain =
  /(?:token|secrets?|pass(?:words?|wd|phrase|code)|(?:api|access|secret|private|priv|master)keys?)$|^pass$/
/** These also name switches, numbers and files, as in `MAX_TOKENS` and `USE_AUTH`. */
const likely =
  /^(?:keys?|tokens|pw|psw|cookie|pat|jwt|sig|signature|bearer|webhook|authorization)$|(?:pwd|(?<!by|com|ask|multi)pass|credentials?|creds|auth)$/
const plainValue = /^(?:|true|false|yes|no|on|off|none|\d{1,6}|(?:~|\.\.?)?\/[\w./-]*)$/i

function wordsOf(name: string): string[] {
  const spaced = name.replaceAll(/(?<=[a-z])(?=[A-Z])|(?<=[A-Z])(?=[A-Z][a-z])/g, ' ')
  return spaced.toLowerCase().match(/[a-z]+/g) ?? []
}

function hasSecretWord(words: readonly string[], value: string): boolean {
  if (words.some((word) => certain.test(word))) return true
  return words.some((word) => likely.test(word)) && !plainValue.test(value)
}

/** Whether a variable or a field has the name of a secret, and not of the place of one. */
export function isNamedSecret(name: string, value: string): boolean {
  const words = wordsOf(name)
  if (/^(?:file|path|dir)$/.test(words.at(-1) ?? '')) return false
  // A desktop has sessions too, with short values or paths.
  if (words.includes('session') && /^[\w+=-][\w+/=-]{31,}$/.test(value)) return true
  if (words.slice(-2).join() === 'auth,url') return false
  return words.includes('key', 1) || hasSecretWord(words, value)
}

/** Whether a variable is secret, by its name or by its value. */
export function looksSecret(name: string, value: string): boolean {
  // A function of bash is code, which may well assign to `key`.
  if (name.startsWith('BASH_FUNC_')) return hasSecretForm(value)
  return isNamedSecret(name, value) || hasSecretForm(value) || maskLabelled(value) !== value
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

function hasSecretForm(text: string): boolean {
  if (isClusterLogin(text) || text.search(knownForm) >= 0 || text.search(bareLogin) >= 0)
    return true
  // A login without a password is a user's name, or a token in its place.
  return (text.match(urlLogin) ?? []).some((login) => /:.|^(?=.*\d)\w{20,}:?$/.test(login))
}

/** The text for others to read, without the logins and queries of URLs either. */
export function maskSecrets(text: string): string {
  const query = /(?<=:\/\/[^\s?]{1,2000}\?)[^\s"']+/g
  const forms = [clusterLogin, knownForm, urlLogin, bareLogin, query]
  return maskLabelled(forms.reduce((rest, form) => rest.replaceAll(form, mask), text))
}

export function withoutUrlLogin(url: string): string {
  return url.replace(urlLogin, '').replace('://@', '://')
}

/** Only the last word of a label counts: `credentials.provider` names a class. */
function maskLabelled(text: string): string {
  let [masked, end] = ['', 0]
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
