import { hashOf, type Params, pathOf } from "./route.ts";

/** The sections of version 0.2, by their anchors. */
const SECTIONS: ReadonlyMap<string, string> = new Map([
  ["hosts", "/hosts"],
  ["charts", "/hosts"],
  ["alerts", "/alerts"],
  ["cluster", "/cluster"],
  ["intake", "/settings/intake"],
  ["configuration", "/settings/configuration"],
]);
const HOST_FILTERS = ["q", "state", "source", "maintenance", "sort"];

/** Translates a link to the page of version 0.2, such as `#hosts=web-1&range=1h`, to a route. Other hashes are returned as they are. */
export function upgradedHash(hash: string): string {
  const text = hash.replace(/^#/, "");
  if (text === "" || text.startsWith("/")) return hash.replace(/^#\/explore\/boards(?=[/?]|$)/, "#/boards");
  const section = SECTIONS.get(text);
  if (section !== undefined) return `#${section}`;

  const old = new URLSearchParams(text);
  const range = old.get("range");
  const to = (path: string, kept: readonly string[] = [], added: Params = {}): string =>
    hashOf(path, new URLSearchParams(), {
      ...Object.fromEntries(kept.map((name) => [name, old.get(name)])),
      ...added,
      ...(range !== null && { from: `now-${range}`, to: "now" }),
    });
  const hosts = (old.get("hosts") ?? "").split(",").filter(Boolean);
  const isFiltered = HOST_FILTERS.some((name) => old.has(name));
  const opened = old.get("open");
  if (old.get("config") === "yes") return to("/settings/configuration");
  if (old.get("metric")) return to("/explore", ["metric", "hosts", "series"]);
  if (opened) return to(pathOf("hosts", opened));
  if (hosts.length === 1 && !isFiltered) return to(pathOf("hosts", hosts[0]!));
  return hosts.length > 0 || isFiltered || old.has("after")
    ? to("/hosts", HOST_FILTERS, { compare: hosts.join(",") })
    : to("/");
}
