/**
 * The call by which the scheduler learns the digests of images. It arrives on `agentCall`. Agents
 * refuse it from logins, and gateways do not pass it on.
 */
import Type from 'typebox'
import { member, validator } from '../schemas/family.ts'
import { Image } from '../v1/resources.ts'

/** The agent gives up after this time. */
export const INSPECTION_MS = 100_000

export const InspectImage = member(
  'INSPECT_IMAGE',
  'The digest that the name of an image stands for now.',
  {
    image: Image,
    /** COMPAT(0.9.0): its scheduler asks for the image of a running task, and must not get the newest one. */
    task: Type.Optional(Type.Object({ id: Type.String() })),
  },
  Type.Object({
    /** Absent if the agent cannot tell. */
    digest: Type.Optional(Type.String()),
    /** What stands in for it if the image was stored without its digest. */
    content: Type.Optional(Type.String()),
    /** `Volumes`, `Healthcheck` and `ExposedPorts` of the image. */
    config: Type.Optional(Type.Record(Type.String(), Type.Unknown())),
    /** Why the image cannot be read. */
    problem: Type.Optional(Type.String()),
  }),
)

export const validateInspection = validator([InspectImage], { noun: 'call' })
