import type { Board, BoardLayout } from "@mon/proto";
import { useEffect, useState } from "preact/hooks";

/** The unsaved state of a board. */
export interface Draft {
  /** The version that the user began with. Saving fails if the stored one has another revision. */
  readonly base: Board;
  readonly layout: BoardLayout;
}

/** At most one draft for each board. They outlive the editor, so that the user can look something up in another view. */
const drafts = new Map<string, Draft>();

export function draftOf(base: Board): Draft {
  return { base, layout: base.layout! };
}

export function isChanged({ base, layout }: Draft): boolean {
  return layout !== base.layout;
}

function confirmUnload(event: Event): void {
  event.preventDefault();
}

/** Sets or drops the draft of a board. The browser asks before it closes a page with unsaved changes. */
export function keepDraft(name: string, draft: Draft | undefined): void {
  if (draft === undefined) drafts.delete(name);
  else drafts.set(name, draft);
  if ([...drafts.values()].some(isChanged)) addEventListener("beforeunload", confirmUnload);
  else removeEventListener("beforeunload", confirmUnload);
}

/** The draft of a board, which is undefined unless the user is editing it. */
export function useDraft(name: string): [Draft | undefined, (draft: Draft | undefined) => void] {
  const [draft, setDraft] = useState(drafts.get(name));
  // An unchanged draft would only hide later changes, such as a chart that the user pins.
  useEffect(
    () => () => {
      const left = drafts.get(name);
      if (left !== undefined && !isChanged(left)) keepDraft(name, undefined);
    },
    [name],
  );
  return [
    draft,
    (next) => {
      keepDraft(name, next);
      setDraft(next);
    },
  ];
}
