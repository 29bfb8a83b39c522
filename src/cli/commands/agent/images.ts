import type { ImagesPruned } from '../../../../protocol/operator/images.ts'
import { mebibyte } from '../../../base/bytes.ts'
import { exitCodes } from '../../../base/command-error.ts'
import { agentCandidates } from '../../../cluster/agents.ts'
import { idsIn, resolveId } from '../../../cluster/ids.ts'
import * as option from '../../../settings/option.ts'
import { clusterCommand } from '../../options/cluster-command.ts'

/** Layers may have a hundred thousand files. */
const pruneMs = 120_000

export const prune = clusterCommand({
  name: 'prune',
  operands: '[id...]',
  summary:
    'Remove the images that no container uses, and if you ask, the sandboxes of ended tasks.',
  about:
    'Without an id, it does so on all agents. A task that needs such an image later fetches it again. The output of an ended task goes with its sandbox. Volumes stay.',
  examples: [
    ['meseta agent prune host7', 'on one host'],
    ['meseta agent prune host7 --sandboxes', 'when its disk is full'],
    ['meseta agent prune --keep alpine --keep docker://registry/shop:2', 'on all, but for these'],
  ],
  own: {
    keep: option.list('an image to keep, named as tasks name it', 'IMAGE'),
    sandboxes: option.flag('also delete the sandboxes of ended tasks, of all teams'),
  },
  async run({ client, options, operands, terminal }) {
    const candidates = await agentCandidates(client)
    const chosen =
      operands.length === 0
        ? candidates
        : idsIn(operands, candidates).map((given) => resolveId('agent', given, candidates))
    const excluded_images = options.keep.map((name) => ({
      type: 'DOCKER' as const,
      docker: { name },
    }))
    const more = options.sandboxes && { ended_sandboxes: true }
    const call = { type: 'PRUNE_IMAGES', prune_images: { excluded_images }, ...more }
    const done = chosen.map(async ({ id, names: [host] }) => {
      const subject = client.subjects.agentCall(id)
      try {
        const answer = (await client.request(subject, call, pruneMs)) as ImagesPruned
        const { freed_bytes, freed_sandbox_bytes } = answer
        const bytes = freed_bytes + (freed_sandbox_bytes ?? 0)
        terminal.out(`${host}: freed ${Math.round(bytes / mebibyte)} MB\n`)
        return true
      } catch (error) {
        terminal.note(`${host}: ${(error as Error).message}`)
        return false
      }
    })
    return (await Promise.all(done)).every(Boolean) ? exitCodes.ok : exitCodes.failure
  },
})
