import { fileURLToPath } from "node:url";
import type { BrowserContextOptions, Page } from "playwright-core";
import { afterAll, afterEach, beforeAll, beforeEach, expect } from "vitest";
import { BrokerProcess } from "../../../../tools/harness/broker-process.ts";
import { Fleet } from "./fleet.ts";
import { buildPage } from "./page-build.ts";
import { Visitor } from "./visitor.ts";

/** The directory of the built page, for a stand-in broker. */
export const PAGE_DIR: string = fileURLToPath(new URL("../../dist", import.meta.url));

/** The browser and the broker that the tests of a file share. They exist from the first test on. */
export interface Site {
  visitor: Visitor;
  /** A test that restarts the broker assigns the new one. */
  broker: BrokerProcess;
  /** Exists unless `hasFleet` is false. */
  fleet: Fleet;
  /** Opens the broker's page in a new window. @param hash - such as `#/hosts?sort=cpu` */
  open(hash?: string, options?: BrowserContextOptions): Promise<Page>;
}

interface SiteOptions {
  /** Further arguments of the broker. */
  readonly args?: readonly string[];
  /** Whether the broker has the test fleet, which reports again before each test. The default is true. */
  readonly hasFleet?: boolean;
}

/** Starts a browser and a broker for the tests of a file. A test fails if one of its pages logs an error or violates the policy. */
export function setUpSite({ args = [], hasFleet = true }: SiteOptions = {}): Site {
  // The other fields are assigned before the first test.
  const site = { open: (hash, options) => site.visitor.open(site.broker.httpUrl, hash, options) } as Site;
  beforeAll(async () => {
    await buildPage();
    [site.visitor, site.broker] = await Promise.all([Visitor.start(), BrokerProcess.start({ args })]);
    if (hasFleet) site.fleet = await Fleet.create(site.broker);
  });
  beforeEach(() => (hasFleet ? site.fleet.report() : undefined));
  afterEach(async ({ task }) => {
    if (task.result?.state === "fail") console.error(await site.visitor.describePages());
    expect(await site.visitor.leave()).toEqual([]);
  });
  afterAll(async () => {
    await site.visitor?.[Symbol.asyncDispose]();
    await site.broker?.[Symbol.asyncDispose]();
  });
  return site;
}
