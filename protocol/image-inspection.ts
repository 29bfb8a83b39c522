/**
 * The call by which the scheduler learns the digests of images. It arrives on `agentCall`. Agents
 * refuse it from logins, and gateways do not pass it on.
 */
import Type from 'typebox'
import { member, validator } from './family.ts'
import { Image } from './v1/resources.ts'

/** The agent gives up after this time. */
export const INSPECTION_MS = 100_000

export const InspectImage = member(
  'INSPECT_IMAGE',
  'The digest that the name of an image stands for now, or that of the image that a task has.',
  {
    image: Image,
    task: Type.Optional(
      Type.Object({
        /** Of the main task of an instance, which runs. */
        id: Type.String(),
        /** The init task or sidecar that has the image. */
        part: Type.Optional(Type.String()),
        user: Type.Optional(Type.String()),
        image_user: Type.Optional(Type.Boolean()),
      }),
    ),
  },
  Type.Object({
    /** Absent if the agent cannot tell. */
    digest: Type.Optional(Type.String()),
    /** What stands in for it if an earlier release has pulled the image. */
    content: Type.Optional(Type.String()),
    /** `Volumes`, `Healthcheck` and `ExposedPorts` of an image in a registry. */
    config: Type.Optional(Type.Record(Type.String(), Type.Unknown())),
    /** Why the image cannot be read. */
    problem: Type.Optional(Type.String()),
  }),
)

export const validateInspection = validator([InspectImage], { noun: 'call' })
