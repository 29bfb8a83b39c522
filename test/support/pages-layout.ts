/** Checks that a user can reach every control of a web page, at the widths that matter. */
import type { Page } from 'playwright-core'

/** A phone, and the two ends of the range in which a side panel leaves the least room. */
const widths = [390, 1024, 1280]

/** What is wrong with the current page, each with its width. */
export async function layoutProblems(page: Page): Promise<string[]> {
  const problems: string[] = []
  for (const width of widths) {
    await page.setViewportSize({ width, height: 900 })
    const found = await page.evaluate(problemsInPage)
    problems.push(...found.map((problem) => `at ${width} px, ${problem}`))
  }
  return problems
}

/** Runs in the page. */
function problemsInPage(): string[] {
  const nameOf = (element: Element) =>
    `<${element.localName}> ${element.ariaLabel ?? element.textContent?.slice(0, 60)}`

  /** Only as a user can. `scrollIntoView` would also scroll what hides its overflow. */
  const scrollToStart = (control: Element) => {
    const start = () => control.getClientRects()[0]!
    for (let box = control.parentElement; box !== null; box = box.parentElement) {
      if (!/auto|scroll/.test(getComputedStyle(box).overflow)) continue
      const { left, top, height } = box.getBoundingClientRect()
      box.scrollBy(start().left - left - 8, start().top - top - height / 2)
    }
    if (start().top < 100 || start().bottom > innerHeight)
      scrollBy(0, start().top - innerHeight / 2)
    return start()
  }

  const isReachable = (control: Element) => {
    const { left, right, top, height } = scrollToStart(control)
    // The text of a link may end in an ellipsis, but other controls must be whole.
    const places = control.matches('a:not(.button)') ? [left + 3] : [left + 3, right - 3]
    return places.every((x) => control.contains(document.elementFromPoint(x, top + height / 2)))
  }

  const controls = [...document.querySelectorAll('a[href], button, input, select, summary')].filter(
    (each) => each.checkVisibility() && !each.matches('.skip, .unseen, svg *'),
  )
  const sticksOut = (table: Element) =>
    table.getBoundingClientRect().right > table.parentElement!.getBoundingClientRect().right + 1 &&
    getComputedStyle(table.parentElement!).overflowX === 'visible'
  const problems = [
    ...(document.documentElement.scrollWidth > innerWidth ? ['the page is too wide'] : []),
    ...[...document.querySelectorAll('table')]
      .filter(sticksOut)
      .map((table) => `${nameOf(table)} is wider than its place`),
    ...controls.filter((each) => !isReachable(each)).map((each) => `${nameOf(each)} is covered`),
  ]
  scrollTo(0, 0)
  return [...new Set(problems)]
}
