import { hostAndPortPattern } from "@mon/base/internal";

/** A host's id. */
export const hostIdPattern: RegExp = /^[A-Za-z0-9][A-Za-z0-9._-]{0,127}$/;

/** An agent's address: a name or an IP address, and a port, with brackets around IPv6. */
export const hostAddressPattern: RegExp = hostAndPortPattern;

/** The name of a label of a host. */
export const hostLabelPattern: RegExp = /^[a-zA-Z_]\w{0,127}$/;
/** The limit of labels of a host. */
export const hostLabelsMax = 32;
/** The longest value of a label. */
export const hostLabelValueMax = 1_024;
