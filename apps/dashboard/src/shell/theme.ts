import { useEffect, useState } from "preact/hooks";
import { usePreference } from "./preference.ts";

/** A theme that is shown. */
export type Theme = "light" | "dark";
/** A theme that is chosen: `auto` follows the system. */
export type ThemeChoice = Theme | "auto";

/** The choice after this one: the system's, light, dark, and round again. */
export function nextChoice(choice: ThemeChoice): ThemeChoice {
  return choice === "auto" ? "light" : choice === "light" ? "dark" : "auto";
}

/** The chosen theme, the one that is shown, and a way to choose; remembered by the browser. */
export function useTheme(): { choice: ThemeChoice; theme: Theme; choose: (choice: ThemeChoice) => void } {
  const [choice, choose] = usePreference<ThemeChoice>("mon.theme", ["light", "dark"], "auto");
  const [systemDark, setSystemDark] = useState(() => matchMedia("(prefers-color-scheme: dark)").matches);
  useEffect(() => {
    const query = matchMedia("(prefers-color-scheme: dark)");
    const changed = (): void => setSystemDark(query.matches);
    query.addEventListener("change", changed);
    return () => query.removeEventListener("change", changed);
  }, []);
  const theme: Theme = choice === "auto" ? (systemDark ? "dark" : "light") : choice;
  // Before children render: charts read their colours from the style sheet while they are built.
  document.documentElement.dataset.theme = theme;
  return { choice, theme, choose };
}
