/** The layer that a value came from, listed from the highest precedence to the lowest. */
export type Origin = "cluster" | "flag" | "environment" | "file" | "default";
