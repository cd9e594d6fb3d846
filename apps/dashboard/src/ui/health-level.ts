/** The levels of health, the best first. */
export type HealthLevel = "good" | "waiting" | "warning" | "bad";
