/** Exports for the other packages of mon. They are not part of the API, and any minor release may change them. */

export { ClockCheck } from "./clock-check.ts";
export { ClockWatch } from "./clock-watch.ts";
export { bootIdHeader, Senders } from "./senders.ts";
