// Chooses the victims of preemption: meseta start master --preemption shares --allocator "$PWD/preemption-policy.mjs"
export default {
  name: 'scratch-first',
  preemptionCost({ role, tasks, resources, seconds }) {
    if (tasks.some(({ labels }) => labels.keep === 'true')) return Number.POSITIVE_INFINITY
    if (role === 'scratch') return 0.001
    // The work that would be lost.
    return 1 + (resources.cpus ?? 0) * seconds
  },
}
