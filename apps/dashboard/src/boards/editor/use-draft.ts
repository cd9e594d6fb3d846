import { fromJson, toJson } from "@bufbuild/protobuf";
import { type Board, type BoardLayout, BoardLayoutSchema, BoardSchema } from "@mon/proto";
import { useEffect, useState } from "preact/hooks";
import { loadDraft, storeDraft } from "../../shell/draft-storage.ts";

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

function encode({ base, layout }: Draft): object {
  return { base: toJson(BoardSchema, base), layout: toJson(BoardLayoutSchema, layout) };
}

function decode(text: string): Draft {
  const { base, layout } = JSON.parse(text);
  return { base: fromJson(BoardSchema, base), layout: fromJson(BoardLayoutSchema, layout) };
}

function confirmUnload(event: Event): void {
  event.preventDefault();
}

/** Sets or drops the draft of a board. The browser asks before it closes a page with unsaved changes. */
export function keepDraft(name: string, draft: Draft | undefined): void {
  if (draft === undefined) drafts.delete(name);
  else drafts.set(name, draft);
  storeDraft(`board:${name}`, draft && isChanged(draft) ? encode(draft) : undefined);
  if ([...drafts.values()].some(isChanged)) addEventListener("beforeunload", confirmUnload);
  else removeEventListener("beforeunload", confirmUnload);
}

/** The draft of a board, which is undefined unless the user is editing it. */
export function useDraft(name: string): [Draft | undefined, (draft: Draft | undefined) => void] {
  const [draft, setDraft] = useState(() => {
    if (!drafts.has(name)) keepDraft(name, loadDraft(`board:${name}`, decode));
    return drafts.get(name);
  });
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
