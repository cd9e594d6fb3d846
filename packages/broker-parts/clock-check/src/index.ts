export { ClockCheck } from "./clock-check.ts";
export { ClockWatch } from "./clock-watch.ts";
export { bootIdHeader, Senders } from "./senders.ts";
