import { setTimeout as delay } from "node:timers/promises";
import { pathOfSection, SECTIONS } from "../../../apps/dashboard/src/shell/sections.ts";
import type { Visitor } from "../../../apps/dashboard/test/support/visitor.ts";
import { filled, type Step, type Subject, stepTimeoutMs } from "./step.ts";

/** Pages to which no link leads, or which show nothing without a parameter. */
const withParameters = ["/hosts/$host", "/explore?expr=sum by ($label) ($metric)", "/changes"];
/** A page has loaded when it has had no new request for this long. */
const quietMs = 1_200;

/** Yields a step for each page of the console. It finds them by following the links of the pages that have run. */
export function* pageSteps(subject: Subject, visitor: Visitor): Generator<Step> {
  const paths = new Set([...SECTIONS.map(pathOfSection), ...withParameters]);
  const kinds = new Set([...paths].map(kindOf));
  for (const path of paths) {
    const run = async (): Promise<number> => {
      const { ms, links } = await visit(visitor, subject.httpUrl, filled(path, subject));
      for (const link of links) {
        if (!kinds.has(kindOf(link))) paths.add(link);
        kinds.add(kindOf(link));
      }
      return ms;
    };
    yield { name: `#${path.includes("$") ? path : kindOf(path)}`, run };
  }
}

/** Replaces the id of a host, an alert or a rule with `*`, so that one page of each kind is timed. */
function kindOf(path: string): string {
  return path.replace(/^(\/hosts\/|\/alerts\/(?=[0-9a-f]+$)|\/alerts\/rules\/(?=.*\/)).+/, "$1*");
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
