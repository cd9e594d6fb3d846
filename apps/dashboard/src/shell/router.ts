import { type Context, createContext } from "preact";
import { useContext, useLayoutEffect, useMemo, useState } from "preact/hooks";
import { DEFAULT_RANGE } from "../time/time-range.ts";
import { browserZone } from "../time/zone.ts";
import { hashOf, type Params, type Route, routeFromHash, type TimeParams, timeParamsOf } from "./route.ts";

/** The current route, and the ways to leave it. */
export interface Router extends Route {
  /** Returns the `href` of a path. The time range and zone are kept unless `params` sets them. */
  readonly href: (path: string, params?: Params) => string;
  /** Goes to a path, as a click on its link would. */
  readonly navigate: (path: string, params?: Params, options?: { readonly replace?: boolean }) => void;
  /** Changes some parameters of the current route. Only with `push` does Back undo the change. */
  readonly setParams: (params: Params, options?: { readonly push?: boolean }) => void;
}

export const RouterContext: Context<Router | null> = createContext<Router | null>(null);

/** Returns the current route. */
export function useRoute(): Router {
  const router = useContext(RouterContext);
  if (router === null) throw new Error("useRoute needs a RouterContext around it");
  return router;
}

/** Follows the URL's hash, and keeps valid time parameters in it. */
class HashHistory {
  #time: TimeParams = { ...DEFAULT_RANGE, tz: browserZone() };
  onChange: (hash: string) => void = () => {};

  /** Completes the browser's URL, and returns its hash. */
  read(): string {
    const { path, params } = routeFromHash(location.hash);
    this.#time = timeParamsOf(params, this.#time, Date.now());
    const hash = hashOf(path, params, { ...this.#time });
    if (hash !== location.hash) history.replaceState(null, "", hash);
    return hash;
  }

  readonly href: Router["href"] = (path, params) =>
    hashOf(path, new URLSearchParams({ ...this.#time }), params);

  readonly navigate: Router["navigate"] = (path, params, { replace = false } = {}) =>
    this.#go(this.href(path, params), !replace);

  readonly setParams: Router["setParams"] = (changes, { push = false } = {}) => {
    const { path, params } = routeFromHash(location.hash);
    this.#go(hashOf(path, params, changes), push);
  };

  #go(hash: string, push: boolean): void {
    if (hash === location.hash) return;
    if (push) history.pushState(null, "", hash);
    else history.replaceState(null, "", hash);
    this.onChange(this.read());
  }
}

/** Provides the value of {@link RouterContext}. */
export function useHashRouter(): Router {
  const [hashes] = useState(() => new HashHistory());
  const [hash, setHash] = useState(() => hashes.read());
  useLayoutEffect(() => {
    hashes.onChange = setHash;
    const changed = (): void => setHash(hashes.read());
    addEventListener("hashchange", changed);
    return () => removeEventListener("hashchange", changed);
  }, [hashes]);
  const { href, navigate, setParams } = hashes;
  return useMemo(() => ({ ...routeFromHash(hash), href, navigate, setParams }), [hash]);
}
