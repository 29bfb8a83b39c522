import { useState } from 'hono/jsx/dom'
import { call, Refused } from './calls.ts'
import { Confirm } from './components.tsx'
import { Form, LabelledField } from './fields.tsx'
import {
  changedQuota,
  changedWeight,
  quotaConfig,
  quotaFields,
  quotaKinds,
  quotaTexts,
} from './quota.ts'
import type { RoleRow } from './view-models/index.ts'

interface RoleFormProps {
  /** Without a name, it stands for a role that is not in use, and the form asks for the name. */
  readonly role: RoleRow
  readonly listed: readonly RoleRow[]
  readonly close: () => void
}

/** Changes the quota and the weight of a role. Sends only what was changed. */
export function RoleForm({ role: given, listed, close }: RoleFormProps) {
  const [before] = useState(() => ({ quota: quotaTexts(given), weight: String(given.weight) }))
  const [name, setName] = useState(given.name)
  const [quota, setQuota] = useState(before.quota)
  const [weight, setWeight] = useState(before.weight)
  const isNew = given.name === ''
  const role = isNew ? { ...given, name: name.trim() } : given
  const isSubrole = role.name.includes('/')
  const changes = (): Changes => ({
    quota: isSubrole ? undefined : changedQuota(role, before.quota, quota),
    weight: changedWeight(before.weight, weight),
  })
  const check = () => {
    if (role.name === '') throw new Refused('Enter the name of the role.', '', '')
    if (isNew && listed.some((each) => each.name === role.name))
      throw new Refused(`${role.name} is already listed.`, 'Click Change in its row.', '')
    if (Object.values(changes()).every((change) => change === undefined))
      throw new Refused('Enter a new quota or weight.', '', '')
  }
  return (
    <Form class="panel">
      <h2>{isNew ? 'Add a role' : `Role ${role.name}`}</h2>
      {isNew && <LabelledField label="Name" value={name} change={setName} />}
      {isSubrole ? (
        <p class="muted">The quota of {role.name.split('/')[0]} includes this role.</p>
      ) : (
        quotaKinds.map((kind) => (
          <fieldset key={kind}>
            <legend>{kind === 'guarantees' ? 'Guarantee' : 'Limit'}</legend>
            {quotaFields(role).map(([of, title]) => (
              <LabelledField
                key={of}
                label={title}
                inputmode="decimal"
                value={quota[kind][of] ?? ''}
                change={(text) => setQuota({ ...quota, [kind]: { ...quota[kind], [of]: text } })}
              />
            ))}
          </fieldset>
        ))
      )}
      <fieldset>
        <legend>Fair share</legend>
        <LabelledField label="Weight" inputmode="decimal" value={weight} change={setWeight} />
      </fieldset>
      <p class="actions">
        <Confirm
          sure={`Yes, ${isNew ? 'add' : 'change'} ${role.name}`}
          check={check}
          run={() => save(role, changes()).then(close)}
        >
          Set
        </Confirm>
        <button type="button" class="button" onClick={close}>
          Cancel
        </button>
      </p>
    </Form>
  )
}

interface Changes {
  readonly quota: ReturnType<typeof changedQuota>
  readonly weight: number | undefined
}

/**
 * Saves both changes or neither, although the master has a call for each. The quota goes first,
 * because the master may find that it does not fit. If the weight then fails, the quota is put back.
 */
async function save(role: RoleRow, { quota, weight }: Changes): Promise<void> {
  if (quota !== undefined) await call('UPDATE_QUOTA', { quota_configs: [quota] })
  if (weight === undefined) return
  try {
    await call('UPDATE_WEIGHTS', { weight_infos: [{ role: role.name, weight }] })
  } catch (error) {
    if (quota === undefined) throw error
    await call('UPDATE_QUOTA', { quota_configs: [quotaConfig(role)], force: true }).catch(() => {
      const { message, code } = error as Refused
      throw new Refused('The quota was saved, but the weight was not:', message, code)
    })
    throw error
  }
}
