/** Exports for the other packages of mon. They are not part of the API, and any minor release may change them. */

export { streamLatest } from "./latest-query.ts";
