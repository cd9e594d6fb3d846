import { formatCount } from "../i18n/unit.ts";

/** A count with its noun: `1 host`, `3 hosts`, `12.3 k hosts`. */
export function plural(count: number, noun: string): string {
  return `${formatCount(count)} ${noun}${count === 1 ? "" : "s"}`;
}
