/** The type in a Content-Type header, in lower case and without parameters such as `charset`. */
export function mediaTypeOf(header: string | null | undefined): string | undefined {
  return header?.split(';', 1)[0]?.trim().toLowerCase()
}
