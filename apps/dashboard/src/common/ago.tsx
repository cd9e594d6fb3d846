import type { VNode } from "preact";
import { formatAge, formatInstant } from "./freshness.ts";

/** How long ago something was; the instant is its title. */
export function Ago({ atMs, nowMs }: { readonly atMs: number; readonly nowMs: number }): VNode {
  return (
    <time dateTime={new Date(atMs).toISOString()} title={formatInstant(atMs)}>
      {formatAge(atMs, nowMs)}
    </time>
  );
}
