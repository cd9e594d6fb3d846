import { useCallback, useState } from "preact/hooks";

function stored(key: string): string | null {
  try {
    return localStorage.getItem(key);
  } catch {
    // Storage is disabled, so a choice lasts as long as the page.
    return null;
  }
}

/** Returns a choice among `choices` that the browser remembers, and its setter. */
export function usePreference<Choice extends string>(
  key: string,
  choices: readonly Choice[],
  fallback: Choice,
): [Choice, (choice: Choice) => void] {
  const [choice, setChoice] = useState(() => choices.find((each) => each === stored(key)) ?? fallback);
  const choose = useCallback(
    (next: Choice) => {
      setChoice(next);
      try {
        localStorage.setItem(key, next);
      } catch {
        // Storage is disabled or full, so the choice lasts as long as the page.
      }
    },
    [key],
  );
  return [choice, choose];
}
