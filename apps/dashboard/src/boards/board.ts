import { pathOf } from "../shell/route.ts";

export interface PinnedChart {
  readonly title: string;
  readonly query: string;
}

/** The broker's limits, which the fields apply as the user types. */
export const NAME_LENGTH_MAX = 80;
export const TITLE_LENGTH_MAX = 200;

export function boardPath(name: string): string {
  return pathOf("explore", "boards", name);
}
