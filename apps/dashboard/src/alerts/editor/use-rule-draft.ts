import { useLayoutEffect, useState } from "preact/hooks";
import { loadDraft, storeDraft } from "../../shell/draft-storage.ts";
import { useRoute } from "../../shell/router.ts";
import type { RuleDraft } from "./rule-draft.ts";

interface RuleDraftState {
  readonly draft: RuleDraft;
  /** Whether the editor opened with changes that the user had not saved. */
  readonly isRestored: boolean;
  readonly change: (part: Partial<RuleDraft>) => void;
  /** Returns to the initial fields. */
  readonly discard: () => void;
}

/** The editor's fields. The tab keeps the last unsaved ones, and restores them unless the rule has changed since. */
export function useRuleDraft(initial: RuleDraft): RuleDraftState {
  const { path, params } = useRoute();
  const [base] = useState(() => JSON.stringify([path, params.get("action"), initial]));
  const [state, setState] = useState(() => {
    const stored = loadDraft<{ base: string; draft: RuleDraft }>("rule", JSON.parse);
    return stored?.base === base
      ? { draft: stored.draft, isRestored: true }
      : { draft: initial, isRestored: false };
  });
  const { draft } = state;
  useLayoutEffect(() => {
    if (draft !== initial) storeDraft("rule", { base, draft });
  }, [base, draft, initial]);
  return {
    ...state,
    change: (part) => setState((before) => ({ ...before, draft: { ...before.draft, ...part } })),
    discard: () => {
      storeDraft("rule", undefined);
      setState({ draft: initial, isRestored: false });
    },
  };
}
