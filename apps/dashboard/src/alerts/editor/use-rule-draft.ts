import { useLayoutEffect, useMemo, useState } from "preact/hooks";
import { loadDraft, storeDraft } from "../../shell/draft-storage.ts";
import { useRoute } from "../../shell/router.ts";
import type { RuleDraft } from "./rule-draft.ts";

interface RuleDraftState {
  readonly draft: RuleDraft;
  /** Whether the editor opened with changes that the user had not saved. */
  readonly isRestored: boolean;
  /** Whether the rule has changed since the user began those changes. */
  readonly isRebased: boolean;
  readonly change: (part: Partial<RuleDraft>) => void;
  /** Returns to the initial fields. */
  readonly discard: () => void;
}

interface StoredEdits {
  /** Identifies the editor. */
  readonly page: string;
  /** The initial fields as JSON. */
  readonly base: string;
  readonly edits: Partial<RuleDraft>;
}

/** The editor's fields: what the user has typed, over the initial ones. The tab keeps what was typed, even if the rule changes. */
export function useRuleDraft(initial: RuleDraft): RuleDraftState {
  const { path, params } = useRoute();
  const [page] = useState(() =>
    JSON.stringify([path, ...["action", "index", "expr"].map((name) => params.get(name))]),
  );
  const base = JSON.stringify(initial);
  const [state, setState] = useState<StoredEdits & { isRestored: boolean }>(() => {
    const stored = loadDraft<StoredEdits>("rule", JSON.parse);
    return stored?.page === page
      ? { ...stored, isRestored: true }
      : { page, base, edits: {}, isRestored: false };
  });
  useLayoutEffect(() => {
    if (Object.keys(state.edits).length > 0) storeDraft("rule", state);
  }, [state]);
  return {
    draft: useMemo(() => ({ ...initial, ...state.edits }), [base, state]),
    isRestored: state.isRestored,
    isRebased: state.base !== base,
    change: (part) => setState((before) => ({ ...before, edits: { ...before.edits, ...part } })),
    discard: () => {
      storeDraft("rule", undefined);
      setState({ page, base, edits: {}, isRestored: false });
    },
  };
}
