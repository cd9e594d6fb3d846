import { setTimeout as delay } from "node:timers/promises";
import { pathOfSection, SECTIONS } from "../../../apps/dashboard/src/shell/sections.ts";
import type { Visitor } from "../../../apps/dashboard/test/support/visitor.ts";
import { filled, type Step, type Subject, stepTimeoutMs } from "./step.ts";

/** Pages to which no link leads, or which show nothing without a parameter. */
const withParameters = ["/hosts/$host", "/explore?expr=sum by ($label) ($metric)", "/changes"];
/** More links than this below one path are items, such as hosts or rules, and only the first is followed. */
const tabsMax = 8;
/** A page has loaded when it has had no new request for this long. */
const quietMs = 1_200;

/** Yields a step for each page of the console. It finds them by following the links of the pages that have run. */
export function* pageSteps(subject: Subject, visitor: Visitor): Generator<Step> {
  const paths = new Set([...SECTIONS.map(pathOfSection), ...withParameters]);
  /** The paths whose items are covered. */
  const listed = new Set(["/hosts"]);
  for (const path of paths) {
    const run = async (): Promise<number> => {
      const { ms, links } = await visit(visitor, subject.httpUrl, filled(path, subject));
      for (const [parent, siblings] of Map.groupBy(links, (link) => link.replace(/\/[^/]*$/, ""))) {
        const areItems = parent !== "" && siblings.length > tabsMax;
        if (!listed.has(parent))
          for (const link of areItems ? siblings.slice(0, 1) : siblings) paths.add(link);
        if (areItems) listed.add(parent);
      }
      return ms;
    };
    yield { name: `#${path}`, run };
  }
}

/** Opens a page in a new window. Its time ends with its last response, not counting streams and requests that it repeats. */
async function visit(
  visitor: Visitor,
  origin: string,
  path: string,
): Promise<{ ms: number; links: string[] }> {
  const page = await visitor.open(origin, "healthz");
  const seen = new Set<string>();
  const open = new Set<unknown>();
  const failures: string[] = [];
  const beganMs = performance.now();
  let lastMs = beganMs;
  const end = (request: unknown): void => {
    if (open.delete(request)) lastMs = performance.now();
  };
  page.on("request", (request) => {
    const key = `${request.url()} ${request.postDataBuffer()?.length}`;
    if (!seen.has(key) && !request.url().includes("/Watch")) open.add(request);
    seen.add(key);
  });
  page.on("requestfinished", end).on("requestfailed", end);
  page.on("response", (response) => {
    if (response.status() >= 500) failures.push(`${response.status()} ${new URL(response.url()).pathname}`);
  });
  try {
    await page.goto(`${origin}/#${path}`);
    while (open.size > 0 || performance.now() - lastMs < quietMs) {
      if (performance.now() - beganMs > stepTimeoutMs) throw new Error("the page keeps loading");
      await delay(50);
    }
    if (failures.length > 0) throw new Error(failures[0]);
    const hashes = await page.evaluate<string[]>("[...document.links].map((link) => link.hash)");
    const links = hashes.filter((hash) => hash.startsWith("#/")).map((hash) => hash.slice(1).split("?")[0]!);
    return { ms: lastMs - beganMs, links: [...new Set(links)] };
  } finally {
    await visitor.leave();
  }
}
