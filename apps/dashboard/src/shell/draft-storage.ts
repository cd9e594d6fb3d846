/** Keeps unsaved edits in the tab's storage, so that they survive the reload or the form that a new sign-in needs. */

const PREFIX = "mon.draft:";

/** Consoles below different paths of one proxy share their storage. */
const keyOf = (name: string): string => `${PREFIX}${location.pathname}:${name}`;

/** Returns undefined if there is no such draft, or if it cannot be decoded. */
export function loadDraft<Draft>(name: string, decode: (text: string) => Draft): Draft | undefined {
  try {
    const text = sessionStorage.getItem(keyOf(name));
    return text === null ? undefined : decode(text);
  } catch {
    return undefined;
  }
}

/** Stores a draft as JSON, or removes it if it is undefined. */
export function storeDraft(name: string, draft: object | undefined): void {
  try {
    // A failed write must not leave an older version behind.
    sessionStorage.removeItem(keyOf(name));
    if (draft !== undefined) sessionStorage.setItem(keyOf(name), JSON.stringify(draft));
  } catch {
    // Storage is disabled or full, so the draft does not survive a reload.
  }
}

export function clearDrafts(): void {
  for (const key of Object.keys(sessionStorage))
    if (key.startsWith(keyOf(""))) sessionStorage.removeItem(key);
}
