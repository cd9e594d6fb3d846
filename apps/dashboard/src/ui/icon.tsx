import type { VNode } from "preact";

const PATHS = {
  good: "M3.5 8.5l3 3 6-7",
  warning: "M8 2.5l6 11H2zM8 6.5v3.2M8 11.4v.6",
  bad: "M4.5 4.5l7 7M11.5 4.5l-7 7",
  waiting: "M8 4.5v3.8l2.5 1.5M8 1.8a6.2 6.2 0 100 12.4 6.2 6.2 0 000-12.4",
  search: "M7 2.5a4.5 4.5 0 100 9 4.5 4.5 0 000-9M10.4 10.4L14 14",
  light:
    "M8 5a3 3 0 100 6 3 3 0 000-6M8 1v1.5M8 13.5V15M1 8h1.5M13.5 8H15M3 3l1 1M12 12l1 1M13 3l-1 1M4 12l-1 1",
  dark: "M13.5 9.7A6 6 0 016.3 2.5a6 6 0 107.2 7.2z",
  auto: "M2 3.5h12v8H2zM5.5 14h5",
  close: "M4.5 4.5l7 7M11.5 4.5l-7 7",
  copy: "M5.5 5.5h8v8h-8zM10.5 5.5v-3h-8v8h3",
  ascending: "M8 13V3M4 7l4-4 4 4",
  descending: "M8 3v10M4 9l4 4 4-4",
  open: "M4 6l4 4 4-4",
  maintenance: "M5.5 3.5v9M10.5 3.5v9",
  chosen: "M3.5 8.5l3 3 6-7",
  language:
    "M1.5 3.5h7M5 2v1.5M7 3.5C6.5 6.5 4.5 8.5 2 9.5M3.2 5.5C4 7.2 5.2 8.4 6.8 9.2M8 14l3.2-7.5 3.3 7.5M9.1 11.7h4.3",
  neutral: "M5 8h6",
  info: "M8 7.5v3.5M8 5v.4M8 1.8a6.2 6.2 0 100 12.4 6.2 6.2 0 000-12.4",
  left: "M10 3.5L5.5 8l4.5 4.5",
  right: "M6 3.5L10.5 8 6 12.5",
  toEnd: "M4 3.5L8.5 8 4 12.5M12 3.5v9",
  signOut: "M6.5 2.5h-4v11h4M6.5 8H14M11 5l3 3-3 3",
  zoomIn: "M7 2.5a4.5 4.5 0 100 9 4.5 4.5 0 000-9M10.4 10.4L14 14M5.2 7h3.6M7 5.2v3.6",
  zoomOut: "M7 2.5a4.5 4.5 0 100 9 4.5 4.5 0 000-9M10.4 10.4L14 14M5.2 7h3.6",
  link: "M6.5 9.5l3-3M7.2 4.4l1.2-1.2a3.1 3.1 0 014.4 4.4l-1.2 1.2M8.8 11.6l-1.2 1.2a3.1 3.1 0 01-4.4-4.4l1.2-1.2",
  external: "M6.5 3.5h-3v9h9v-3M9.5 2.5h4v4M13.5 2.5l-6 6",
  add: "M8 3v10M3 8h10",
  remove: "M2.5 4.5h11M6 4.5v-2h4v2M4 4.5l.6 9h6.8l.6-9",
  edit: "M2.5 13.5l.7-3.2L11 2.5 13.5 5l-7.8 7.8z",
  download: "M8 2.5v8M4.5 7L8 10.5 11.5 7M3 13.5h10",
  pin: "M5.5 2.5h5M6.3 2.5v4L4 9.5h8l-2.3-3v-4M8 9.5V14",
  changes: "M1.5 9.5h3L7 3l2.5 10 1.5-3.5h3.5",
  overview: "M2.5 2.5h4.2v4.2H2.5zM9.3 2.5h4.2v4.2H9.3zM2.5 9.3h4.2v4.2H2.5zM9.3 9.3h4.2v4.2H9.3z",
  hosts: "M2 2.5h12V7H2zM2 9h12v4.5H2zM4.5 4.75h.3M4.5 11.25h.3",
  explore: "M2 2.5v11h12M4.8 10l2.7-3.7 2.3 2.2L13.5 4",
  critical: "M5.5 2h5L14 5.5v5L10.5 14h-5L2 10.5v-5zM8 5v3.5M8 10.7v.4",
  boards: "M2 2.5h12v11H2zM2 6.5h12M7 6.5v7",
  alerts: "M2.8 11.5h10.4L12 9.5v-3a4 4 0 00-8 0v3zM6.8 14h2.4",
  silenced: "M2.8 11.5h10.4L12 9.5v-3a4 4 0 00-8 0v3zM6.8 14h2.4M2 2l12 12",
  cluster: "M6.3 2h3.4v3.4H6.3zM1.8 10.6h3.4V14H1.8zM10.8 10.6h3.4V14h-3.4zM8 5.4V8M3.5 10.6V8h9v2.6",
  settings:
    "M2 4.5h6.5M12 4.5h2M2 11.5h2M7.5 11.5H14M10.2 2.8a1.7 1.7 0 100 3.4 1.7 1.7 0 000-3.4M5.8 9.8a1.7 1.7 0 100 3.4 1.7 1.7 0 000-3.4",
} as const;

/** The names of the icons. */
export type IconName = keyof typeof PATHS;

/** An icon in the colour of the text. Screen readers skip it, so it always needs a label beside it. */
export function Icon({ name }: { name: IconName }): VNode {
  return (
    <svg class="icon" viewBox="0 0 16 16" aria-hidden="true">
      <path d={PATHS[name]} />
    </svg>
  );
}
