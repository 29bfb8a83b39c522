/** Optional features for tasks, and why an agent lacks some of them. */
import { agentFeatures, switchedOff } from '../../../protocol/v1/agent.ts'

export type Feature = keyof typeof agentFeatures

/** A sentence for each missing feature that says what it requires. */
export type MissingFeatures = Readonly<Partial<Record<Feature, string>>>

/** The form in which an agent registers them. */
export function featureDocuments(missing: MissingFeatures) {
  return (Object.keys(agentFeatures) as Feature[]).map((name) => {
    const reason = missing[name]
    if (reason === undefined) return { name }
    const isOff = Object.values(switchedOff).includes(reason)
    return { name, missing: reason, ...(isOff && { switched_off: true }) }
  })
}

/** The refusal of a task that needs the feature. */
export function featureRefusal(feature: Feature, missing: MissingFeatures): string | undefined {
  const reason = missing[feature]
  return reason && `this agent does not support ${agentFeatures[feature]}: ${reason}`
}
