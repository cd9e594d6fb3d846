import { useMemo } from "preact/hooks";
import { useRoute } from "../shell/router.ts";
import { hashFromState, type PageState, stateFromHash } from "./page-state.ts";

/** The choice and filter of hosts, kept in the route's parameters, and a way to change some of it. */
export function usePageState(): [PageState, (change: Partial<PageState>) => void] {
  const { params, setParams } = useRoute();
  const state = useMemo(() => stateFromHash(params.toString()), [params]);
  const fieldsOf = (each: PageState): [string, string][] => [
    ...new URLSearchParams(hashFromState(each).slice(1)),
  ];
  const change = (part: Partial<PageState>): void => {
    const removed = fieldsOf(state).map(([name]) => [name, null]);
    setParams(Object.fromEntries([...removed, ...fieldsOf({ ...state, ...part })]));
  };
  return [state, change];
}
