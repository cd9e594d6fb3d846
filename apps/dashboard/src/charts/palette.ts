/** How a line is drawn. */
export interface LineStyle {
  /** The number of its colour, from 1: `--line-1` and so on in the style sheets. */
  readonly colour: number;
  /** Lengths of dashes and gaps in pixels; empty for a solid line. */
  readonly dash: readonly number[];
}

/** The number of colours. They are based on the palette of Okabe and Ito, which is safe for colour blindness. */
export const COLOURS = 8;

const DASHES: readonly (readonly number[])[] = [[], [6, 3], [2, 3]];

/** Returns the style of the n-th line. When the colours run out, they repeat with dashes. */
export function lineStyle(index: number): LineStyle {
  return { colour: (index % COLOURS) + 1, dash: DASHES[Math.floor(index / COLOURS) % DASHES.length]! };
}
