/** Characters that steer a terminal, or reorder the text around them. */

/** C0 except tab and line feed, DEL, C1, the marks and overrides of direction, and line separators. */
const control =
  // biome-ignore lint/suspicious/noControlCharactersInRegex: control characters are what it looks for
  /[\u0000-\u0008\u000b-\u001f\u007f-\u009f\u061c\u200e\u200f\u2028-\u202e\u2066-\u2069]/g

/** Writes them as `\u001b`, which means the same character in a string of JSON or TOML. */
export function escapeControls(text: string): string {
  return text.replace(control, (each) => `\\u${each.charCodeAt(0).toString(16).padStart(4, '0')}`)
}

export function hasControls(text: string): boolean {
  return text.search(control) !== -1
}
