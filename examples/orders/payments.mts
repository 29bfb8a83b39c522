/** The payment provider. */

export interface Payment {
  /** The provider takes the money only once for each key. */
  readonly key: string
  readonly order: string
  readonly cents: number
}

/** Resolves with whether the payment was approved. Rejects if that is not known. */
export type Charge = (payment: Payment, signal: AbortSignal) => Promise<boolean>

/** For trying the example without a provider. */
export const pretend: Charge = async ({ cents }) => cents <= 100_000

export function providerAt(url: string): Charge {
  return async ({ key, ...payment }, signal) => {
    const response = await fetch(url, {
      method: 'POST',
      headers: { 'content-type': 'application/json', 'idempotency-key': key },
      body: JSON.stringify(payment),
      signal: AbortSignal.any([signal, AbortSignal.timeout(10_000)]),
    })
    const text = await response.text()
    if (response.ok || response.status === 402) return response.ok
    throw new Error(`the payment provider answered with ${response.status}: ${text}`)
  }
}
