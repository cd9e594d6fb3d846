import type { Day } from "./day.ts";

const WIDTH = 960;
const LEFT = 56;
const RIGHT = WIDTH - 16;
const LOADS = { top: 44, bottom: 250 };
const COPIES = { top: 304, bottom: 440 };
const HEIGHT = 480;

/** Draws a day as an SVG: the brokers' loads over time, and what each change copied compared with the minimum. */
export function drawDay(day: Day, hours: number): string {
  const x = (minute: number): number => LEFT + ((RIGHT - LEFT) * minute) / (hours * 60);
  return `<svg xmlns="http://www.w3.org/2000/svg" viewBox="0 0 ${WIDTH} ${HEIGHT}" font-family="system-ui, sans-serif" font-size="12" fill="#171b22">
<title>A day of a ring: loads of its brokers, and what its changes copy</title>
<rect width="${WIDTH}" height="${HEIGHT}" fill="#ffffff"/>
${loads(day, x)}
${copies(day, x)}
${hourTicks(hours, x)}
</svg>
`;
}

function loads({ looks, changes }: Day, x: (minute: number) => number): string {
  const most = Math.max(1.5, ...looks.map(({ heaviest }) => heaviest));
  const least = Math.min(0.5, ...looks.map(({ lightest }) => lightest));
  const y = (load: number): number =>
    LOADS.bottom - ((LOADS.bottom - LOADS.top) * (load - least)) / (most - least);
  const line = (colour: string, value: (look: Day["looks"][number]) => number, dash = ""): string => {
    const points = looks.map((look) => `${place(x(look.minute))},${place(y(value(look)))}`).join(" ");
    return `<polyline points="${points}" fill="none" stroke="${colour}" stroke-width="1.5" stroke-dasharray="${dash}"/>`;
  };
  return [
    `<text x="${LEFT}" y="18" font-weight="600">Hosts of a broker, in fair shares</text>`,
    legend(LEFT, 34, [
      ["#d45f00", "heaviest"],
      ["#4175bd", "99 of 100 have at most"],
      ["#00724a", "lightest"],
      ["#595f68", "heaviest, by copies held"],
    ]),
    ...changes.map(({ minute, kind }) => {
      const colour = kind === "join" ? "#b9d7c9" : "#ecc9ad";
      return `<line class="change" x1="${place(x(minute))}" x2="${place(x(minute))}" y1="${LOADS.top}" y2="${LOADS.bottom}" stroke="${colour}"/>`;
    }),
    ...[least, 0.75, 1, 1.25, most].map((load) => gridLine(y(load), load.toFixed(2))),
    line("#d45f00", ({ heaviest }) => heaviest),
    line("#4175bd", ({ p99 }) => p99),
    line("#00724a", ({ lightest }) => lightest),
    line("#595f68", ({ heaviestHolder }) => heaviestHolder, "4 3"),
  ].join("\n");
}

function copies({ changes }: Day, x: (minute: number) => number): string {
  const most = Math.max(...changes.map(({ copied }) => copied), 0.01) * 1.1;
  const y = (part: number): number => COPIES.bottom - ((COPIES.bottom - COPIES.top) * part) / most;
  return [
    `<text x="${LEFT}" y="278" font-weight="600">Copied by each change, in parts of one copy of everything</text>`,
    legend(LEFT, 294, [
      ["#00724a", "a broker joins"],
      ["#d45f00", "a broker leaves"],
      ["#171b22", "the least that has to be copied"],
    ]),
    ...[0, most / 2, most].map((part) => gridLine(y(part), `${(part * 100).toFixed(1)} %`)),
    ...changes.map(({ minute, kind, copied, least }) => {
      const [left, colour] = [x(minute) - 2.5, kind === "join" ? "#00724a" : "#d45f00"];
      const bar = `<rect x="${place(left)}" y="${place(y(copied))}" width="5" height="${place(COPIES.bottom - y(copied))}" fill="${colour}"/>`;
      return `${bar}<line x1="${place(left - 2)}" x2="${place(left + 7)}" y1="${place(y(least))}" y2="${place(y(least))}" stroke="#171b22" stroke-width="1.5"/>`;
    }),
  ].join("\n");
}

function hourTicks(hours: number, x: (minute: number) => number): string {
  const every = hours > 12 ? 3 : 1;
  return Array.from({ length: Math.floor(hours / every) + 1 }, (_, i) => i * every)
    .map(
      (hour) =>
        `<text x="${place(x(hour * 60))}" y="${COPIES.bottom + 20}" text-anchor="middle" fill="#5a6473">${hour} h</text>`,
    )
    .join("\n");
}

function gridLine(y: number, label: string): string {
  return `<line x1="${LEFT}" x2="${RIGHT}" y1="${place(y)}" y2="${place(y)}" stroke="#e1e4ea"/><text x="${LEFT - 8}" y="${place(y + 4)}" text-anchor="end" fill="#5a6473">${label}</text>`;
}

function legend(x: number, y: number, entries: readonly (readonly [colour: string, text: string])[]): string {
  let left = x;
  return entries
    .map(([colour, text]) => {
      const at = left;
      left += 30 + text.length * 6.6;
      return `<line x1="${at}" x2="${at + 14}" y1="${y - 4}" y2="${y - 4}" stroke="${colour}" stroke-width="3"/><text x="${at + 19}" y="${y}" fill="#5a6473">${text}</text>`;
    })
    .join("");
}

function place(coordinate: number): string {
  return coordinate.toFixed(1);
}
