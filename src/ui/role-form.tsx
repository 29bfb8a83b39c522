import { useState } from 'hono/jsx/dom'
import { call } from './calls.ts'
import { Confirm } from './components.tsx'
import { LabelledField } from './fields.tsx'
import { changedQuota, numberIn, quotaFields, quotaKinds, quotaTexts } from './quota.ts'
import type { RoleRow } from './view-models/index.ts'

/** Changes the quota and the weight of a role. Sends only what was changed. */
export function RoleForm({ role, close }: { role: RoleRow; close: () => void }) {
  const [before] = useState(() => ({ quota: quotaTexts(role), weight: String(role.weight) }))
  const [quota, setQuota] = useState(before.quota)
  const [weight, setWeight] = useState(before.weight)
  const save = async () => {
    const config = changedQuota(role, before.quota, quota)
    const weight_infos =
      weight.trim() === before.weight ? [] : [{ role: role.name, weight: numberIn(weight) }]
    if (config !== undefined) await call('UPDATE_QUOTA', { quota_configs: [config] })
    if (weight_infos.length > 0) await call('UPDATE_WEIGHTS', { weight_infos })
    close()
  }
  return (
    <form class="panel" onSubmit={(event) => event.preventDefault()}>
      <h2>Role {role.name}</h2>
      {role.depth > 0 ? (
        <p class="muted">The quota of {role.name.split('/')[0]} includes this role.</p>
      ) : (
        quotaKinds.map((kind) => (
          <fieldset key={kind}>
            <legend>{kind === 'guarantees' ? 'Guarantee' : 'Limit'}</legend>
            {quotaFields(role).map(([name, title]) => (
              <LabelledField
                key={name}
                label={title}
                inputmode="decimal"
                value={quota[kind][name] ?? ''}
                change={(text) => setQuota({ ...quota, [kind]: { ...quota[kind], [name]: text } })}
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
        <Confirm sure={`Yes, change ${role.name}`} run={save}>
          Set
        </Confirm>
        <button type="button" class="button" onClick={close}>
          Cancel
        </button>
      </p>
    </form>
  )
}
