/** How things stand, best first. */
export type HealthLevel = "good" | "waiting" | "warning" | "bad";
