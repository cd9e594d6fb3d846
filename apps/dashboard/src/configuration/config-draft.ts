/** What the user is about to send: edits of keys, or a rollback. */
export type ConfigDraft = { readonly baseVersion: number } & (
  | {
      readonly kind: "change";
      /** New values by key; null unsets one. */
      readonly edits: ReadonlyMap<string, string | null>;
    }
  | { readonly kind: "rollback"; readonly version: number }
);

/**
 * The draft with an edit of one key; null when no edit is left. Its base stays the version that the user saw at the
 * first edit, so that the broker refuses it if another change came since.
 *
 * @param value - null to unset the key, undefined to drop its edit
 */
export function withEdit(
  draft: ConfigDraft | null,
  seenVersion: number,
  key: string,
  value: string | null | undefined,
): ConfigDraft | null {
  const begun = draft?.kind === "change" ? draft : undefined;
  const edits = new Map(begun?.edits);
  if (value === undefined) edits.delete(key);
  else edits.set(key, value);
  return edits.size === 0 ? null : { kind: "change", baseVersion: begun?.baseVersion ?? seenVersion, edits };
}
