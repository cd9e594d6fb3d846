import { Code, ConnectError } from "@connectrpc/connect";

const RELOADED_AT_KEY = "mon.proxyReloadedAtMs";
const ROUTE_KEY = "mon.proxyRoute";
const RELOAD_INTERVAL_MS = 30_000;
const REASON = "the proxy in front of the broker asks you to sign in";

/** Sends an RPC. @throws {ConnectError} for which {@link isProxyRefusal} holds, if a sign-in proxy responds instead of the broker */
export const fetchThroughProxy: typeof fetch = async (url, init) => {
  // The content security policy would turn a redirect to a sign-in page into an ordinary network error.
  const response = await fetch(url, { ...init, redirect: "manual" });
  if (await asksToSignIn(response)) throw new ConnectError(REASON, Code.Unavailable);
  return response;
};

export function isProxyRefusal(error: unknown): boolean {
  return ConnectError.from(error).rawMessage === REASON;
}

async function asksToSignIn(response: Response): Promise<boolean> {
  const { type, status, headers } = response;
  if (type === "opaqueredirect") return true;
  if (status === 200) return headers.get("content-type")?.startsWith("text/html") ?? false;
  if (status !== 401 && status !== 403) return false;
  // The broker refuses a call with an error of the Connect protocol, or with a hint about its host names.
  return !/"code": ?"(unauthenticated|permission_denied)"|listen\.hostNames/.test(
    await response.clone().text(),
  );
}

/**
 * Reloads the page, so that the proxy can sign the user in. To avoid a loop, it does so again only if the last reload has helped, and
 * was not just now.
 *
 * @param hasReachedBroker - whether the broker has responded since the page was loaded
 */
export function reloadForSignIn(hasReachedBroker: boolean): void {
  try {
    const lastMs = Number(sessionStorage.getItem(RELOADED_AT_KEY));
    if (lastMs > 0 && (!hasReachedBroker || Date.now() - lastMs < RELOAD_INTERVAL_MS)) return;
    sessionStorage.setItem(RELOADED_AT_KEY, `${Date.now()}`);
    sessionStorage.setItem(ROUTE_KEY, location.hash);
    location.reload();
  } catch {
    // Without storage a loop cannot be detected, so the banner leaves the reload to the user.
  }
}

/** Returns to the view that was open before the sign-in. A proxy cannot do that, because it never sees the URL's hash. */
export function restoreRoute(): void {
  try {
    const hash = sessionStorage.getItem(ROUTE_KEY);
    sessionStorage.removeItem(ROUTE_KEY);
    if (hash !== null && location.hash === "") history.replaceState(null, "", hash);
  } catch {
    // Without storage no route was saved.
  }
}
