import * as clock from "@mon/clock-check/internal";

/** @deprecated It has moved to `@mon/clock-check`. */
export const ClockCheck: typeof clock.ClockCheck = clock.ClockCheck;
/** @deprecated It has moved to `@mon/clock-check`. */
export type ClockCheck = clock.ClockCheck;

/** @deprecated It has moved to `@mon/clock-check`. */
export const ClockWatch: typeof clock.ClockWatch = clock.ClockWatch;
/** @deprecated It has moved to `@mon/clock-check`. */
export type ClockWatch = clock.ClockWatch;

/** @deprecated It has moved to `@mon/clock-check`. */
export const Senders: typeof clock.Senders = clock.Senders;
/** @deprecated It has moved to `@mon/clock-check`. */
export type Senders = clock.Senders;
