/**
 * Hides the values of variables from read-only logins, because that is where most programs get their
 * passwords. It applies to all that a login's context receives, so no page needs to remember it. Pure.
 */

export const hiddenValue = '(hidden)'

/** The gateway keeps the fields of Marathon's apps in these. Users' programs have no secrets there. */
const describesApp = /^(?:MARATHON_APP_(?:ID|VERSION)|MESETA_MARATHON_(?:LABELS|PORTS|SECRETS))$/

type Table = Readonly<Record<string, unknown>>

/** The same object if it has no variables, so that readers can still detect changes. */
export function withHiddenVariables<Document>(document: Document): Document {
  return hiddenIn(document) as Document
}

function hiddenIn(value: unknown): unknown {
  if (Array.isArray(value)) {
    const items = value.map(hiddenIn)
    return items.every((item, index) => item === value[index]) ? value : items
  }
  if (!isTable(value)) return value
  if (isFlagWithVariables(value)) return { ...value, value: hiddenValue }
  const fields = Object.entries(value).map(([key, given]) => [key, fieldOf(key, given)] as const)
  return fields.every(([key, shown]) => shown === value[key]) ? value : Object.fromEntries(fields)
}

function isFlagWithVariables({ name, value }: Table): boolean {
  return name === 'executor_environment_variables' && value !== ''
}

function fieldOf(key: string, given: unknown): unknown {
  if (key === 'env' && isTable(given)) return ofDocument(given)
  if (key === 'environment' && isTable(given) && Array.isArray(given.variables))
    return { variables: given.variables.map(ofCommand) }
  if (key === 'parameters' && Array.isArray(given)) return given.map(ofDockerOption)
  return hiddenIn(given)
}

function ofDocument(env: Table): Table {
  const shown = (name: string, value: unknown): unknown =>
    typeof value === 'string' && !describesApp.test(name) ? hiddenValue : hiddenIn(value)
  return Object.fromEntries(Object.entries(env).map(([name, value]) => [name, shown(name, value)]))
}

function ofCommand({ name }: Table): Table {
  return { name, type: 'VALUE', value: hiddenValue }
}

function ofDockerOption(option: unknown): unknown {
  if (!isTable(option) || (option.key !== 'env' && option.key !== 'e')) return option
  return { ...option, value: String(option.value).replace(/=.*/s, `=${hiddenValue}`) }
}

function isTable(value: unknown): value is Table {
  return (
    typeof value === 'object' &&
    value !== null &&
    !Array.isArray(value) &&
    !ArrayBuffer.isView(value)
  )
}
