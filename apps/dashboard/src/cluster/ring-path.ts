import type { Arc } from "@mon/hashring";

/** A circle in a picture. */
export interface Circle {
  readonly x: number;
  readonly y: number;
  readonly radius: number;
}

/** Positions on the ring are the integers from 0 to one less than this. */
const KEY_SPACE = 2 ** 32;
/** Longer arcs are drawn in pieces, because an SVG arc of half a circle or more is ambiguous. */
const PIECE_MAX = KEY_SPACE / 4;

/** Returns the coordinates of a position. Position 0 is at the top, and positions increase clockwise. */
export function pointAt(position: number, { x, y, radius }: Circle): readonly [x: number, y: number] {
  const angle = (position / KEY_SPACE) * 2 * Math.PI;
  return [x + radius * Math.sin(angle), y - radius * Math.cos(angle)];
}

/** Returns, for each broker, an SVG path of the arcs of which it is the first owner. O(arcs). */
export function pathsOf(arcs: readonly Arc[], circle: Circle): Map<string, string> {
  const paths = new Map<string, string[]>();
  for (const { start, end, owners } of arcs) {
    const owner = owners[0];
    if (owner === undefined) continue;
    const path = paths.get(owner) ?? [];
    paths.set(owner, path);
    path.push(`M${coordinates(start, circle)}`);
    for (let from = start; from <= end; from += PIECE_MAX) {
      const to = Math.min(from + PIECE_MAX, end + 1);
      path.push(`A${circle.radius} ${circle.radius} 0 0 1 ${coordinates(to, circle)}`);
    }
  }
  return new Map([...paths].map(([owner, path]) => [owner, path.join("")]));
}

function coordinates(position: number, circle: Circle): string {
  return pointAt(position, circle)
    .map((coordinate) => coordinate.toFixed(2))
    .join(" ");
}
