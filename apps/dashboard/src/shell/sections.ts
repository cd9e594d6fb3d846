/** The entries of the navigation, in order. Each has an icon and a message of the same name. */
export const SECTIONS = ["overview", "hosts", "explore", "boards", "alerts", "cluster", "settings"] as const;

export type Section = (typeof SECTIONS)[number];

export function pathOfSection(section: Section): string {
  return section === "overview" ? "/" : `/${section}`;
}

/** Returns the entry of the navigation to which a path belongs. */
export function sectionOf([first = "overview"]: readonly string[]): Section | undefined {
  if (first === "targets") return "hosts";
  return first === "changes" ? "explore" : SECTIONS.find((section) => section === first);
}
