/** The scheduler of services and jobs, as the master sees it. */
import type { FrameworkInfo } from '../v1/index.ts'

/** The default of the scheduler's `--framework-name`. */
export const schedulerFrameworkName = 'services'

/**
 * Whether the cluster has services or jobs. If so, a scheduler that does not listen has failed;
 * otherwise the cluster may simply run without one.
 */
export function expectsScheduler(
  frameworks: Iterable<{ readonly framework_info: FrameworkInfo }>,
): boolean {
  return [...frameworks].some(({ framework_info }) => isSchedulerFramework(framework_info))
}

export function isSchedulerFramework({ name, labels }: FrameworkInfo): boolean {
  const hasLabel = labels?.labels?.some(({ key }) => key === schedulerLabel) ?? false
  return name === schedulerFrameworkName || hasLabel
}

/** Marks the scheduler's framework if it has another name. */
export const schedulerLabel = 'meseta.scheduler'
