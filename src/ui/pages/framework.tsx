import { call } from '../calls.ts'
import {
  Confirm,
  Facts,
  factsOf,
  InTerminal,
  idFact,
  PageHeader,
  resourceNames,
  Usage,
} from '../components.tsx'
import { count, duration, percent, plural, sentence, stateLabel } from '../format.ts'
import { href } from '../location.ts'
import { Time } from '../times.tsx'
import type { FrameworkView } from '../view-models/index.ts'
import { DroppedCalls } from './dropped-calls.tsx'
import { FailedOperations } from './failed-operations.tsx'
import { activeTasks } from './framework-list.tsx'
import { WhyPanel } from './offer-reasons.tsx'
import { TakenOffers } from './taken-offers.tsx'
import { OwnTasks } from './task-list.tsx'

export function FrameworkPage({ view }: { view: FrameworkView }) {
  const { id, name, condition, roles, share, webui, latest, constraints, failedOperations } = view
  const framework_id = { value: id }
  const running = activeTasks(view)
  const isOver = condition === 'ended'
  return (
    <>
      <PageHeader
        above={<a href="#/frameworks">Frameworks</a>}
        state={condition}
        title={name || id}
        actions={
          !isOver &&
          !view.locked && (
            <>
              <Confirm
                sure="Yes, rescind its offers"
                run={() => call('RESCIND_OFFERS', { framework_id })}
              >
                Rescind offers
              </Confirm>
              <Confirm
                dangerous
                sure={`Yes, end ${name} and its ${plural(running, 'task')}`}
                run={() => call('TEARDOWN', { framework_id })}
              >
                Tear down …
              </Confirm>
            </>
          )
        }
      >
        {isOver ? (
          <>
            Ended <Time at={view.ended} />
          </>
        ) : (
          `${sentence(stateLabel(condition)[1])}, ${plural(running, 'active task')}`
        )}
      </PageHeader>
      {!isOver && !view.foreign && <WhyPanel framework={id} name={name} />}
      <div class="columns">
        <div>
          <h2>Tasks</h2>
          <OwnTasks latest={latest} of="framework" id={id} name={name} />
        </div>
        <aside class="side">
          <Facts
            facts={[
              [
                roles.length === 1 ? 'Role' : 'Roles',
                roles.map((role) => (
                  <a key={role} class="link" href={href('roles')}>
                    {role}{' '}
                  </a>
                )),
              ],
              ['Share', !isOver && `${percent(share)} of the cluster`],
              ...view.amounts.map(
                (each) =>
                  [resourceNames[each.name], !isOver && <Usage key="of" of={each} />] as const,
              ),
              ['Offers lent', !isOver && view.offersLent > 0 && count(view.offersLent)],
              ['Offers taken', view.offersTaken > 0 && count(view.offersTaken)],
              ['Refused recently', failedOperations.length > 0 && count(failedOperations.length)],
              ['Calls dropped', view.callsDropped > 0 && count(view.callsDropped)],
              ['Constraints', constraints.join('; ')],
              ['Failover time', duration(view.failoverSeconds * 1000)],
            ]}
          />
          <Facts
            facts={[
              idFact(id),
              ['User', view.user],
              ['Host', view.host],
              ['Principal', view.principal],
              ['Registered', <Time key="at" at={view.since} />],
              [
                'Web page',
                webui && (
                  <a class="link" href={webui} rel="noreferrer" target="_blank">
                    {webui}
                  </a>
                ),
              ],
            ]}
          />
          <Facts facts={factsOf(view.labels)} />
          {!view.foreign && <InTerminal commands={[`meseta framework why ${id}`]} />}
        </aside>
      </div>
      <FailedOperations rows={failedOperations} />
      <DroppedCalls rows={view.dropped} />
      <TakenOffers rows={view.taken} />
    </>
  )
}
