/** The largest message of another broker, in bytes. */
export const peerMessageBytesMax = 16_777_216;
