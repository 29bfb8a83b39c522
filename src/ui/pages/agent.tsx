import { call } from '../calls.ts'
import {
  Confirm,
  Facts,
  factsOf,
  InTerminal,
  idFact,
  PageHeader,
  Resources,
} from '../components.tsx'
import { clockTime, plural, sentence, stateLabel } from '../format.ts'
import { Age, Time } from '../times.tsx'
import type { AgentView } from '../view-models/index.ts'
import { OwnTasks } from './task-list.tsx'

/** Maximum time for tasks to end, unless their own policy is shorter. */
const graceSeconds = 600

export function AgentPage({ view }: { view: AgentView }) {
  const { id, host, condition, tasks, until, amounts, reserved, latest } = view
  const agent_id = { value: id }
  const isIn = condition === 'active'
  const isRegistered = condition !== 'unreachable' && condition !== 'recovering'
  return (
    <>
      <PageHeader
        above={<a href="#/agents">Agents</a>}
        state={condition}
        title={host}
        actions={
          <>
            {isRegistered && !isIn && condition !== 'disconnected' && (
              <Confirm
                needs="reactivate_agents"
                sure={`Yes, offer ${host} again`}
                run={() => call('REACTIVATE_AGENT', { agent_id })}
              >
                Activate
              </Confirm>
            )}
            {isIn && (
              <>
                <Confirm
                  needs="deactivate_agents"
                  sure="Yes, stop offering it"
                  run={() => call('DEACTIVATE_AGENT', { agent_id })}
                >
                  Deactivate
                </Confirm>
                <Confirm
                  needs="drain_agents"
                  sure={`Yes, end its ${plural(tasks, 'task')} within 10 minutes`}
                  run={() =>
                    call('DRAIN_AGENT', { agent_id, max_grace_period: { seconds: graceSeconds } })
                  }
                >
                  Drain …
                </Confirm>
              </>
            )}
            <Confirm
              dangerous
              needs="mark_agents_gone"
              sure={`Yes, mark ${host} as gone for good`}
              run={() => call('MARK_AGENT_GONE', { agent_id })}
            >
              Mark gone …
            </Confirm>
          </>
        }
      >
        {condition === 'draining' && until !== undefined
          ? `Drains until ${clockTime(until).slice(0, 5)}`
          : sentence(stateLabel(condition)[1])}
        , {plural(tasks, 'active task')}
      </PageHeader>
      <div class="columns">
        <div>
          {amounts.length > 0 && <Resources amounts={amounts} />}
          <section class="section">
            <h2>Tasks</h2>
            <OwnTasks latest={latest} of="agent" id={id} name={host} />
          </section>
          {reserved.length > 0 && (
            <section class="section">
              <h2>Reserved</h2>
              <Facts
                facts={reserved.map(({ role, amounts: kept, volumes }) => [
                  role,
                  [
                    ...kept.map(({ name, value }) => `${name} ${value}`),
                    ...volumes.map((volume) => `volume ${volume}`),
                  ].join(', '),
                ])}
              />
            </section>
          )}
        </div>
        <aside class="side">
          <Facts
            facts={[
              idFact(id),
              ['Address', view.address],
              ['Version', view.version],
              ['Up for', view.since !== undefined && <Age since={view.since} />],
              ['Unreachable for', view.lostAt !== undefined && <Age since={view.lostAt} />],
              ['Registered', view.registered !== undefined && <Time at={view.registered} />],
            ]}
          />
          <Facts facts={factsOf(view.attributes)} />
          <InTerminal commands={[`meseta agent info ${host}`]} />
        </aside>
      </div>
    </>
  )
}
