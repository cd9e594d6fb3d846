import type { Unit } from "../i18n/unit.ts";
import { pathOf } from "../shell/route.ts";

export interface PinnedChart {
  readonly title: string;
  readonly query: string;
  readonly unit?: Unit | undefined;
  /** The text of "Filter series". */
  readonly filter?: string | undefined;
}

/** The broker's limits, which the fields apply as the user types. */
export const NAME_LENGTH_MAX = 80;
export const TITLE_LENGTH_MAX = 200;
export const DESCRIPTION_LENGTH_MAX = 4_000;
export const PANEL_ITEMS_MAX = 40;
export const RELATIVE_TIME_PATTERN: RegExp = /^(?:now-)?\d{1,6}[smhdwMy](?:\/[hdwMy])?$|^now\/[hdwMy]$|\$/;
export const STEP_PATTERN: RegExp = /^(?:\d{1,6}[smhdw])+$|\$/;

export function boardPath(name: string): string {
  return pathOf("boards", name);
}
