import { useEffect, useState } from "preact/hooks";
import { usePreference } from "./preference.ts";

/** A theme that is shown. */
export type Theme = "light" | "dark";
/** A theme that is chosen: `auto` follows the system. */
export type ThemeChoice = Theme | "auto";

/** Returns the next choice in the cycle of system, light and dark. */
export function nextChoice(choice: ThemeChoice): ThemeChoice {
  return choice === "auto" ? "light" : choice === "light" ? "dark" : "auto";
}

/** Returns the chosen theme, the theme that is shown, and a setter. The browser remembers the choice. */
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
  // This must happen before the children render, because charts read their colours from the style sheet when they are created.
  document.documentElement.dataset.theme = theme;
  return { choice, theme, choose };
}
