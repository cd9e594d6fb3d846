/** The trailer that carries the code of a refusal. */
export const refusalTrailer = "mon-cluster-code";
