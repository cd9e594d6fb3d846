/**
 * Loads the large modules that most agents do not need. Import this module dynamically: the broker's package has it as a separate
 * file, because V8 keeps the source text of a whole bundle in memory. Modules that both files import exist twice there.
 */

export function loadScraper(): Promise<typeof import("./scrape/scraper.ts")> {
  return import("./scrape/scraper.ts");
}

export function loadPortableCollectors(): Promise<typeof import("./portable-collectors.ts")> {
  return import("./portable-collectors.ts");
}
