import type { Goal } from "./goal.ts";

/** The results of one part of the benchmark. */
export interface Findings {
  readonly table: string;
  readonly goals: readonly Goal[];
}
