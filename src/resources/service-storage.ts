/** Recognises the reservations and volumes that the scheduler makes for services with storage. */
import type { ReservationInfo, Resource } from '../../protocol/v1/index.ts'
import { homeLabel } from '../../protocol/work.ts'

/** The name of the service, the index of the instance, and a random part. */
const instanceId = /^.+-\d+-[0-9a-f]{8}$/
/** The same, followed by the directory. */
const volumeId = /^.+-\d+-[0-9a-f]{8}-./

/** The reservation for an instance of a service. Its principal is the owner of the service. */
export function serviceReservation({ reservations }: Resource): ReservationInfo | undefined {
  return reservations?.find(({ labels }) =>
    labels?.labels?.some(({ key, value = '' }) => key === homeLabel && instanceId.test(value)),
  )
}

/** A volume on a statically reserved disk has no label, so only its id tells. */
export function isStaticServiceVolume({ reservations, disk }: Resource): boolean {
  return reservations?.at(-1)?.type === 'STATIC' && volumeId.test(disk?.persistence?.id ?? '')
}
